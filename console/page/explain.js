// The entries of 'hawser explain', which the pages offer at each code. They are the sections of the manual's page of codes.
import { make } from "./dom.js";

/** @type {Map<string, string[]>} */
const entries = new Map(); // the paragraphs of each code
/** @type {Set<string>} */
const opened = new Set(); // a refresh draws the page again, and must not close an entry

/** loadEntries reads the entries once. Without them, codes are shown alone. */
export async function loadEntries() {
  const page = await fetch("/console/codes.md").then((answer) => answer.ok ? answer.text() : "", () => "");
  for (const section of page.split(/^#+ /m)) {
    const [title, ...paragraphs] = section.trim().split("\n\n");
    if (/^[A-Z_]+$/.test(title)) entries.set(title, paragraphs.filter((text) => !text.startsWith("Appears as: ")));
  }
}

/** inline turns bold words and code into elements. A link becomes the command that prints its page. @param {string} text */
function inline(text) {
  const withCode = (/** @type {string} */ part) => part.split("`").map((words, i) => i % 2 ? make("code", "", words) : words);
  return text.replace(/\[[^\]]*\]\(([^)]+)\)/g, "`hawser explain docs/$1`").split("**").flatMap((part, i) => i % 2 ? [make("b", "", ...withCode(part))] : withCode(part));
}

/** @param {string} text */
function drawParagraph(text) {
  const item = /^(- |\d+\. )/;
  if (!item.test(text)) return make("p", "", ...inline(text));
  return make(text.startsWith("-") ? "ul" : "ol", "", ...text.split("\n").map((line) => make("li", "", ...inline(line.replace(item, "")))));
}

/** explanation offers the entry of a code, or nothing if it has none. @param {string | undefined} code @param {string} [subject] tells two places with the same code apart */
export function explanation(code = "", subject = "") {
  const paragraphs = entries.get(code), id = "explain " + code + " " + subject;
  if (!paragraphs || code === "NO_ERROR") return [];
  const summary = make("summary", "", "Explain " + code), node = make("details", "entry", summary);
  node.dataset.id = summary.dataset.id = id;
  node.open = opened.has(id);
  if (node.open) node.append(...paragraphs.map(drawParagraph));
  summary.onclick = (/** @type {any} */ event) => {
    const shown = event.currentTarget.parentElement; // after a refresh, that is an older node than this one
    if (shown.open) opened.delete(id);
    else opened.add(id);
    if (shown.children.length === 1) shown.append(...paragraphs.map(drawParagraph));
  };
  return [node];
}
