// Lists of topics, groups and other objects of the cluster, with a filter and pages.
import { make, patch } from "./dom.js";
import { count } from "./figures.js";
import { button, field, input, press, table } from "./form.js";
import { state } from "./state.js";

export const figuresEvery = 3000; // ms for which a page keeps its figures
const pageRows = 100; // a cluster can have 10,000 topics

// root is the path of this cluster in the REST API.
export const root = () => "/kafka/v3/clusters/" + encodeURIComponent(state.seen.cluster);

/** @param {string} page @param {string} name @param {string} [text] */
export function pageLink(page, name, text) {
  const a = make("a", "", text || name);
  a.href = "#" + page + (name ? "/" + encodeURIComponent(name) : "");
  return a;
}

/** @param {string} page @param {string} text */
export const back = (page, text) => make("p", "back", pageLink(page, "", "← " + text));

/** @param {string} constant such as PREPARING_REBALANCE */
export const words = (constant) => constant.replaceAll("_", " ").toLowerCase();

/** @param {number | null | undefined} n an offset or a lag; negative or missing for unknown */
export const number = (n) => n === null || n === undefined || n < 0 ? "unknown" : count(n);

/**
 * @template T
 * @typedef {{title: string, columns: string[], items: T[], name: (item: T) => string, row: (item: T) => any[], load?: (shown: T[]) => any, empty?: string}} Listed
 * name is what the filter searches. load reads more about the items that are shown.
 */

/**
 * listed is a table with a filter and pages, so that the browser has only the rows that are shown. update replaces the items.
 * The rows are patched, so a refresh keeps the focus and the selected text.
 * @template T @param {Listed<T>} of
 */
export function listed(of) {
  const filter = input("search"), filterField = field("Filter by name", filter), rows = make("div"), pages = make("div", "buttons"), where = make("span", "quiet");
  let items = of.items, first = 0, draws = 0;
  const draw = async () => {
    const wanted = filter.value.trim().toLowerCase(), fits = wanted ? items.filter((item) => of.name(item).toLowerCase().includes(wanted)) : items;
    first = Math.max(0, Math.min(first, Math.floor((fits.length - 1) / pageRows) * pageRows));
    const shown = fits.slice(first, first + pageRows);
    filterField.hidden = items.length <= 5;
    pages.hidden = fits.length <= pageRows;
    where.textContent = count(first + 1) + " to " + count(first + shown.length) + " of " + count(fits.length);
    const put = () => patch(rows, shown.length ? table(of.title, of.columns, shown.map(of.row)) : make("p", "quiet", items.length ? "Nothing matches the filter." : of.empty || "None."));
    put();
    if (!of.load) return;
    const mine = ++draws;
    await of.load(shown);
    if (mine === draws) put();
  };
  const turn = (/** @type {number} */ by) => () => {
    first += by;
    draw();
  };
  pages.append(button("Previous", turn(-pageRows)), button("Next", turn(pageRows)), where);
  filter.addEventListener("input", () => {
    first = 0;
    draw();
  });
  draw();
  return {
    node: make("div", "", filterField, rows, pages),
    /** @param {T[]} changed */
    update(changed) {
      items = changed;
      draw();
    },
  };
}

/** again lets the refreshes read a page again, but not more often than its figures need. A failure marks the page as out of date.
 * @param {any} box @param {number} every ms @param {() => Promise<any>} refresh */
export function again(box, every, refresh) {
  if (!box.isConnected) return;
  let last = Date.now();
  state.follow = async () => {
    const now = Date.now();
    if (now - last < every) return;
    await refresh();
    last = now;
  };
}

/** pager turns the pages of a list that is drawn again. @param {number} first @param {number} rows @param {number} all @param {(first: number) => any} turn */
export function pager(first, rows, all, turn) {
  if (all <= rows) return null;
  return make("div", "buttons pager", make("span", "quiet", count(first + 1) + " to " + count(Math.min(first + rows, all)) + " of " + count(all)),
    press("Previous", "previous", () => turn(first - rows), "small", first === 0 ? "This is the first page." : ""),
    press("Next", "next", () => turn(first + rows), "small", first + rows >= all ? "This is the last page." : ""));
}

// follow loads a page now and in every refresh. When its responses have come, load asks whether later ones have not overtaken them.
/** @param {any} box @param {(current: () => boolean) => Promise<void>} load */
export function follow(box, load) {
  let begun = 0, drawn = 0;
  state.follow = () => {
    const mine = ++begun;
    return load(() => {
      drawn = Math.max(drawn, mine);
      return drawn === mine && box.isConnected;
    });
  };
  return state.follow();
}
