// The plan of a repair, and the choices about the records that it holds back.
import { ask, send } from "./api.js";
import { adminFields } from "./connection_form.js";
import { make } from "./dom.js";
import { count, moment, several } from "./figures.js";
import { button, more, notices, table } from "./form.js";
import { pageLink, root } from "./list.js";
import { short, value } from "./record.js";
import { repairOptions } from "./switch_options.js";
import { drawLines } from "./switch_plan.js";

/** @typedef {{lines: import("./types.js").PlanLine[], warnings: string[], errors: string[], written: number, held: number, more?: boolean, plan_id?: string, choices?: Choice[]}} Repair */
/** @typedef {{topic_name: string, quarantine_topic_names?: string[], records: number, unread: number, lack?: Counts, twice?: Counts, maybe_twice?: Counts, twice_if_unread?: Counts, at_old_offsets?: Counts, unknown_readers?: boolean, source_replaced?: boolean, older_keys?: number}} Choice */
/** @typedef {Record<string, number>} Counts @typedef {import("./panel.js").Plan} Plan @typedef {import("./panel.js").Go} Go */

const recordsMax = 5; // of a choice. The page of its quarantine topic has all
const readMax = 10; // choices and partitions whose records are read

const ways = [["deliver_unread", "Deliver unread", "Appends to the live topic only the records that some reader may not have read yet."],
  ["deliver_all", "Deliver all", "Appends all of them to the live topic. Readers that have read one before get it twice."], ["discard", "Discard", "Appends none of them. The live topic stays as it is."]];

/** firstRecords shows the beginning of a quarantine topic. @param {string} topic */
async function firstRecords(topic) {
  const at = root() + "/topics/" + encodeURIComponent(topic) + "/partitions";
  /** @type {import("./types.js").Partition[]} */
  const parts = (await ask(at)).data.filter((/** @type {any} */ p) => p.end_offset > p.start_offset).slice(0, readMax);
  const found = await Promise.all(parts.map(async (p) => (await ask(at + "/" + p.partition_id + "/records?limit=" + recordsMax + "&offset=" + p.start_offset)).data
    .map((/** @type {any} */ r) => [String(p.partition_id), moment(r.timestamp_ms), short(r.key), value(r)])));
  return table("First records of " + topic, ["Partition", "Time", "Key", "Value"], found.flat().slice(0, recordsMax));
}

/** @param {number} least @param {number} most */
function between(least, most) {
  if (most === 0) return "none";
  if (least === most) return count(most);
  return (least === 0 ? "up to " : count(least) + " to ") + count(most);
}

/** drawOutcomes shows what each answer does to each group. @param {Choice} c */
function drawOutcomes(c) {
  const of = (/** @type {Counts | undefined} */ counts, /** @type {string} */ group) => counts && Object.hasOwn(counts, group) ? counts[group] : 0;
  const rows = Object.keys({ ...c.lack, ...c.twice, ...c.maybe_twice }).sort().map((group) => {
    const lack = of(c.lack, group), unsure = of(c.maybe_twice, group), twice = (/** @type {number} */ n) => "gets " + between(n, n + unsure) + " twice";
    return [group, between(lack, lack + unsure), twice(of(c.twice_if_unread, group)), twice(of(c.twice, group)), "misses " + between(0, lack + unsure)];
  });
  return rows.length ? [table("What each answer does to the groups of " + c.topic_name, ["Group", "Has not committed", "Unread are delivered", "All are delivered", "None is delivered"], rows)] : [];
}

/** @param {(field: string, title: string) => unknown} choose @param {string} scope */
const drawWays = (choose, scope) => make("div", "ways", ...ways.map(([field, title, text]) => make("div", "", button(title + scope, () => choose(field, title)), make("p", "quiet", text))));

/** @param {Choice} c @param {boolean} reads @param {(field: string, title: string) => unknown} choose */
async function drawChoice(c, reads, choose) {
  const idle = c.at_old_offsets && Object.keys(c.at_old_offsets).join(", ") + ". They get the records at their old offsets after the failback, unless they run on this cluster first, and again if they are written";
  const facts = [["Held back", several(c.records, "record") + ", of which " + count(c.unread) + " may be unread"], ["Idle groups", idle],
    ["On neither Kafka after a failback", c.source_replaced && count(c.records - c.unread) + " if the unread ones are delivered, none if all are, and " + count(c.records) + " if none is"],
    ["Other readers", c.unknown_readers && "unknown: hawser sees only readers that commit offsets in a group"],
    ["Keys that would get an older value", c.older_keys === undefined ? "unknown" : count(c.older_keys)]];
  const node = make("section", "choose", make("h3", "", (c.quarantine_topic_names ? "Choose for " : "You will choose afterwards for ") + c.topic_name),
    make("dl", "plan", ...facts.filter(([, text]) => text).flatMap(([term, text]) => [make("dt", "", term), make("dd", "", text)])), ...drawOutcomes(c));
  if (!c.quarantine_topic_names) return node;
  if (reads) node.append(await firstRecords(c.quarantine_topic_names[0]).catch((e) => make("p", "why", "The records cannot be shown: " + e.message)));
  node.append(make("p", "quiet", "All records are kept in ", ...c.quarantine_topic_names.flatMap((name) => [pageLink("topics", name), " "])), drawWays(choose, ""));
  return node;
}

