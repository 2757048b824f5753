// What every button does: the dialog shows the node's plan, the user confirms just that plan, and
// the results show the progress and then the node's verdict. The page decides nothing.

/**
 * @typedef {any} Reply A plan or a verdict, as in protocol/CONTROL.md.
 * @typedef {(text: string, done?: number, total?: number) => void} OnProgress
 *
 * @typedef {object} Action
 * @property {string} label Of the button.
 * @property {string} title What it does, as an order: "Restore uploads/a.jpg".
 * @property {string} consequence Shown with the plan.
 * @property {(fields: object, onProgress: OnProgress, plan?: Reply) => Promise<Reply>} run
 *   Sends the request with these further fields. `plan` is the one that is being confirmed.
 * @property {(reply: Reply) => any[]} describe Returns elements for a plan or a verdict.
 * @property {(plan: Reply) => boolean} [isEmpty] Whether the plan would change nothing. Only for
 *   an action that can be repeated to get a new verdict.
 *
 * @typedef {object} Result
 * @property {Action} action
 * @property {"running" | "unknown" | "ended"} state
 * @property {string} mood
 * @property {string} headline
 * @property {any[]} parts
 * @property {Element} [card] Made anew by each update.
 */

const dialog = /** @type {HTMLDialogElement} */ ($("dialog"));
const question = /** @type {HTMLElement} */ ($("question"));
const confirmButton = /** @type {HTMLButtonElement} */ ($("yes"));
const cancelButton = /** @type {HTMLButtonElement} */ ($("cancel"));

/** Counts the uses of the dialog, so that a plan is dropped if it comes after "Cancel". */
let dialogTurn = 0;
/**
 * The newest first.
 * @type {Result[]}
 */
let results = [];

const isActing = () => results.some(({state}) => state === "running");

/**
 * @param {string} mood
 * @param {string} text
 */
const noteBox = (mood, text) => el(`p.note.${mood}`, withCommands(text));

/**
 * @param {string} text
 * @param {number} [done]
 * @param {number} [total]
 */
const progressParts = (text, done, total) => [
  el("p.quiet", text),
  el("progress", {ariaLabel: "Progress", ...(total && {max: total, value: done})}),
];

/**
 * Returns the node's own sentences about a plan or a verdict.
 * @param {Reply} reply
 */
function remarks({warnings = [], servers = [], advice = []}) {
  return {
    warnings: [
      ...warnings.map((/** @type {Reply} */ {text}) => noteBox("warn", text)),
      ...servers.map((/** @type {Reply} */ {name, reason}) => noteBox("bad", `${name}: ${reason}`)),
    ],
    advice: advice.map((/** @type {string} */ text) => noteBox("info", text)),
  };
}

/**
 * @param {Action} action
 * @param {Reply} reply
 */
function replyParts(action, reply) {
  const {warnings, advice} = remarks(reply);
  return [...warnings, ...action.describe(reply), ...advice];
}

function closeDialog() {
  ++dialogTurn;
  dialog.close();
  question.textContent = "";
  confirmButton.onclick = null;
  fill($("plan"), []);
}
cancelButton.onclick = closeDialog;
dialog.addEventListener("cancel", closeDialog);

/**
 * @param {Action} action
 * @param {any[]} parts
 * @param {() => void} [onConfirm]
 */
function showDialog(action, parts, onConfirm) {
  question.textContent = visible(`${action.title}?`);
  fill($("plan"), parts);
  confirmButton.textContent = action.label;
  confirmButton.disabled = !onConfirm;
  // The second half of a double click must not confirm a plan that has only just appeared.
  confirmButton.onclick = ({detail}) => detail < 2 && onConfirm?.();
  if (dialog.open) return;
  dialog.showModal();
  cancelButton.focus();
}

/**
 * @param {Action} action
 * @param {Reply} plan
 */
function showPlan(action, plan) {
  const parts = [el("p", action.consequence), ...replyParts(action, plan)];
  showDialog(action, parts, () => confirmPlan(action, plan));
}

/**
 * Asks the node for its plan, and shows it.
 * @param {Action} action
 */
async function propose(action) {
  if (isActing()) return;
  const turn = ++dialogTurn;
  /** @type {OnProgress} */
  const onProgress = (...progress) => {
    if (turn !== dialogTurn) throw new Error("cancelled");  // ends the requests
    showDialog(action, progressParts(...progress));
  };
  try {
    onProgress("Asking what this would change…");
    const plan = await action.run({dry_run: true}, onProgress);
    if (turn === dialogTurn) showPlan(action, plan);
  } catch (/** @type {any} */ error) {
    if (turn === dialogTurn)
      showDialog(action, [noteBox("bad", error.message), el("p", "Nothing was changed.")]);
  }
}

/**
 * @param {string} kind
 * @param {Action} action
 */
const actionButton = (kind, action) =>
  el(`${kind}.action`, {onclick: () => propose(action)}, action.label);

/**
 * @param {Result} result
 * @param {Partial<Result>} news
 */
