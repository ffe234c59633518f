// Small helpers to build the page. Text from the server is written as text, never as markup.

/** @param {string} id @returns {any} */
export const $ = (id) => document.getElementById(id);

// make creates an element with classes and children. It leaves out null and undefined.
/** @param {string} tag @param {string} [classes] @param {...(Node | string | null | undefined)} children @returns {any} */
export function make(tag, classes, ...children) {
  const node = document.createElement(tag);
  if (classes) node.className = classes;
  for (const child of children) {
    if (child !== null && child !== undefined) node.append(child);
  }
  return node;
}

// focused is the data of the element that has the focus. Its id stays the same when a refresh replaces the element.
/** @returns {DOMStringMap} */
export const focused = () => /** @type {HTMLElement} */ (document.activeElement)?.dataset || {};

// refocus gives the focus to the element with a data-id, and reports whether there is one. Without scroll, the page stays where it is.
/** @param {string | undefined} id @param {boolean} [scroll] */
export function refocus(id, scroll) {
  const node = id && [.../** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("[data-id]"))].find((one) => one.dataset.id === id);
  if (node) node.focus({ preventScroll: !scroll });
  return Boolean(node);
}

// announce writes a text only if it has changed, because a screen reader reads it aloud each time.
/** @param {string} id @param {string} text */
export function announce(id, text) {
  if ($(id).textContent !== text) $(id).textContent = text;
}

/** merge makes an element like another one. @param {any} old @param {any} fresh */
function merge(old, fresh) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const name of fresh.getAttributeNames()) {
    if (old.getAttribute(name) === fresh.getAttribute(name)) continue;
    if (name === "style") old.style.cssText = fresh.style.cssText; // the page's policy forbids the attribute
    else old.setAttribute(name, fresh.getAttribute(name));
  }
  for (const name of ["onclick", "onchange", "checked"]) if (name in old) old[name] = fresh[name];
  mergeChildren(old, [...fresh.childNodes]);
}

/** @param {any} parent @param {any[]} children */
function mergeChildren(parent, children) {
  children.forEach((fresh, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(fresh);
    else if (old.nodeName === fresh.nodeName && old.dataset?.id === fresh.dataset?.id) merge(old, fresh);
    else old.replaceWith(fresh);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

// patch gives an element new children, and changes only what differs. So a refresh keeps the focus, the selected text, and a click that is
// under way. Listeners are not copied: the children use onclick and onchange, and a data-id that says what they do.
/** @param {any} parent @param {...(Node | null)} children */
export function patch(parent, ...children) {
  const had = parent.contains(document.activeElement), id = focused().id;
  mergeChildren(parent, children.filter(Boolean));
  if (had && !parent.contains(document.activeElement) && !refocus(id)) refocus("state"); // a command can remove its own button
}

/** save lets the browser download a text. @param {string} name @param {string} text @param {string} type */
export function save(name, text, type) {
  const link = make("a");
  link.href = URL.createObjectURL(new Blob([text], { type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
}

/** @param {string} tag @param {Record<string, any>} attributes @param {string} [text] */
export const svgNode = (tag, attributes, text) => {
  const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  if (text !== undefined) node.textContent = text;
  return node;
};
