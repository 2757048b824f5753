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
 * @property {any[]} recipe Its key for loadResults(), and the arguments that make it again.
 * @property {(plan: Reply, onProgress: OnProgress, verdict?: Reply) => Promise<Reply>} check
 *   Asks, without changing anything, what has become of a confirmed plan. `verdict` is the earlier
 *   one, unless that was lost. Returns the verdict, or a falsy value if the work is not done.
 * @property {(error: any) => any} [explain] Returns elements for a refused plan, or a falsy value.
 * @property {boolean} [isDecision] It changes no file, and only a lost verdict needs a check.
 * @property {boolean} [sparesLaterEdits] Whether an unfinished result may offer to start it again.
 *
 * @typedef {object} Result
 * @property {Action} action
 * @property {Reply} plan `confirmed` has the node's time once the confirmation may have been sent.
 * @property {Reply} [verdict] The latest one.
 * @property {string} [refusal]
 * @property {"running" | "unknown" | "ended"} state
 * @property {HTMLElement} card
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
/**
 * The one result that shows its details, so that the results leave most of the page free.
 * @type {Result | undefined}
 */
let openResult;
/**
 * What had the focus when the latest action began.
 * @type {any}
 */
let actionOrigin;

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
function remarks({warnings = [], servers = [], advice = [], left = []}) {
  const remedies = left.map((/** @type {Reply} */ {remedy, command, repeats}) =>
    remedy + (command && ` \`${command}\``) + (repeats ? ", then check again" : ""));
  return {
    warnings: [
      ...warnings.map((/** @type {Reply} */ {text}) => noteBox("warn", text)),
      ...servers.map((/** @type {Reply} */ {name, reason}) => noteBox("bad", `${name}: ${reason}`)),
    ],
    advice: [...new Set([...remedies, ...advice])].map((text) => text && noteBox("info", text)),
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
  if (!dialog.open) actionOrigin = document.activeElement;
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
    const why = await action.explain?.(error) || noteBox("bad", error.message);
    if (turn === dialogTurn) showDialog(action, [why, el("p", "Nothing was changed.")]);
  }
}

/**
 * @param {string} kind
 * @param {Action} action
 */
const actionButton = (kind, action) =>
  el(`${kind}.action`, {onclick: () => propose(action)}, action.label);

/**
 * @param {Action} action
 * @param {Reply} plan
 * @returns {Result}
 */
function addResult(action, plan) {
  const card = el("article", {identity: Symbol(), tabIndex: -1});
  results.unshift(openResult = {action, plan, state: "running", card});
  return openResult;
}

/** @param {Result} result */
function focusResult(result) {
  openResult = result;
  showResults();
  result.card.focus({preventScroll: true});
  $("results")?.scrollTo(0, result.card.offsetTop);
}

/**
 * @param {Result} result
 * @param {{state: Result["state"], mood: string, headline: string, parts: any[]}} news
 */
function updateResult(result, {state, mood, headline, parts}) {
  const {card} = result, hadFocus = card.contains(document.activeElement);
  result.state = state;
  card.className = `card stack result ${mood}`;
  fill(card, [
    el("div.line",
      el("div.grow", el("h3", headline), el("p", result.action.title)),
      state !== "running" && [
        el("button", {onclick: () => dismiss(result)}, "Dismiss"),
        el("button.unfold", {onclick: () => focusResult(result)}, "Details"),
      ]),
    ...parts,
  ]);
  showResults();
  if (hadFocus && !card.contains(document.activeElement)) card.focus({preventScroll: true});
}

/** @param {Result} result */
function dismiss(result) {
  results = results.filter((other) => other !== result);
  if (results.length > 0) return focusResult(results[0]);
  showResults();
  actionOrigin?.focus({preventScroll: true});
}

/**
 * @param {Result} result
 * @param {string} headline
 * @returns {OnProgress}
 */
function beginWork(result, headline) {
  /** @type {OnProgress} */
  const onProgress = (...progress) => updateResult(result,
    {state: "running", mood: "info", headline, parts: progressParts(...progress)});
  onProgress("");
  return onProgress;
}

/**
 * @param {Result} result
 * @param {boolean} isUnfinished
 */
const checkButtons = (result, isUnfinished) => el("div.buttons",
  el("button.action", {onclick: () => checkOutcome(result)}, "Check again"),
  isUnfinished && result.action.sparesLaterEdits && actionButton("button", result.action));

/**
 * Stands in for a verdict that was lost, if this server shows that the plan was carried out.
 * @param {Reply} plan
 */
