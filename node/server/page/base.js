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

// Replaces the children of an element, and hides its section if there are none. A child that is
// the same as before stays, with its focus and its selected text.
function show(id, children) {
  const parent = $(id);
  const wanted = children.filter(Boolean);
  const old = new Map([...parent.children].map((child) => [child.identity, child]));
  const kept = wanted.map((child) => {
    child.identity ??= child.outerHTML;
    const same = old.get(child.identity);
    old.delete(child.identity);
    return same ?? child;
  });
  for (const child of [...parent.children]) if (!kept.includes(child)) child.remove();
  kept.forEach((child, i) => {
    if (parent.children[i] !== child) parent.insertBefore(child, parent.children[i] ?? null);
  });
  parent.closest("section").hidden = wanted.length === 0;
}

const pill = (mood, text) => el(`span.pill.${mood}`, text);
const facts = (named) =>
  el("dl", Object.entries(named).map(([name, v]) => v && el("div", el("dt", name), el("dd", v))));

const number = (n) => n.toLocaleString("en");
const counted = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;
const rounded = (value) => value.toFixed(value < 9.95 ? 1 : 0);
const latency = (us) => (us < 1e6 ? `${rounded(us / 1e3)} ms` : `${rounded(us / 1e6)} s`);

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

// Returns the local time, with the date unless it is today.
function moment(time) {
  const date = new Date(time);
  const today = date.toDateString() === new Date().toDateString();
  const dateStyle = today ? undefined : "medium";
  return date.toLocaleString("en-GB", {dateStyle, timeStyle: "medium"});
}

// The token is no cookie: a browser would send that to every port of the host.
const hasToken = () => Boolean(sessionStorage.token);

// Returns the response. Throws the node's error, with the HTTP status in `status`.
async function call(path, options = {}) {
  const token = sessionStorage.token;
  const headers = token ? {Authorization: `Bearer ${token}`} : {};
  const response = await fetch(path, {...options, headers, signal: AbortSignal.timeout(35000)});
  if (response.ok) return response;
  if (response.status === 401 && token === sessionStorage.token) delete sessionStorage.token;
  const {error, time} = await response.json();
  const message = time ? `${error} ${moment(time)}` : error;
  throw Object.assign(new Error(message), {status: response.status});
}

// Sends a request of protocol/CONTROL.md.
const ask = async (request, fields) =>
  (await call("ui/ask", {method: "POST", body: JSON.stringify({request, ...fields})})).json();

let toastTimer;
function toast(mood, text) {
  $("toast").className = mood;
  $("toast").textContent = visible(text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => ($("toast").textContent = ""), 10000);
}

// Makes a button that asks before it calls `act`. That returns the words for its success.
function action(kind, label, {question, consequence, act}) {
  const onclick = () => {
    $("question").textContent = visible(question);
    $("consequence").textContent = visible(consequence);
    $("yes").textContent = label;
    $("yes").onclick = () =>
      act().then((text) => toast("good", text), (error) => toast("bad", error.message));
    $("dialog").showModal();
  };
  return el(kind, {onclick}, label);
}