/** @param {Repair} r */
const drawRepair = (r) => [r.lines.length ? drawLines("ul", r.lines) : null, ...notices("wait", r.warnings), ...notices("bad", r.errors)];

/** @param {import("./types.js").LinkPage} page @param {import("./types.js").Action} action */
export async function repair(page, action) {
  const options = repairOptions(action.names || []), admin = await adminFields(page.at, "A repair of the source needs a user that may write there. Without one, the link's stored credentials are used.");
  /** @param {object} request @param {boolean} dry @returns {Promise<Repair>} */
  const post = (request, dry) => send("POST", page.at + "/repairs?validate_only=" + dry, { ...request, admin_configs: admin.read() }, 300000);
  /** @type {(go: Go) => Promise<void>} */
  let press;
  /** @param {string[]} topics @returns {(field: string, title: string) => unknown} */
  const answerFor = (topics) => (field, title) => press({ title, run: async () => {
    const request = { [field]: topics }, plan = await post(request, true);
    return { nodes: [make("h3", "", title + ": " + (topics.length === 1 ? topics[0] : several(topics.length, "topic"))), ...drawRepair(plan), make("p", "", "This cannot be taken back.")],
      go: [{ title: "Confirm: " + title.toLowerCase(), classes: "main grave", run: (say) => start({ ...request, plan_id: plan.plan_id }, say) }] };
  } });
  /** @param {Repair} r @returns {Promise<Node[]>} */
  const choices = async (r) => {
    const nodes = await Promise.all((r.choices || []).map((c, i) => drawChoice(c, i < readMax, answerFor([c.topic_name]))));
    const open = (r.choices || []).filter((c) => c.quarantine_topic_names).map((c) => c.topic_name);
    return open.length < 2 ? nodes : [...nodes, make("section", "choose", make("h3", "", "Choose for all " + several(open.length, "topic")), drawWays(answerFor(open), " for all topics"))];
  };
  /** start repeats the request until it needs no more time. @param {object} request @param {(text: string) => void} say @returns {Promise<string | Plan>} */
  const start = async (request, say) => {
    say("Repairing. Keep this page open …");
    let done = await post(request, false);
    while (done.more && page.panel.node.isConnected) {
      say("Records written so far: " + count(done.written) + ". Keep this page open …");
      const next = await post(request, false);
      done = { ...next, warnings: [...new Set([...done.warnings, ...next.warnings])], written: done.written + next.written, held: done.held + next.held };
    }
    const isDiscard = "discard" in request && done.written === 0;
    const result = isDiscard ? "The held-back records are not delivered." : "Records written: " + count(done.written) + ". Held back: " + count(done.held) + ".";
    if (done.errors.length > 0) return { nodes: [make("p", "", result + " Correct the errors, and check again."), ...drawRepair(done)] };
    if (!done.choices?.length) return ["The repair is complete. " + result, ...done.warnings].join("\n");
    return { nodes: [make("p", "", done.held > 0 ? "The repair is complete. " + result : (isDiscard ? result : "Records written: " + count(done.written) + ".") + " Other records still wait for your choice."),
      ...await choices(done)] };
  };
  await page.panel.open({ title: action.name === "CHOOSE" ? "Held-back records" : "Repair", form: [admin.node, more(options.nodes)], check: async (run) => {
    press = run;
    const request = { advised: true, ...options.read() }, plan = await post(request, true);
    const nothing = plan.choices?.length ? "These records wait for your choice." : plan.warnings.length > 0 ? "Nothing can be repaired now. See the warnings." : "There is nothing to repair.";
    const says = plan.lines.length + plan.errors.length === 0 ? nothing : "A repair gives the live cluster what it lacks. Records that it writes cannot be taken back.";
    return { nodes: [make("p", "", says + (plan.more ? " There are more records than the plan could read in its time." : "")), ...drawRepair(plan), ...await choices(plan)],
      go: plan.lines.length > 0 ? [{ title: "Confirm: repair", classes: "main grave", run: (say) => start({ ...request, plan_id: plan.plan_id }, say) }] : [] };
  } });
}