const interruptedVerdict = (plan) => ({...plan, dry_run: false, warnings: [], interrupted: true});

/**
 * @param {Result} result
 * @param {Reply} verdict
 */
function showVerdictOf(result, verdict) {
  const {action} = result;
  const hasMore = verdict.advice.length > 0 || verdict.later > 0 || verdict.runnable > 0;
  const [mood, headline] =
    verdict.interrupted && action.isDecision ? ["warn", "Done on this server; the others follow"]
    : !verdict.complete ? ["bad", "Incomplete"]
    : hasMore ? ["warn", "Done on every server, but something remains to be checked"]
    : ["good", "Done on every server"];
  result.verdict = verdict;
  updateResult(result, {state: "ended", mood, headline, parts: [
    verdict.interrupted ? el("p", "This was interrupted, so the details are those of its plan.")
                        : verdict.rechecked && el("p", "This was checked again."),
    !verdict.complete && action.isDecision &&
      el("p", "The decision is made. The servers below follow by themselves once they can."),
    ...replyParts(action, verdict),
    !verdict.complete && !action.isDecision && checkButtons(result, verdict.failed > 0),
  ]});
}

/**
 * @param {Result} result
 * @param {string} refusal
 */
const showRefusal = (result, refusal) => updateResult(Object.assign(result, {refusal}),
  {state: "ended", mood: "bad", headline: "Failed", parts: [noteBox("bad", refusal)]});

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
  const result = addResult(action, plan), onProgress = beginWork(result, "Working…");
  focusResult(result);
  try {
    plan.confirmed = (await ask("status")).now;
    showResults();
    const reply = await action.run({plan: plan.plan}, onProgress, plan);
    if (!reply.dry_run) return showVerdictOf(result, reply);
    dismiss(result);  // the node has changed nothing, and has sent its new plan
    showPlan(action, reply);
  } catch (/** @type {any} */ error) {
    // Only after a refusal is it certain that the node has not begun.
    if (![400, 403, 404].includes(error.status)) return showUnknown(result, error);
    showRefusal(result, error.message);
  }
}

/**
 * Finds out what has become of an interrupted or incomplete action. It never confirms or shows a
 * new plan, because that would also undo what has been edited since.
 * @param {Result} result
 */
async function checkOutcome(result) {
  if (isActing()) return;
  const {action, plan} = result;
  /** @type {(headline: string, parts: any[], isUnfinished: boolean) => void} */
  const conclude = (headline, parts, isUnfinished) => updateResult(result, {
    state: "ended", mood: "warn", headline, parts: [...parts, checkButtons(result, isUnfinished)],
  });
  try {
    const onProgress = beginWork(result, "Checking the outcome…");
    const verdict = plan.confirmed && await action.check(plan, onProgress, result.verdict);
    const note = el("p", "It was interrupted, and may be done in part.");
    if (!verdict) return conclude("This is not done", [note], true);
    showVerdictOf(result, {...verdict, rechecked: Boolean(result.verdict)});
  } catch (/** @type {any} */ error) {
    if (!error.status || error.status === 401) return showUnknown(result, error);
    conclude("The outcome could not be checked",
      [noteBox("warn", error.message), ...(result.verdict ? action.describe(result.verdict) : [])],
      false);
  }
}

/** Call whenever the node has answered. */
function checkUnknownOutcomes() {
  const result = results.find(({state}) => state === "unknown");
  if (result && !dialog.open) checkOutcome(result);
}

// The results are kept with the token, so that they last as long as the tab.
function saveResults() {
  const saved = results.map(({action: {recipe}, plan, verdict, refusal}) =>
    ({recipe, plan, verdict, refusal}));
  try {
    sessionStorage.results = JSON.stringify(saved);
  } catch {
    delete sessionStorage.results;  // they are too large, and older ones would mislead
  }
}

/** @param {Record<string, (...args: any[]) => Action>} makers */
function loadResults(makers) {
  const saved = JSON.parse(sessionStorage.results ?? "[]");
  for (const {recipe: [kind, ...args], plan, verdict, refusal} of saved.reverse()) {
    const result = addResult(makers[kind](...args), plan);
    if (verdict) showVerdictOf(result, verdict);
    else if (refusal) showRefusal(result, refusal);
    else showUnknown(result, new Error("the page was loaded again meanwhile"));
  }
}

function showResults() {
  saveResults();
  for (const each of results) each.card.classList.toggle("folded", each !== openResult);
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
