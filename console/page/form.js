// Parts of forms: labeled fields, buttons and messages.
import { make } from "./dom.js";

let last = 0; // number of the last field, for its id

/**
 * field creates a labeled input, select or text area. The label is the accessible name.
 * @param {string} label @param {any} input @param {string} [hint]
 */
export function field(label, input, hint) {
  input.id = "field-" + ++last;
  const name = make("label", "", label);
  name.htmlFor = input.id;
  if (!hint) return make("div", "field", name, input);
  const note = make("span", "quiet", hint);
  note.id = input.id + "-hint";
  input.setAttribute("aria-describedby", note.id);
  return make("div", "field", name, input, note);
}

/** @param {string} type @param {string} [value] @returns {any} */
export function input(type, value) {
  const node = make("input");
  node.type = type;
  if (value !== undefined) node.value = value;
  return node;
}

/** @param {string} label @param {boolean} [on] */
export function checkbox(label, on) {
  const box = input("checkbox");
  box.checked = Boolean(on);
  return { box, node: make("label", "check", box, " " + label) };
}

/** @param {[string, string][]} options value and text @returns {any} */
export function select(options) {
  const node = make("select");
  for (const [value, text] of options) {
    const option = make("option", "", text);
    option.value = value;
    node.append(option);
  }
  return node;
}

/** turnOff leaves a button where the keyboard reaches it, so that a screen reader says why it is off. @param {any} node @param {string | undefined} reason */
function turnOff(node, reason) {
  if (!reason) return node;
  node.onclick = null;
  node.classList.add("off");
  node.setAttribute("aria-disabled", "true");
  node.title = reason;
  return node;
}

/**
 * button runs act when it is clicked, once at a time. With a reason, it is off.
 * @param {string} text @param {() => any} act @param {string} [classes] @param {string} [reason] @returns {any}
 */
export function button(text, act, classes, reason) {
  const node = make("button", "button " + (classes || ""), text);
  node.type = "button";
  node.onclick = async (/** @type {any} */ { currentTarget: clicked }) => { // after a patch, that is an older node
    if (clicked.getAttribute("aria-disabled") === "true") return;
    clicked.setAttribute("aria-disabled", "true"); // keeps the focus, unlike disabled
    try {
      await act();
    } finally {
      clicked.removeAttribute("aria-disabled");
    }
  };
  return turnOff(node, reason);
}

/**
 * press is a button for the parts of a page that are drawn again. With a reason, it is off.
 * @param {string} text @param {string} id @param {() => any} act @param {string} [classes] @param {string} [reason] @returns {any}
 */
export function press(text, id, act, classes, reason) {
  const node = make("button", (classes === "sort" || classes === "toggle" ? "" : "button ") + (classes || ""), text);
  node.type = "button";
  node.dataset.id = id;
  node.onclick = act;
  return turnOff(node, reason);
}

/** named gives a button a longer name for screen readers, which also identifies it when its list is drawn again. @param {any} node @param {string} name */
export function named(node, name) {
  node.setAttribute("aria-label", name);
  node.dataset.id = name;
  return node;
}

/** formFor is a form in which Enter presses a button. @param {any} go @param {...any} children */
export function formFor(go, ...children) {
  const form = make("form", "", ...children);
  form.addEventListener("submit", (/** @type {Event} */ e) => e.preventDefault());
  form.addEventListener("keydown", (/** @type {any} */ e) => {
    if (e.key !== "Enter" || !e.target.matches("input:not([type=search])")) return;
    e.preventDefault(); // the key must not also answer a dialog that the button opens
    go.click();
  });
  return form;
}

/** timeInput takes a time in UTC, which is the zone of all times on the page. read returns Unix ms. */
export function timeInput() {
  const node = Object.assign(input("datetime-local"), { step: "1" });
  const read = () => {
    if (!node.value) throw new Mistake(node, "Enter a date and a time.");
    return Date.parse(node.value + "Z");
  };
  return { node, read };
}

/** whyOff says why the buttons beside it are off. @param {string | undefined} reason */
export const whyOff = (reason) => reason ? make("p", "why-off", "Buttons are off: " + reason) : null;

/** @param {"wait" | "bad"} mood @param {string[]} texts */
export const notices = (mood, texts) => texts.length > 0 ? [make("ul", "notice " + mood, ...texts.map((text) => make("li", "", text)))] : [];

/** more folds options that few need. @param {Node[]} nodes */
export const more = (nodes) => make("details", "", make("summary", "", "More options"), ...nodes);

/** stepList numbers the steps of a way, and marks the current one. @param {{title: string, current?: boolean}[]} steps */
export function stepList(steps) {
  const current = steps.findIndex((step) => step.current);
  return make("ol", "way", ...steps.map((step, i) => {
    const item = make("li", i < current ? "passed" : "", make("span", "number", i < current ? "✓" : String(i + 1)), make("span", "", step.title));
    if (step.current) item.setAttribute("aria-current", "step");
    return item;
  }));
}

