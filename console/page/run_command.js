// Runs a command on one mirror topic: a dry run, a question, and then the command.
import { alsoLines, consequences, cutLines, grave, leftLines, names, records, sendCommand, some, trying } from "./commands.js";
import { answer, sure } from "./dialog.js";
import { make } from "./dom.js";
import { count } from "./figures.js";
import { draw } from "./links.js";
import { once } from "./refresh.js";
import { state } from "./state.js";

// give makes a dry run, asks the user to confirm, and sends the command.
/** @param {string} verb @param {string} link @param {string} topic */
export async function give(verb, link, topic) {
  const one = async (/** @type {string} */ query) => {
    const [outcome] = await sendCommand(verb, link, { mirror_topic_names: [topic] }, query);
    if (outcome.error_message) throw new Error(outcome.error_message);
    return outcome;
  };
  try {
    const would = await one(trying);
    if (!await confirmed(verb, topic, [...(verb === "truncate-and-restore" ? cutLines(would) : leftLines(would)), ...alsoLines(would), consequences[verb]])) return;
    await one(would.needs_confirmation ? "?confirm_truncated=" + would.messages_truncated : "");
    state.busy = "";
  } catch (e) {
    state.busy = names[verb] + " " + topic + ": " + e.message;
  }
  state.drawn = "";
  await once();
}

// restore lists the topics that can be restored and what each would lose. Then it restores the one that the user picks.
/** @param {string} link */
export async function restore(link) {
  try {
    const all = await sendCommand("truncate-and-restore", link, { mirror_topic_name_pattern: ".*" }, trying);
    const topic = await picked(link, all);
    if (topic) await give("truncate-and-restore", link, topic);
  } catch (e) {
    state.busy = "Restore: " + e.message;
    draw();
  }
}

// confirmed asks the person; Escape and the first button mean no.
/** @param {string} verb @param {string} topic @param {string[]} lines */
const confirmed = (verb, topic, lines) => sure(names[verb] + " " + topic + "?", lines, names[verb], !grave(verb));

// picked asks the person for one of the topics that can be restored; "" is none of them.
/** @param {string} link @param {import("./types.js").Outcome[]} all */
async function picked(link, all) {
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
