// The dialog that asks before a command.
import { grave, names, records, some } from "./commands.js";
import { $, focused, make, refocus } from "./dom.js";
import { count } from "./figures.js";

// confirmed asks the person; Escape and the first button mean no.
/** @param {string} verb @param {string} topic @param {string[]} lines */
export const confirmed = (verb, topic, lines) => sure(names[verb] + " " + topic + "?", lines, names[verb], !grave(verb));

// sure asks the person before something that cannot be undone, or with light, before something that can.
/** @param {string} title @param {string[]} lines @param {string} yes @param {boolean} [light] */
export async function sure(title, lines, yes, light) {
  $("ask-yes").textContent = yes;
  $("ask-yes").className = "button" + (light ? "" : " grave");
  return await answer(title, lines.map((line) => make("p", "", line)), true) === "yes";
}

// picked asks the person for one of the topics that can be restored; "" is none of them.
/** @param {string} link @param {import("./types.js").Outcome[]} all */
export async function picked(link, all) {
  const can = all.filter((one) => !one.error_message), cannot = all.filter((one) => one.error_message), most = 50;
  const lines = can.slice(0, most).map((one) => {
    const button = make("button", "button grave", one.mirror_topic_name);
    button.value = "topic " + one.mirror_topic_name;
    return make("p", "", button, " ", one.messages_truncated ? records(one.messages_truncated, "is", "are") + " removed here" : "no records are removed");
  });
  if (can.length > most) lines.push(make("p", "quiet", "and " + count(can.length - most) + " more. For these, run hawser mirror truncate-and-restore TOPIC --link " + link));
  if (can.length === 0) lines.push(make("p", "", "No topic of this cluster can be restored over the link now. A topic can be restored after its mirror topic on the other cluster was failed over or promoted."));
  for (const line of some(cannot.map((one) => one.error_message))) lines.push(make("p", "quiet", line));
  const said = await answer("Restore which topic over " + link + "?", lines, false);
  return said.startsWith("topic ") ? said.slice("topic ".length) : "";
}

// answer shows the dialog, and is the value of the button that closed it.
/** @param {string} title @param {Node[]} nodes @param {boolean} yes */
export function answer(title, nodes, yes) {
  const dialog = $("ask"), opener = focused().id;
  $("ask-title").textContent = title;
  $("ask-words").replaceChildren(...nodes);
  $("ask-yes").hidden = !yes;
  dialog.returnValue = "no";
  dialog.showModal();
  return new Promise((done) => dialog.addEventListener("close", () => {
    refocus(opener); // the browser cannot return to a button that a refresh has replaced
    done(dialog.returnValue);
  }, { once: true }));
}
