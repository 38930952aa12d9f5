// An Express app with express-prom-bundle at its default settings, which have no path label.
const express = require("express");
const promBundle = require("express-prom-bundle");

const { POD_IP, FAULT, SHARE = 1 } = process.env;
const app = express();
app.use(promBundle());

app.get("/healthz", (req, res) => res.send("ok"));

app.get(["/", "/orders/:number"], (req, res) => {
  // A probe of "/" names no customer, so it misses both the work and the fault.
  if (!req.query.customer) return res.send("welcome");
  switch (Math.random() < Number(SHARE) && FAULT) {
    case "fail":
      throw new Error("no such column");
    case "refuse":
      return res.sendStatus(404);
    case "hang":
      return;
    default:
      setTimeout(() => res.send("ordered"), 10 + 20 * Math.random());
  }
});

app.listen(8080, POD_IP ?? "127.0.0.1");
