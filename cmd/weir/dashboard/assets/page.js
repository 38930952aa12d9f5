// Keeps an open page up to date, and marks it as stale if it cannot.
//
// The page polls its own URL. Unlike an event on a stream, a response is never older than its request,
// so the browser's clock bounds the age of the page, whatever a proxy or the server does.
"use strict";

// All times are in milliseconds. Browsers run the timers of a hidden tab as seldom as once a minute.
const pollInterval = () => (document.hidden ? 30_000 : 1000);
const maxAge = () => (document.hidden ? 150_000 : 15_000);
// A request that is this late gets a successor, because its connection may be dead.
const retryAfter = 2000;
const requestTimeout = 10_000;
// Ignore clicks just after the buttons change, because the user aimed at another button.
const settleTime = 400;

const cut = document.getElementById("cut");
const moved = document.getElementById("moved");
const live = () => document.getElementById("live");
const forms = () => Array.from(document.forms, (form) => form.id).join();

// When the displayed page was requested. Date, unlike performance.now, advances while the machine sleeps.
let confirmedAt = Date.now() - performance.now();
let changedAt = -Infinity;
let resumedAt = -Infinity;
// The numbers of the last request that was sent, that succeeded, and that failed.
let sent = 0, succeeded = 0, failed = 0;
let etag, nextPoll;

function merge(html) {
  const fresh = new DOMParser().parseFromString(html, "text/html").getElementById("live");
  if (!fresh) throw new Error("the response is not a page of the dashboard");
  const before = forms();
  Idiomorph.morph(live(), fresh, {
    callbacks: {
      // Preserve what the user has expanded, typed, or is choosing.
      beforeAttributeUpdated: (name, node) => !(name === "open" && node.localName === "details"),
      beforeNodeMorphed: (node, next) => {
        if (node.dataset?.label) return node.dataset.copy !== next.dataset.copy;
        return !node.matches?.("textarea, input:not([type=hidden]), select:focus");
      },
    },
  });
  if (forms() !== before) changedAt = performance.now();
}

function schedule(delay) {
  clearTimeout(nextPoll);
  nextPoll = setTimeout(poll, delay);
}

async function poll() {
  const number = ++sent, requestedAt = Date.now(), query = location.search;
  schedule(pollInterval() + retryAfter);
  try {
    const response = await fetch(location.href, {
      cache: "no-store", headers: etag ? { "If-None-Match": etag } : {}, signal: AbortSignal.timeout(requestTimeout),
    });
    const html = await response.text();
    if (number < succeeded || query !== location.search) return;
    if (response.status !== 304) {
      merge(html);
      etag = response.headers.get("ETag");
    }
    succeeded = number;
    confirmedAt = requestedAt;
  } catch {
    failed = Math.max(failed, number);
  }
  if (number === succeeded) schedule(pollInterval());
  showAge();
}

function setText(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

function showAge() {
  const age = Math.abs(Date.now() - confirmedAt);
  const isCut = failed > succeeded || age > maxAge();
  const isStale = isCut || document.getElementById("outage") !== null;
  document.documentElement.classList.toggle("is-stale", isStale);
  document.documentElement.classList.toggle("is-live", !isStale);
  setText(document.querySelector("title"), (isStale ? "Not live: " : "") + live().dataset.title);
  // A page that resumes is gray at once, but has a second to catch up before it raises an alert.
  cut.hidden = !isCut || (cut.hidden && performance.now() - resumedAt < 1000);
  document.getElementById("unsent").hidden ||= cut.hidden;
  if (cut.hidden) return;
  const minutes = Math.floor(age / 60_000), since = new Date(confirmedAt);
  setText(cut.querySelector("time"), minutes >= 60 ? since.toLocaleString() : since.toLocaleTimeString() + (minutes ? ` (${minutes}m ago)` : ""));
}

function resume() {
  if (document.hidden) return;
  resumedAt = performance.now();
  showAge();
  poll();
}

let hideMoved;
document.addEventListener("submit", (event) => {
  if (event.target.method !== "post") return;
  if (!cut.hidden) { // The browser would replace the page with its own error.
    event.preventDefault();
    document.getElementById("unsent").hidden = false;
    return;
  }
  moved.hidden = performance.now() - changedAt >= settleTime;
  if (moved.hidden) return;
  event.preventDefault();
  clearTimeout(hideMoved);
  hideMoved = setTimeout(() => { moved.hidden = true; }, 15_000);
});

// Filter the list as the user types or selects.
document.addEventListener("input", (event) => {
  const form = event.target.form;
  if (form?.id !== "filter") return;
  const url = new URL("/", location.href);
  url.search = new URLSearchParams([...new FormData(form)].filter(([, value]) => value));
  history.replaceState(null, "", url);
  schedule(150);
});

// copy reports whether it has put text on the clipboard.
async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch { // A page in a cluster may lack HTTPS, and so the Clipboard API.
    const fill = (event) => {
      event.clipboardData.setData("text/plain", text);
      event.preventDefault();
    };
    document.addEventListener("copy", fill);
    const isCopied = document.execCommand("copy");
    document.removeEventListener("copy", fill);
    return isCopied;
  }
}

document.addEventListener("click", async (event) => {
  const button = event.target.closest("button[data-copy]");
  if (!button) return;
  const status = document.getElementById("copied");
  const label = (button.dataset.label ??= button.textContent);
  const setLabel = (text) => {
    button.textContent = text;
    button.ariaLabel = `${text} ${button.dataset.copy}`;
  };
  status.textContent = (await copy(button.dataset.copy)) ? "Copied" : "Failed";
  setLabel(status.textContent);
  setTimeout(() => {
    if (button.dataset.label) setLabel(label);
    delete button.dataset.label;
    status.textContent = "";
  }, 2000);
});

// The response to a form has the form's URL, which cannot be polled or reloaded.
const refusal = document.querySelector("#refusal a");
if (refusal) history.replaceState(null, "", refusal.href);

document.addEventListener("visibilitychange", resume);
addEventListener("pageshow", (event) => event.persisted && resume());
addEventListener("online", resume);
setInterval(showAge, 1000);
showAge();
poll();
