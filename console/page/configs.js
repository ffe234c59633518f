// A list of configs that can be edited.
import { exchange, readConfigs } from "./api.js";
import { make, refocus } from "./dom.js";
import { attempt, button, card, formFor, input, message, named, whyOff } from "./form.js";
import { listed, words } from "./list.js";

/** @typedef {import("./types.js").Config} Config */

/** @param {Config} c */
const shown = (c) => c.is_sensitive && !c.is_default ? "hidden" : c.is_sensitive || c.value === null ? "not set" : c.value === "" ? "empty" : c.value;

/**
 * configsCard lists the configs below a path of the REST API. Configs that are set come first. refresh reads them again.
 * @param {string} title @param {string} path @param {string} denied why the user cannot edit them @param {() => any} [changed] is called after each change
 */
export async function configsCard(title, path, denied, changed) {
  const said = message();
  let now = await readConfigs(path);
  /** @type {{name: string, node: any} | null} */
  let editor = null;
  const sorted = () => now.list.toSorted((a, b) => Number(a.is_default) - Number(b.is_default));
  const current = (/** @type {string} */ name) => now.list.find((c) => c.name === name);
  /** @param {string} name */
  const close = (name) => {
    editor = null;
    list.update(sorted());
    refocus("Edit " + name);
  };
  /** change resets the config if there is no body. @param {Config} c @param {{value: string}} [body] */
  const change = async (c, body) => {
    const write = () => exchange(body ? "PUT" : "DELETE", path + "/configs/" + encodeURIComponent(c.name), body, now.unchanged);
    const { warnings } = await write().catch(async (e) => {
      if (!e.unconfirmed) throw e;
      const before = shown(current(c.name));
      now = await readConfigs(path);
      if (shown(current(c.name)) === before) return write(); // the version covers all configs, and another one has changed
      throw new Error("Nothing was saved, because this config has changed meanwhile. It is now " + shown(current(c.name)) + ". To replace that, save again.");
    });
    now = await readConfigs(path);
    close(c.name);
    const done = body ? c.name + " is now " + (c.is_sensitive ? "changed" : body.value) + "." : c.name + " has its default value again.";
    said.say([done, ...warnings].join("\n"), warnings.length ? "bad" : "good");
    await changed?.();
  };
  /** @param {string} name */
  const edit = (name) => {
    const c = current(name), value = input("text", c.is_sensitive ? "" : c.value || ""), refusal = message();
    const save = button("Save", () => attempt(refusal, () => change(c, { value: value.value })), "main");
    const reset = c.is_default ? null : button("Reset to default", () => attempt(refusal, () => change(c)));
    value.autocomplete = "off";
    value.setAttribute("aria-label", "Value of " + name);
    value.addEventListener("keydown", (/** @type {KeyboardEvent} */ e) => e.key === "Escape" && close(name));
    editor = { name, node: formFor(save, make("div", "config", value, make("span", "buttons", save, reset, button("Cancel", () => close(name)))), refusal.node) };
    said.say("");
    list.update(sorted());
    value.select();
  };
  /** @param {Config} c */
  const cell = (c) => {
    if (editor?.name === c.name) return editor.node;
    const start = c.is_read_only || denied ? null : named(button("Edit", () => edit(c.name)), "Edit " + c.name);
    return make("div", "config", make("span", "value", shown(c)), start);
  };
  const list = listed({ title, columns: ["Config", "Value", "Source"], items: sorted(), name: (c) => c.name,
    row: (c) => [make("span", "key", c.name), cell(c), words(c.source).replace(/ config$/, "")] });
  const refresh = async () => {
    const before = now, read = await readConfigs(path);
    if (editor || now !== before) return; // an edit is saved only if its config is as it was when the edit began
    now = read;
    list.update(sorted());
  };
  return { node: card(title, whyOff(denied), said.node, list.node), refresh };
}
