// The dialog that asks before a command.
import { $, focused, make, refocus } from "./dom.js";

// sure asks the person before something that cannot be undone, or with light, before something that can.
/** @param {string} title @param {(string | Node)[]} lines @param {string} yes @param {boolean} [light] */
export async function sure(title, lines, yes, light) {
  $("ask-yes").textContent = yes;
  $("ask-yes").className = "button" + (light ? "" : " grave");
  return await answer(title, lines.map((line) => make("p", "", line))) === "yes";
}

/** changedMeanwhile begins a dialog that asks again, because the broker has refused its outdated confirmation. @param {string} what */
export const changedMeanwhile = (what) => make("b", "", "Changed meanwhile, and therefore not deleted: " + what + ". Read this again.");

/**
 * unlessRefused sends a command that the broker refuses if it would surprise the person. It then asks, with the broker's reason, and sends the command
 * without that guard. It reports whether the command has run.
 * @param {(guarded: boolean) => Promise<any>} command @param {string} title @param {string} yes
 */
export async function unlessRefused(command, title, yes) {
  try {
    await command(true);
  } catch (e) {
    if (!e.unconfirmed) throw e;
    if (!await sure(title, [e.message], yes)) return false;
    await command(false);
  }
  return true;
}

// answer shows the dialog, and is the value of the button that closed it.
/** @param {string} title @param {Node[]} nodes */
function answer(title, nodes) {
  const dialog = $("ask"), opener = focused().id;
  $("ask-title").textContent = title;
  $("ask-words").replaceChildren(...nodes);
  dialog.returnValue = "no";
  dialog.showModal();
  return new Promise((done) => dialog.addEventListener("close", () => {
    refocus(opener); // the browser cannot return to a button that a refresh has replaced
    done(dialog.returnValue);
  }, { once: true }));
}
