// Keeps an open page up to date. The server sends the live part again when it has changed,
// and idiomorph merges it, which preserves focus, selection and expanded sections.
"use strict";

const cut = document.getElementById("cut");
const moved = document.getElementById("moved");
// Ignore clicks just after the buttons change, because the user aimed at another button.
const settleTime = 400;
let changedAt = -Infinity;
let stream;

const forms = () => Array.from(document.forms, (form) => form.id).join();

function merge(html) {
  const fresh = new DOMParser().parseFromString(html, "text/html").getElementById("live");
  const before = forms();
  document.title = fresh.dataset.title;
  Idiomorph.morph(document.getElementById("live"), fresh, {
    callbacks: {
      // Preserve the sections that the user expanded and the text that they typed.
      beforeAttributeUpdated: (name, node) => !(name === "open" && node.localName === "details"),
      beforeNodeMorphed: (node) => !["textarea", "input"].includes(node.localName) || node.type === "hidden",
    },
  });
  if (forms() !== before) changedAt = performance.now();
}

function follow() {
  stream?.close();
  stream = new EventSource(location.href);
  stream.addEventListener("open", () => { cut.hidden = true; });
  stream.addEventListener("page", (event) => merge(event.data));
  stream.addEventListener("error", () => {
    if (cut.hidden) {
      cut.querySelector("time").textContent = new Date().toLocaleTimeString();
      cut.hidden = false;
    }
    // Browsers do not reconnect after a response that is not an event stream.
    if (stream.readyState === EventSource.CLOSED) setTimeout(follow, 5000);
  });
}

document.addEventListener("submit", (event) => {
  if (event.target.method !== "post") return;
  moved.hidden = performance.now() - changedAt >= settleTime;
  if (!moved.hidden) event.preventDefault();
});

// Filter the list as the user types.
let typed;
document.addEventListener("input", (event) => {
  const form = event.target.form;
  if (form?.id !== "filter") return;
  clearTimeout(typed);
  typed = setTimeout(() => {
    history.replaceState(null, "", "/?" + new URLSearchParams(new FormData(form)));
    follow();
  }, 150);
});

// Browsers limit the connections per host, so hidden tabs close their streams.
document.addEventListener("visibilitychange", () => (document.hidden ? stream.close() : follow()));
follow();
