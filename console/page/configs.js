// A list of configs that can be edited.
import { ask, send } from "./api.js";
import { make, refocus } from "./dom.js";
import { button, card, input, message } from "./form.js";
import { listed, words } from "./list.js";

/** @typedef {{name: string, value: string | null, is_default: boolean, is_read_only: boolean, is_sensitive: boolean, source: string}} Config */

/** @param {Config} c */
const shown = (c) => c.is_sensitive && !c.is_default ? "hidden" : c.is_sensitive || c.value === null ? "not set" : c.value === "" ? "empty" : c.value;

/**
 * configsCard lists the configs below a path of the REST API. Configs that are set come first. changed is called after each change.
 * @param {string} title @param {string} path @param {() => any} [changed] @param {string} [denied] why the user cannot edit them
 */
export async function configsCard(title, path, changed, denied) {
  const said = message();
  const load = async () => (await ask(path + "/configs")).data.sort((/** @type {Config} */ a, /** @type {Config} */ b) => Number(a.is_default) - Number(b.is_default));
  /** @param {Config} c @param {any} cell */
  const edit = (c, cell) => {
    const value = input("text", c.is_sensitive ? "" : c.value || "");
    value.autocomplete = "off";
    value.setAttribute("aria-label", "Value of " + c.name);
    const change = async (/** @type {string} */ method, /** @type {any} */ body) => {
      try {
        await send(method, path + "/configs/" + encodeURIComponent(c.name), body);
        list.update(await load());
        refocus("edit " + c.name);
        said.say(body ? c.name + " is now " + (c.is_sensitive ? "changed" : body.value) + "." : c.name + " has its default value again.", "good");
        await changed?.();
      } catch (e) {
        said.say(e.message, "bad");
      }
    };
    const save = () => change("PUT", { value: value.value });
    value.addEventListener("keydown", (/** @type {KeyboardEvent} */ e) => {
      if (e.key === "Enter") save();
      if (e.key === "Escape") cancel();
    });
    const cancel = () => {
      cell.replaceChildren(...view(c, cell));
      refocus("edit " + c.name);
    };
    cell.replaceChildren(value, make("span", "buttons", button("Save", save, "main"), c.is_default ? null : button("Reset to default", () => change("DELETE", undefined)), button("Cancel", cancel)));
    value.select();
  };
  /** @param {Config} c @param {any} cell */
  const view = (c, cell) => {
    if (c.is_read_only || denied) return [shown(c)];
    const start = button("Edit", () => edit(c, cell));
    start.setAttribute("aria-label", "Edit " + c.name);
    start.dataset.id = "edit " + c.name;
    return [make("span", "value", shown(c)), start];
  };
  const list = listed({ title, columns: ["Config", "Value", "Source"], items: await load(), name: (/** @type {Config} */ c) => c.name, row: (/** @type {Config} */ c) => {
    const cell = make("div", "config");
    cell.append(...view(c, cell));
    return [make("span", "key", c.name), cell, words(c.source).replace(/ config$/, "")];
  } });
  return card(title, said.node, list.node);
}