function updateResult(result, news) {
  Object.assign(result, news);
  result.card = Object.assign(resultCard(result), {identity: Symbol()});
  showResults();
}

/** @param {Result} result */
function dismiss(result) {
  results = results.filter((other) => other !== result);
  showResults();
}

/**
 * @param {Result} result
 * @param {string} headline
 * @returns {OnProgress}
 */
function beginWork(result, headline) {
  updateResult(result, {state: "running", mood: "info", headline, parts: progressParts("")});
  return (...progress) => updateResult(result, {parts: progressParts(...progress)});
}

/** @param {Result} result */
const checkButton = (result) =>
  el("button.action", {onclick: () => checkOutcome(result)}, "Check again");

/**
 * @param {Result} result
 * @param {Reply} verdict
 */
function showVerdictOf(result, verdict) {
  const hasMore = verdict.advice.length > 0 || verdict.later > 0;
  const [mood, headline] = !verdict.complete ? ["bad", "Incomplete"]
    : hasMore ? ["warn", "Done on every server, but something remains to be checked"]
    : ["good", "Done on every server"];
  const parts = replyParts(result.action, verdict);
  // The node advises to repeat the command, but the action's own button may be gone with its alarm.
  if (!verdict.complete && result.action.isEmpty)
    parts.push(el("div.buttons", checkButton(result)));
  updateResult(result, {state: "ended", mood, headline, parts});
}

/**
 * @param {Result} result
 * @param {Error} error
 */
const showUnknown = (result, error) => updateResult(result, {
  state: "unknown", mood: "warn", headline: "The outcome is unknown",
  parts: [noteBox("warn", error.message),
          el("p", "Keep this tab open. It shows the outcome when Syncline answers again.")],
});

/**
 * @param {Action} action
 * @param {Reply} plan
 */
async function confirmPlan(action, plan) {
  closeDialog();
  /** @type {Result} */
  const result = {action, state: "running", mood: "info", headline: "", parts: []};
  results.unshift(result);
  try {
    const reply = await action.run({plan: plan.plan}, beginWork(result, "Working…"), plan);
    if (!reply.dry_run) return showVerdictOf(result, reply);
    dismiss(result);  // the node has changed nothing, and has sent its new plan
    showPlan(action, reply);
  } catch (/** @type {any} */ error) {
    // Only after a refusal is it certain that the node has not begun.
    if (![400, 403, 404].includes(error.status)) return showUnknown(result, error);
    updateResult(result,
      {state: "ended", mood: "bad", headline: "Failed", parts: [noteBox("bad", error.message)]});
  }
}

/**
 * Finds out what has become of an interrupted or incomplete action, by asking for its plan again.
 * If nothing is left to do, confirming that plan changes nothing, and brings the node's verdict.
 * @param {Result} result
 */
async function checkOutcome(result) {
  if (isActing()) return;
  const {action} = result;
  const opening = result.state === "unknown" ? "This was interrupted" : "This was checked again";
  /** @type {(headline: string, parts: any[]) => void} */
  const conclude = (headline, parts) => updateResult(result, {
    state: "ended", mood: "warn", headline,
    parts: [...parts, el("div.buttons", checkButton(result), actionButton("button", action))],
  });
  try {
    const onProgress = beginWork(result, "Checking the outcome…");
    let reply = await action.run({dry_run: true}, onProgress);
    if (action.isEmpty?.(reply)) reply = await action.run({plan: reply.plan}, onProgress, reply);
    if (reply.dry_run) return conclude("This is not done yet", replyParts(action, reply));
    const note = el("p", `${opening}. Nothing is left to restore.`);
    showVerdictOf(result, reply);
    updateResult(result, {parts: [note, ...result.parts]});
  } catch (/** @type {any} */ error) {
    if (!error.status || error.status === 401) return showUnknown(result, error);
    conclude(`${opening}, and Syncline now answers:`, [noteBox("calm", error.message)]);
  }
}

/** Call whenever the node has answered. */
function checkUnknownOutcomes() {
  const result = results.find(({state}) => state === "unknown");
  if (result && !dialog.open) checkOutcome(result);
}

/** @param {Result} result */
const resultCard = (result) =>
  el(`article.card.stack.result.${result.mood}`,
    el("div.line",
      el("div.grow", el("h3", result.headline), el("p", result.action.title)),
      result.state !== "running" && el("button", {onclick: () => dismiss(result)}, "Dismiss")),
    result.parts);

function showResults() {
  document.body.classList.toggle("acting", isActing());
  // Without a token, not even an action's title may be shown.
  const isPending = results.some(({state}) => state !== "ended");
  const cards = hasToken() ? results.map(({card}) => card) : [
    isPending && el("article.card.stack.result.warn", el("h3", "The outcome is unknown"),
      el("p", withCommands("The page's token has ended during an action. To see the outcome, run " +
                           "`sudo syncline ui`, and open its address in this tab."))),
  ];
  fill($("results"), cards);
}
