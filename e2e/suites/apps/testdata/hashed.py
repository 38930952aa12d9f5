"""A web app whose page names a script that only the same version has."""
import os
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

SCRIPT = f"/assets/{os.environ['VERSION']}.js"
requests = Counter()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/metrics":
            return self.answer(200, "".join(f"http_requests_total{{{k}}} {n}\n" for k, n in requests.copy().items()))
        if self.path != "/" and not self.path.startswith("/assets/"):
            return self.answer(200, "ready")
        code = 200 if self.path in ("/", SCRIPT) else 404
        requests[f'route="{os.path.dirname(self.path)}",code="{code}"'] += 1
        self.answer(code, SCRIPT)

    def answer(self, code, text):
        self.send_response(code)
        self.send_header("Content-Type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(text.encode())


ThreadingHTTPServer((os.environ["POD_IP"], 8080), Handler).serve_forever()
