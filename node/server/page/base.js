// What all parts of the page use. The build joins the scripts into one module.
// Strangers choose names and contents. They become text nodes, and never pass an HTML parser.

const $ = (id) => document.getElementById(id);

// Makes an element: el("p.quiet", {title: "x"}, "text", child). The properties are optional.
// Lists of children are flattened, and falsy children are left out.
function el(kind, ...children) {
  const [tag, ...classes] = kind.split(".");
  const element = document.createElement(tag);
  element.classList.add(...classes);
  if (children[0]?.constructor === Object) Object.assign(element, children.shift());
  element.append(...children.flat().filter(Boolean).map((c) => (c.nodeType ? c : visible(c))));
  return element;
}

// Spells out control characters, and those that reverse the direction of text.
const visible = (text) =>
  String(text).replace(/[\0-\x08\n-\x1f\x7f\u202a-\u202e\u2066-\u2069]/g,
                       (c) => `\\u{${c.charCodeAt(0).toString(16)}}`);

// Replaces the children of an element. A child with the same `identity` as before, by default its
// HTML, stays with its focus and its selected text. If that child has `follows`, its own children
// are replaced in the same way. A new child's `onshown` is called once it is on the page.
function fill(parent, children) {
  const identityOf = (child) => (child.identity ??= child.outerHTML);
  const old = new Map([...parent.children].map((child) => [identityOf(child), child]));
  const kept = children.flat().filter(Boolean).map((child) => {
    const same = old.get(identityOf(child));
    old.delete(child.identity);
    if (same && child.follows) fill(same, [...child.children]);
    return same ?? child;
  });
  for (const child of [...parent.children]) if (!kept.includes(child)) child.remove();
  kept.forEach((child, i) => {
    if (parent.children[i] === child) return;
    const isNew = !child.parentElement?.isConnected;
    parent.insertBefore(child, parent.children[i] ?? null);
    if (isNew) child.onshown?.();
  });
}

// The ids of all elements that show() has filled.
const shownIds = new Set();

// Fills an element, and hides its section if that leaves it empty.
function show(id, children) {
  shownIds.add(id);
  fill($(id), children);
  $(id).closest("section").hidden = $(id).children.length === 0;
}

const withCommands = (text) =>
  text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? el("code", part) : part));
const pill = (mood, text) => el(`span.pill.${mood}`, text);
const facts = (named) =>
  el("dl", Object.entries(named).map(([name, v]) => v && el("div", el("dt", name), el("dd", v))));

const number = (n) => n.toLocaleString("en");
const counted = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;
const rounded = (value) => value.toFixed(value < 9.95 ? 1 : 0);
const latency = (us) =>
  us < 1e6 ? `${rounded(us / 1e3)} ms` : us < 1e7 ? `${rounded(us / 1e6)} s` : duration(us / 1e6);

function size(bytes) {
  if (bytes < 1024) return `${bytes} B`;
  const power = Math.floor(Math.log2(bytes) / 10);
  return `${rounded(bytes / 1024 ** power)} ${" KMGTPE"[power]}iB`;
}

function duration(seconds) {
  const [unit, name] =
    [[86400, "days"], [3600, "h"], [60, "min"]].find(([n]) => seconds >= 2 * n) ?? [1, "s"];
  return `${Math.round(seconds / unit)} ${name}`;
}

// The token is no cookie: a browser would send that to every port of the host.
const hasToken = () => Boolean(sessionStorage.token);

// Returns the body, as JSON or as what the Response's method `read` makes of it. Throws the node's
// error, with the HTTP status in `status`. That is 0 if no answer has come.
async function call(path, options = {}, read = "json") {
  const failure = (status, message) => Object.assign(new Error(message), {status});
  const token = sessionStorage.token;
  const headers = token ? {Authorization: `Bearer ${token}`} : {};
  let response, body;
  try {
    response = await fetch(path, {...options, headers, signal: AbortSignal.timeout(35000)});
    body = await response[response.ok ? read : "json"]();
  } catch {
    throw failure(0, "this server does not answer");
  }
  if (response.status === 401 && token && token === sessionStorage.token) dropToken();
  // A late answer must not put names back on a page that has been cleared.
  if (token && !hasToken()) throw failure(401, "the page's token has ended");
  if (response.ok) return body;
  throw failure(response.status, body.error + (body.time ? ` ${exactMoment(body.time)}` : ""));
}

// Sends a request of protocol/CONTROL.md.
const ask = (request, fields = {}) =>
  call("ui/ask", {method: "POST", body: JSON.stringify({request, ...fields})});
