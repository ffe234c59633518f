// The failback of single topics: its options and its plan.
import { exchange, send } from "./api.js";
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
  ["DISCARD_WRITES", "Move the records that were written on this cluster to a quarantine topic"],
];

/** @type {Record<string, string>} */
const warnings = {
  RECREATE: "The topics are deleted on the source. Records that only the source has are saved in quarantine topics on this cluster first.",
  DISCARD_WRITES: "The records that were written on this cluster since the failover move to quarantine topics.",
};

/** @param {Planned[]} list */
const refusals = (list) => some(list.filter((one) => one.error_message).map((one) => one.error_message));

/** @param {LinkPage} page @param {object} request @param {boolean} dry @param {Record<string, string>} [unchanged] */
const command = (page, request, dry, unchanged) => exchange("POST", page.at + "/mirrors:failback?validate_only=" + dry, request, unchanged, 120000);

/** @param {LinkPage} page @param {object} request @param {boolean} dry @param {Record<string, string>} [unchanged] @returns {Promise<Planned[]>} */
const post = async (page, request, dry, unchanged) => (await command(page, request, dry, unchanged)).body.data;

/** @param {Planned[]} list @param {string} title */
function drawPlan(list, title) {
  const lines = (/** @type {Planned} */ one) => make("span", "", ...[...one.changes || ["No records are written."], ...one.warnings || []].map((line) => make("span", "line", line)));
  return [table("Plan", ["Topic", title], list.slice(0, rowsMax).map((one) => [one.topic_name, lines(one)])),
    list.length > rowsMax ? make("p", "quiet", "and " + count(list.length - rowsMax) + " more") : null];
}

/** returnTopics takes topics that have moved to a target back to the source, all of them or none. @param {LinkPage} page @param {string[]} names */
export async function returnTopics(page, names) {
  const method = select(methods.filter(([value]) => ["", "RECREATE"].includes(value))), words = several(names.length, "topic");
  const admin = await adminFields(page.at, "A failback needs a user that may change ACLs and write on the source.");
  await page.panel.open({ title: "Fail back " + words, form: [field("Method", method), admin.node], check: async () => {
    const request = { method: method.value, configs: admin.read(), topic_names: names };
    const would = await post(page, request, true);
    if (refusals(would).length) return { nodes: [make("p", "", "The topics cannot fail back now."), ...notices("bad", refusals(would))] };
    const run = (/** @type {boolean} */ prepare) => async () => {
      const refused = refusals(await post(page, { ...request, prepare }, false));
      if (refused.length) return { nodes: notices("bad", refused) };
      return prepare ? "The records of " + words + " are copied until you fail back or cancel." :
        "Hawser has accepted the failback of " + words + ". The status says when they are back on the source, so that you can start their applications there.";
    };
    return {
      nodes: [...drawPlan(would, "Changes"), ...notices("wait", warnings[method.value] ? [warnings[method.value]] : []),
        make("p", "quiet", "Prepare copies the records while the target accepts writes. Fail back locks the topics there: stop their applications first.")],
      go: [{ title: "Confirm: fail back " + words, classes: "main grave", run: run(false) }, { title: "Confirm: prepare " + words, classes: "", run: run(true) }] };
  } });
}

/** @param {LinkPage} page @param {string[]} names none for all @param {boolean} again the source stays as it is, and is mirrored again */
export async function failBackTopics(page, names, again) {
  const method = select(methods), noLock = checkbox("Do not lock the source topics. Their producers are stopped."), split = checkbox("Split the link between both clusters");
  const admin = await adminFields(page.at, "A failback needs a user that may change ACLs and write on the source."), splitRow = make("div", "field", split.node);
  method.value = again ? "DISCARD_WRITES" : "";
  splitRow.hidden = true;
  await page.panel.open({ title: again ? "Mirror the source again" : "Fail back " + several(names.length, "topic"), form: [again ? null : field("Method", method), make("div", "field", noLock.node), splitRow, admin.node], check: async () => {
    const options = { method: method.value, no_lock: noLock.box.checked, accept_difference: again, configs: admin.read() };
    const would = await post(page, { ...options, ...names.length ? { topic_names: names } : { topic_name_pattern: ".*" } }, true), can = would.filter((one) => !one.error_message);
    const partial = can.length > 0 && can.length < would.length, words = several(can.length, "topic");
    splitRow.hidden = !partial;
    if (can.length === 0) return { nodes: [make("p", "", "No topic can fail back now."), ...notices("bad", refusals(would))] };
    // A version is valid for the topics that its dry run has named.
    const request = { ...options, topic_names: can.map((one) => one.topic_name) }, discards = method.value === "DISCARD_WRITES";
    const planned = discards ? await command(page, request, true) : null;
    const nodes = [...drawPlan(planned?.body.data || can, discards ? "Changes" : "Changes on the source"),
      make("p", "quiet", "Prepare copies the records while the topics accept writes. Fail back makes them read-only on this cluster: stop your clients first."),
      ...notices("wait", warnings[method.value] ? [warnings[method.value]] : []),
      ...notices("bad", !partial ? [] : ["Only " + count(can.length) + " of " + count(would.length) + " topics can fail back. They would become read-only on this cluster, while clients still use it for the others. " +
        "The failback of the whole link moves all topics or none.", ...refusals(would)])];
    const run = (/** @type {boolean} */ prepare) => async () => {
      const refused = refusals(await post(page, { ...request, prepare }, false, planned?.unchanged));
      return refused.length ? { nodes: notices("bad", refused) } : prepare ? "The records of " + words + " are copied until you fail back or cancel." : "The failback of " + words + " has begun. When they are ACTIVE, move their clients to the source.";
    };
    const prepare = discards ? [] : [{ title: "Confirm: prepare " + words, classes: "", run: run(true) }];
    return { nodes, go: partial && !split.box.checked ? [] : [{ title: "Confirm: fail back " + words, classes: "main grave", run: run(false) }, ...prepare] };
  } });
}

/** @param {LinkPage} page @param {string[]} names */
export const cancelFailbacks = (page, names) => page.panel.open({ title: "Cancel the failback of " + several(names.length, "topic"), fixed: true, check: async () => ({
  nodes: [make("p", "", "The copy to the source ends. The topics stay writable " + (page.status?.view?.target ? "on the target." : "here."))],
  go: [{ title: "Confirm: cancel", run: async () => {
    const refused = refusals((await send("POST", page.at + "/mirrors:cancel-failback", { topic_names: names }, 120000)).data);
    return refused.length ? { nodes: notices("bad", refused) } : "The failback is being canceled.";
  } }] }) });
