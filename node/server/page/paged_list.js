// The list with pages, for conflicts, deleted files and versions.

const ROWS_PER_PAGE = 10;
const LIST_MAX_AGE_MS = 30000;
// A list may cost the node a long search. So it rests for some times as long as that has taken.
const LIST_REST_FACTOR = 5;

/**
 * One page. `total` counts the rows of all pages. `above` and `below` may have falsy members.
 * @typedef {{rows: Element[], total: number, above?: any[], below?: any[]}} ListPage
 */

/** @param {string} text */
const noteRow = (text) => el("li.quiet", withCommands(text));

class PagedList {
  offset = 0;
  /** The number of the latest load, so that an earlier one's answer is dropped. */
  turn = 0;
  /** What the rows are as of, when they were loaded, and when they may be loaded again. */
  asOf = "";
  loadedAt = 0;
  restsUntil = 0;

  /**
   * @param {string} id Of the list's element.
   * @param {(offset: number) => Promise<ListPage>} fetchPage Returns up to ROWS_PER_PAGE rows.
   */
  constructor(id, fetchPage) {
    this.id = id;
    this.fetchPage = fetchPage;
  }

  /**
   * Loads the present page again if `asOf` has changed.
   * @param {string} asOf
   */
  follow(asOf) {
    const now = Date.now();
    if (now < this.restsUntil || (asOf === this.asOf && now < this.loadedAt + LIST_MAX_AGE_MS))
      return;
    this.asOf = asOf;
    this.load(this.offset);
  }

  /** Empties the list, until the next load() or follow(). */
  clear() {
    ++this.turn;
    this.offset = this.loadedAt = this.restsUntil = 0;
    show(this.id, []);
  }

  /**
   * Loads the first page whenever the text in a form changes.
   * @param {HTMLElement | null} form
   */
  searchWith(form) {
    let timer = 0;
    form?.addEventListener("submit", (event) => event.preventDefault());
    form?.addEventListener("input", () => {
      clearTimeout(timer);
      timer = setTimeout(() => this.load(0), 250);
    });
  }

  /**
   * @param {number} offset
   * @returns {Promise<void>}
   */
  async load(offset) {
    const turn = ++this.turn, began = Date.now();
    this.offset = offset;
    this.restsUntil = Infinity;
    /** @type {ListPage} */
    const page = await this.fetchPage(offset).catch((error) => {
      // What is shown stays while the node is silent, and is loaded again when it answers.
      if (!error.status) this.asOf = "";
      if (error.status === undefined) console.error(error);
      return error.status && {rows: [noteRow(error.message)], total: offset + 1};
    });
    if (turn !== this.turn) return;
    this.loadedAt = Date.now();
    this.restsUntil = this.loadedAt + LIST_REST_FACTOR * (this.loadedAt - began);
    if (!page) return;
    const lastPage = Math.max(0, Math.ceil(page.total / ROWS_PER_PAGE) - 1) * ROWS_PER_PAGE;
    if (offset > lastPage) return this.load(lastPage);
    show(this.id, [page.above, page.rows, lastPage > 0 && this.pager(page.total), page.below]);
  }

  /** @param {number} total */
  pager(total) {
    const end = Math.min(total, this.offset + ROWS_PER_PAGE);
    /** @type {(label: string, step: number, disabled: boolean) => Element} */
    const button = (label, step, disabled) =>
      el("button", {disabled, onclick: () => this.load(Math.max(0, this.offset + step))}, label);
    return el("li.line", {identity: "pager", follows: true},
      el("span.grow.quiet", `${number(this.offset + 1)} to ${number(end)} of ${number(total)}`),
      button("Newer", -ROWS_PER_PAGE, this.offset === 0),
      button("Older", ROWS_PER_PAGE, end === total));
  }
}
