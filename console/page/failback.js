// The failback of single topics: its options and its plan.
import { send } from "./api.js";
import { some } from "./commands.js";
import { adminFields } from "./connection_form.js";
import { make } from "./dom.js";
import { count, several } from "./figures.js";
import { checkbox, field, notices, select, table } from "./form.js";

/** @typedef {{topic_name: string, error_message?: string, changes?: string[], warnings?: string[]}} Planned @typedef {import("./types.js").LinkPage} LinkPage */

const rowsMax = 50;

/** @type {[string, string][]} */
const methods = [
  ["", "Keep the offsets"],
  ["TRANSLATE_OFFSETS", "Append to the records of the source, and translate group offsets"],
  ["RECREATE", "Delete the source topic and create it again, to keep the offsets"],
  ["DISCARD_WRITES", "Move the records that were written here to a quarantine topic"],
];

/** @type {Record<string, string>} */
const warnings = {
  RECREATE: "The topics are deleted on the source. Records that only the source has are saved in quarantine topics here first.",
  DISCARD_WRITES: "The records that were written here since the failover move to quarantine topics.",
};

/** @param {Planned[]} list */
const refusals = (list) => some(list.filter((one) => one.error_message).map((one) => one.error_message));

/** @param {LinkPage} page @param {string[]} names none for all @param {boolean} again the source stays as it is, and is mirrored again */
export async function failBackTopics(page, names, again) {
  const method = select(methods), noLock = checkbox("Do not lock the source topics. Their producers are stopped."), split = checkbox("Split the link between both clusters");
  const admin = await adminFields(page.at, "A failback needs a user that may change ACLs and write on the source."), splitRow = make("div", "field", split.node);
  /** @param {object} request @param {boolean} dry @returns {Promise<Planned[]>} */
  const post = async (request, dry) => (await send("POST", page.at + "/mirrors:failback?validate_only=" + dry, request, 120000)).data;
  method.value = again ? "DISCARD_WRITES" : "";
  splitRow.hidden = true;
  await page.panel.open({ title: again ? "Mirror the source again" : "Fail back " + several(names.length, "topic"), form: [again ? null : field("Method", method), make("div", "field", noLock.node), splitRow, admin.node], check: async () => {
    const options = { method: method.value, no_lock: noLock.box.checked, accept_difference: again, configs: admin.read() };
    const would = await post({ ...options, ...names.length ? { topic_names: names } : { topic_name_pattern: ".*" } }, true), can = would.filter((one) => !one.error_message);
    const partial = can.length > 0 && can.length < would.length, words = several(can.length, "topic");
    splitRow.hidden = !partial;
    if (can.length === 0) return { nodes: [make("p", "", "No topic can fail back now."), ...notices("bad", refusals(would))] };
    const lines = (/** @type {Planned} */ one) => make("span", "", ...[...one.changes || ["No records are written."], ...one.warnings || []].map((line) => make("span", "line", line)));
    const nodes = [table("Plan", ["Topic", "Changes on the source"], can.slice(0, rowsMax).map((one) => [one.topic_name, lines(one)])), can.length > rowsMax ? make("p", "quiet", "and " + count(can.length - rowsMax) + " more") : null,
      make("p", "quiet", "Prepare copies the records while the topics accept writes. Fail back makes them read-only here: stop your clients first."),
      ...notices("wait", warnings[method.value] ? [warnings[method.value]] : []),
      ...notices("bad", !partial ? [] : ["Only " + count(can.length) + " of " + count(would.length) + " topics can fail back. They would become read-only here while clients stay on this cluster for the others. " +
        "The failback of the whole link moves all topics or none.", ...refusals(would)])];
    const run = (/** @type {boolean} */ prepare) => async () => {
      const refused = refusals(await post({ ...options, prepare, topic_names: can.map((one) => one.topic_name) }, false));
      return refused.length ? { nodes: notices("bad", refused) } : prepare ? "The records of " + words + " are copied until you fail back or cancel." : "The failback of " + words + " has begun. When they are ACTIVE, move their clients to the source.";
    };
    const prepare = method.value === "DISCARD_WRITES" ? [] : [{ title: "Confirm: prepare " + words, classes: "", run: run(true) }];
    return { nodes, go: partial && !split.box.checked ? [] : [{ title: "Confirm: fail back " + words, classes: "main grave", run: run(false) }, ...prepare] };
  } });
}

/** @param {LinkPage} page @param {string[]} names */
export const cancelFailbacks = (page, names) => page.panel.open({ title: "Cancel the failback of " + several(names.length, "topic"), fixed: true, check: async () => ({
  nodes: [make("p", "", "The copy to the source ends. The topics stay writable here.")],
  go: [{ title: "Confirm: cancel", run: async () => {
    const refused = refusals((await send("POST", page.at + "/mirrors:cancel-failback", { topic_names: names }, 120000)).data);
    return refused.length ? { nodes: notices("bad", refused) } : "The failback is being canceled.";
  } }] }) });
