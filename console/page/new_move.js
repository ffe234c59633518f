// What a new link needs if it copies topics to another Kafka, for a move or a standby: the target, and the plan with the cost.
import { connectionFields } from "./connection_form.js";
import { make } from "./dom.js";
import { field, input } from "./form.js";
import { drawLines } from "./switch_plan.js";

export function targetStep() {
  const called = input("text"), listed = input("text"), connection = connectionFields({}, "Target");
  called.autocomplete = listed.autocomplete = "off";
  return {
    node: make("div", "", make("p", "quiet", "Hawser creates topics and ACLs there. Give it a user that no application has."),
      make("div", "fields", field("Name of the target cluster", called, "Optional. The console shows it instead of the address.")), ...connection.nodes, connection.more),
    /** @returns {Record<string, string>} */
    read: () => ({ "link.mode": "PUSH", ...called.value.trim() ? { "remote.cluster.name": called.value.trim() } : {}, ...connection.read() }),
    translated: make("details", "", make("summary", "", "Translate the offsets of some topics"),
      field("Topics that get other offsets", listed, "Names, separated by commas. One can end with *. That is faster for high offsets and many transactions, but only groups are translated.")),
    translation: () => listed.value.trim() ? { "target.translated.topics": String(listed.value.trim()) } : {},
  };
}

/** @param {import("./types.js").MovePlan} plan */
export function drawMove(plan) {
  /** @param {string} title @param {import("./types.js").PlanLine[]} lines @param {string} classes */
  const part = (title, lines, classes) => lines.length ? make("div", "part-of-plan " + classes, make("h3", "", title), drawLines("ul", lines)) : null;
  const namesTopics = ["Stops", "Differs"]; // their colon follows the names
  const labelled = (/** @type {import("./types.js").PlanLine[]} */ lines) => lines.map((line) => namesTopics.includes(line.verb) ? line : { ...line, verb: line.verb + ":" });
  const rest = make("details", "", make("summary", "", "All costs and steps"),
    make("div", "parts-of-plan", part("What it costs", labelled(plan.costs), ""), part("What hawser does on the target", plan.steps, "")));
  return [make("p", "", make("b", "", plan.summary)), make("dl", "overview", ...(plan.overview || []).flatMap((line) => [make("dt", "", line.verb), make("dd", "", line.text)])),
    ...(plan.warnings || []).map((text) => make("p", "message bad", text)),
    make("div", "parts-of-plan", part("What your applications can notice", (plan.notices || []).map((text) => ({ verb: "", text })), ""),
      part("What stops or changes a copy", labelled(plan.refusals || []), "loses")), rest];
}

// acknowledge adds the findings that a plan shows to the configs of its link.
/** @param {Record<string, string>} configs @param {import("./types.js").MovePlan} [plan] */
export function acknowledge(configs, plan) {
  if (plan?.acknowledgements) configs["check.acknowledged"] = [configs["check.acknowledged"], ...plan.acknowledgements].filter(Boolean).join(",");
}
