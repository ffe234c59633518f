// The deletion of a link, and its plan.
import { ask, exchange, look, send } from "./api.js";
import { some } from "./commands.js";
import { make } from "./dom.js";
import { count, lagWords, live, totalLag } from "./figures.js";
import { checkbox, more, notices } from "./form.js";
import { isPair, sourceName } from "./standby.js";
import { state } from "./state.js";

/** @typedef {import("./types.js").LinkPage} LinkPage */

/** @param {LinkPage} page */
export function deleteLink(page) {
  const force = checkbox("Delete it although it has fences or failbacks, whose changes then stay on the source");
  return page.panel.open({ title: "Delete link " + page.name, form: [more([make("div", "field", force.node)])], check: () => planDeletion(page, force.box.checked) });
}

/** bonds lists what only a forced deletion passes, beside mirror topics. @param {LinkPage} page @param {any[]} mirrors */
async function bonds(page, mirrors) {
  /** @type {any[][]} */
  const [fences, pushes] = await Promise.all(["/fences", "/pushes"].map(async (path) => (await ask(page.at + path)).data || []));
  const about = (/** @type {string} */ text, /** @type {string[]} */ topics) => topics.length ? [text + some(topics).join(", ") + "."] : [];
  return [...about("A deletion leaves fences on the source, which deny writes to ", fences.map((f) => f.source_topic_name)),
    ...about("A deletion ends the running failback or push of ", pushes.filter((p) => !["COMPLETE", "CANCELED", "FAILED"].includes(p.state)).map((p) => p.topic_name)),
    ...about("The other cluster is still restoring its topic from ", mirrors.filter((m) => m.mirror_state_transition_errors?.some((/** @type {any} */ e) => e.error_code === "PLEDGED_TO_RESTORE")).map((m) => m.mirror_topic_name))];
}


/** withoutCommands leaves out the sentences for the command line, because the status above has buttons for them. @param {string} text */
const withoutCommands = (text) => text.split(/(?<=\.) (?=[A-Z'])/).filter((sentence) => !/hawser link (repair|follow)/.test(sentence)).join(" ");

/** @param {LinkPage} page @param {boolean} standsBy the standby still gets records @param {string[]} warnings @param {() => Promise<string>} run */
function deletionOfPair(page, standsBy, warnings, run) {
  const losesStandby = sourceName(page.status) + " has no standby afterwards, and producers can write to both Kafkas.";
  return { nodes: [make("p", "", "The link and its credentials are deleted. All topics stay on both Kafkas, with their records."), ...notices("wait", warnings),
    ...notices("bad", standsBy ? [losesStandby] : [])], go: [{ title: standsBy ? "Confirm: give up the standby" : "Confirm: delete", classes: "main grave", run }] };
}

/** @param {LinkPage} page @param {boolean} force */
async function planDeletion(page, force) {
  // The version comes before the list, so that the broker refuses the deletion if the list lacks a topic.
  const { unchanged, warnings } = await exchange("DELETE", page.at + "?force=true&validate_only=true");
  /** @type {import("./types.js").Mirror[]} */
  const mirrors = (await ask(page.at + "/mirrors?include_state_transition_errors=true")).data;
  // The request that fails mirror topics over also passes all other refusals of the broker.
  const active = mirrors.filter(live), bound = force || active.length > 0 ? await bonds(page, mirrors) : [];
  if (bound.length > 0 && !force) {
    return { blocked: true, nodes: [make("h3", "blocked", "Blocked. Nothing was changed"), ...notices("bad", bound), make("p", "", "End that first. If the source is gone for good, force the deletion under More options.")] };
  }
  const owed = (page.status?.view?.lines || []).filter((line) => line.actions?.some((a) => a.name === "REPAIR" || a.name === "CHOOSE")).map((line) => line.text + " Without the link, no repair is possible.");
  const isForced = force || active.length > 0;
  if (!isForced) await send("DELETE", page.at + "?validate_only=true", undefined);
  const remove = async () => {
    await exchange("DELETE", page.at + "?force=" + isForced, undefined, unchanged, 120000);
    state.seen = await look().catch(() => state.seen);
    location.hash = "";
    return "";
  };
  if (isPair(page.status)) return deletionOfPair(page, active.length > 0, [...bound, ...warnings.map(withoutCommands)], remove);
  const incomplete = page.status?.migration?.incomplete || [];
  if (incomplete.length > 0) owed.push("These topics have not moved: " + some(incomplete).join(", ") + ". Hawser's copies of them stay incomplete on the target, and keep their locks. Do not delete a topic that the target had before.");
  return { nodes: [make("p", "", "The link and its credentials are deleted. All topics stay, with their records."), ...notices("wait", [...bound, ...owed]), ...notices("bad", active.length === 0 || incomplete.length > 0 ? [] :
    [count(active.length) + (active.length === 1 ? " mirror topic is" : " mirror topics are") + " failed over first. Records that are not mirrored yet are never copied:",
      ...some(active.map((m) => m.mirror_topic_name + ": lag " + lagWords(totalLag(m))))])], go: [{ title: incomplete.length ? "Confirm: give up the move" : active.length ? "Confirm: fail over and delete" : "Confirm: delete", classes: "main grave", run: remove }] };
}