/** radioGroup makes the boxes of one choice. @param {string} label @param {string} first @param {(value: string) => void} changed */
export function radioGroup(label, first, changed) {
  const name = "radios-" + ++last;
  let chosen = first;
  /** @param {string} value @param {string} title @param {string} text */
  const option = (value, title, text) => {
    const radio = Object.assign(input("radio", value), { name, checked: value === first });
    radio.addEventListener("change", () => changed(chosen = value));
    return make("label", "choice", radio, make("span", "", make("b", "", title), " ", make("span", "quiet", text)));
  };
  /** @param {any} node it has all options */
  const around = (node) => {
    node.setAttribute("role", "radiogroup");
    node.setAttribute("aria-label", label);
    return { node, read: () => chosen };
  };
  return { option, around };
}

/** radios has one box for each option. @param {string} label @param {[string, string, string][]} options value, title and text @param {string} first @param {(value: string) => void} changed */
export function radios(label, options, first, changed) {
  const group = radioGroup(label, first, changed);
  return group.around(make("div", "choices", ...options.map((one) => group.option(...one))));
}

// message is a line that screen readers announce when it changes.
export function message() {
  const node = make("p", "message");
  node.setAttribute("role", "status");
  return {
    node,
    /** @param {string} text @param {"good" | "bad" | ""} [mood] */
    say(text, mood) {
      node.className = "message " + (text && mood || "");
      node.textContent = text;
    },
  };
}

/**
 * table creates a table. A cell is text or an element; a column that starts with "#" holds numbers.
 * @param {string} caption @param {string[]} columns @param {any[][]} rows
 */
export function table(caption, columns, rows) {
  const number = columns.map((name) => name.startsWith("#"));
  const head = make("tr", "", ...columns.map((name, i) => {
    const cell = make("th", number[i] ? "n" : "", name.replace("#", ""));
    cell.scope = "col";
    return cell;
  }));
  const body = make("tbody", "", ...rows.map((row) => make("tr", "", ...row.map((content, i) => {
    const cell = make("td", number[i] ? "n" : "break", content);
    if (cell.textContent) cell.dataset.label = columns[i].replace("#", ""); // a phone shows it above the value
    return cell;
  }))));
  const title = make("caption", "hidden", caption);
  const scroll = make("div", "scroll", make("table", columns.length > 2 ? "wraps" : "", title, make("thead", "", head), body));
  scroll.tabIndex = 0; // so that the keyboard scrolls it
  scroll.setAttribute("role", "region");
  scroll.setAttribute("aria-label", caption);
  return scroll;
}

/** @param {string} title @param {...any} children */
export const card = (title, ...children) => make("section", "card", make("div", "head", make("h2", "", title)), make("div", "inside", ...children));

/** @param {any} shown a card, whose title a screen reader should read next */
export function focusTitle(shown) {
  const title = shown.querySelector("h2");
  title.tabIndex = -1;
  title.focus();
}

/**
 * each runs act for every item, a few at a time.
 * @template T @param {T[]} items @param {(item: T) => Promise<void>} act
 */
export async function each(items, act) {
  const left = [...items];
  const worker = async () => {
    for (let item = left.shift(); item !== undefined; item = left.shift()) await act(item);
  };
  await Promise.all(Array.from({ length: 6 }, worker));
}

/** textArea is for text with several lines, such as PEM. @param {number} rows @returns {any} */
export function textArea(rows) {
  const node = make("textarea");
  node.rows = rows;
  node.spellcheck = false; // a browser may send the text to a service for that, and it can be a key
  return node;
}

// Mistake is wrong input in a field.
export class Mistake extends Error {
  /** @param {any} node @param {string} text */
  constructor(node, text) {
    super(text);
    this.node = node;
  }
}

/** showBeside puts a mistake below its field, because the end of a long form is out of view once the field has the focus. @param {Mistake} e */
function showBeside(e) {
  const note = make("span", "why mistake", e.message), folded = e.node.closest("details");
  note.setAttribute("role", "alert");
  if (folded) folded.open = true;
  e.node.after(note);
  e.node.addEventListener("input", () => note.remove(), { once: true });
  e.node.focus();
}

/** attempt runs act, and shows its error. @param {ReturnType<typeof message>} said @param {() => Promise<void>} act */
export async function attempt(said, act) {
  for (const old of document.querySelectorAll(".mistake")) old.remove();
  try {
    await act();
  } catch (e) {
    const hasField = e instanceof Mistake && e.node.isConnected;
    if (hasField) showBeside(e);
    said.say(hasField ? "" : e.message, "bad");
  }
}
