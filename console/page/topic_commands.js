// The plan of a command for some mirror topics, from its dry run.
import { ask } from "./api.js";
import { alsoLines, consequences, cutLines, grave, leftLines, names, sendCommand, some, trying } from "./commands.js";
import { make } from "./dom.js";
import { addLags, count, lagWords, several, totalLag } from "./figures.js";
import { checkbox, field, input, Mistake, more, notices, table } from "./form.js";
import { recoveryOptions } from "./recovery.js";

/** @typedef {import("./types.js").Outcome} Outcome @typedef {import("./types.js").LinkPage} LinkPage */

const rowsMax = 50;

/** @param {Outcome[]} list */
const truncated = (list) => list.reduce((n, one) => n + (one.messages_truncated || 0), 0);

/** losses says what the command can lose in all topics together. @param {string} verb @param {Outcome[]} list */
function losses(verb, list) {
  if (verb === "truncate-and-restore") {
    return list.some((one) => one.messages_truncated === null) ? "An unknown number of records is removed from this cluster." : truncated(list) ? several(truncated(list), "record") + " removed from this cluster, and kept in quarantine topics." : "";
  }
  if (verb !== "failover") return "";
  const lag = addLags(list.map((one) => one.mirror_lags.length ? totalLag(one) : { records: 0, unknown: true }));
  return "Records that are not mirrored stay on the source. Their number is now " + lagWords(lag) + ".";
}

/** sideEffects adds up what the rows say, because not all of them are shown. @param {Outcome[]} list */
function sideEffects(list) {
  const sum = (/** @type {(one: Outcome) => number | undefined} */ of, /** @type {string} */ text) => {
    const n = list.reduce((total, one) => total + (of(one) || 0), 0);
    return n > 0 ? [text + ": " + count(n) + "."] : [];
  };
  return [...sum((one) => one.open_transactions?.length, "Open transactions that are aborted"), ...sum((one) => one.group_offsets_lowered?.length, "Committed offsets that are lowered"),
    ...sum((one) => one.recovered?.removed.reduce((n, p) => n + p.to_offset - p.from_offset, 0), "Offsets whose records go to quarantine topics"),
    ...sum((one) => one.missing_acls?.length, "Permissions that the link lacks"), ...list.length > rowsMax ? sum((one) => one.warnings?.length, "Warnings") : []];
}

/** urgency puts the rows first that a person must read. @param {Outcome} one */
const urgency = (one) => one.needs_confirmation ? 2 : Number(alsoLines(one).length > 0);

/** @param {string} text */
const drawLine = (text) => text.startsWith("Warning: ") ? make("span", "line", make("span", "badge wait", "Warning"), text.slice("Warning:".length)) : make("span", "line", text);

/** groupsLine says where consumer groups continue once the topics accept writes. @param {LinkPage} page */
async function groupsLine(page) {
  /** @type {import("./types.js").Link} */
  const link = await ask(page.at + "?include_tasks=true"), sync = link.tasks.find((task) => task.task_name === "ConsumerOffsetSync").state;
  if (sync === "ACTIVE") return "Consumer groups that the link syncs continue at their synced offsets.";
  if (sync === "NOT_CONFIGURED") return "Consumer groups are not synced by this link. Without committed offsets, they start as configured by auto.offset.reset.";
  return "Consumer groups that the link syncs continue at their last synced offsets, and may read records again. The offset sync is " + sync + ".";
}

/** @param {string} verb @param {Outcome[]} picked */
function drawLosses(verb, picked) {
  const lost = losses(verb, picked), effects = sideEffects(picked);
  return make("div", "part-of-plan" + (lost || effects.length ? " loses" : ""), make("h3", "", "What you can lose"),
    make("p", "", lost || (verb === "promote" ? "Only records that producers write to the source afterwards. They stay there." : effects.length ? "" : "Nothing.")), ...effects.map((text) => make("p", "", text)));
}

/** @param {LinkPage} page @param {string} verb @param {Outcome[]} can @param {(topic: string) => any} cell @param {Node} lost */
async function drawPlan(page, verb, can, cell, lost) {
  const opens = verb === "promote" || verb === "failover" || verb.startsWith("reverse");
  const clusters = page.status?.clusters, [where, address] = clusters?.target_link ? ["the target", clusters.target?.address] : ["this cluster", clusters?.here?.address];
  const lines = (/** @type {Outcome} */ one) => [...verb === "truncate-and-restore" ? cutLines(one) : leftLines(one, grave(verb)), ...alsoLines(one)].map(drawLine);
  const duties = opens ? [verb === "failover" ? "Keep producers away from the source topics." : "Stop the producers and consumers of these topics on the source.",
    "Confirm below. When the topics are writable (STOPPED), start their applications with the address of " + where + (address ? " (bootstrap.servers=" + address + ")." : "."),
    await groupsLine(page).catch((e) => "The state of the offset sync is unknown: " + e.message)] : [];
  const there = clusters?.target_link && opens ? " The topics become writable on the target. Their copies on this cluster stay read-only." : "";
  return [make("p", "", consequences[verb] + there), !grave(verb) ? null : make("div", "parts-of-plan",
    lost,
    make("div", "part-of-plan", make("h3", "", "What you must do, in order"), duties.length ? make("ol", "steps-of-plan", ...duties.slice(0, 2).map((text) => make("li", "", text))) : make("p", "", "Move the producers of these topics to the other cluster."),
      duties.length ? make("p", "quiet", duties[2]) : null)),
  table("Plan", ["Topic", "What hawser finds and does"], can.slice(0, rowsMax).map((one) => [cell(one.mirror_topic_name), make("span", "", ...lines(one))])),
  can.length > rowsMax ? make("p", "quiet", "and " + count(can.length - rowsMax) + " more") : null];
}

// gapOption asks how many offsets the failover of a move leaves unused. read returns the query parameter, or "".
function gapOption() {
  const gap = input("number");
  gap.min = "0";
  const read = () => {
    if (!gap.validity.valid) throw new Mistake(gap, "Enter the offsets as a whole number.");
    return gap.value ? "offset_gap=" + Number(gap.value) : "";
  };
  return { read, node: field("Offsets to leave unused (--offset-gap)", gap, "Leave it empty, and hawser sizes the gap. With 0, a reader that stores its own offsets can skip new records.") };
}

/** @param {...string} parts */
const queryOf = (...parts) => parts.filter(Boolean).map((part, i) => (i ? "&" : "?") + part.replace(/^\?/, "")).join("");

/** @param {LinkPage} page @param {string} verb @param {string[]} topics none for all that the command fits. The person then picks among them */
export function commandTopics(page, verb, topics) {
  const earlier = verb === "failover" && !page.status?.clusters?.target_link ? recoveryOptions() : null;
  const gapField = verb === "failover" && page.status?.clusters?.target_link ? gapOption() : null;
  const canFence = (verb === "promote" || verb === "failover") && ["standby", "migration"].includes(page.status?.purpose);
  const noFence = canFence ? checkbox("Leave the topics writable on the source (--no-fence)") : null;
  const whole = verb === "failover" && page.status?.protects ? ["This link is a standby. To move the whole cluster, close this plan, and fail over the link at the top of the page."] : [];
  return page.panel.open({ title: names[verb] + " " + (topics.length === 1 ? topics[0] : topics.length ? several(topics.length, "topic") : "topics"), form: [earlier && more([earlier.node]), gapField?.node, noFence && make("div", "field", noFence.node)], check: async () => {
    const recovery = earlier?.read() || undefined, gap = gapField?.read() || "", torn = earlier?.query() || "", left = new Set();
    const fence = { no_fence: noFence?.box.checked || undefined };
    const dryRun = (/** @type {string[]} */ named) => sendCommand(verb, page.name, { ...named.length ? { mirror_topic_names: named, recovery } : { mirror_topic_name_pattern: ".*" }, ...fence }, queryOf(trying, gap, torn));
    const planned = await dryRun(topics), would = planned.outcomes;
    const can = would.filter((one) => !one.error_message).sort((a, b) => urgency(b) - urgency(a)), refused = notices("bad", some(would.filter((one) => one.error_message).map((one) => one.error_message)));
    if (can.length === 0) return { nodes: [make("p", "", "No topic can take this command now."), ...refused] };
    // A version is valid for the topics that its dry run has named, and the confirmation leaves out those that were refused.
    const unchanged = topics.length === 0 ? {} : (can.length === would.length ? planned : await dryRun(can.map((one) => one.mirror_topic_name))).unchanged;
    const live = can.filter((one) => one.needs_confirmation).map((one) => one.mirror_topic_name);
    if (topics.length === 0) for (const topic of live) left.add(topic); // nobody has chosen them
    const ticked = () => can.filter((one) => !left.has(one.mirror_topic_name));
    let lost = drawLosses(verb, ticked());
    const pick = (/** @type {string} */ topic) => {
      const one = checkbox(topic, !left.has(topic));
      one.box.addEventListener("change", () => {
        if (!left.delete(topic)) left.add(topic);
        lost.replaceWith(lost = drawLosses(verb, ticked()));
      });
      return one.node;
    };
    const run = async () => {
      const picked = ticked(), unsure = picked.filter((one) => one.needs_confirmation);
      if (picked.length === 0) throw new Error("Select at least one topic.");
      const isCounted = verb === "truncate-and-restore" && picked.every((one) => one.messages_truncated !== null), limit = isCounted ? "max_truncated=" + truncated(picked) : "";
      const { outcomes: done } = await sendCommand(verb, page.name, { mirror_topic_names: picked.map((one) => one.mirror_topic_name), recovery, ...fence }, queryOf(unsure.length ? "confirm_truncated=" + truncated(unsure) : "", limit, gap, torn), unchanged)
        .catch((e) => Promise.reject(e.answered ? e : new Error(e.message + ". The command may have reached some topics. Check again before you repeat it.")));
      const failed = done.filter((one) => one.error_message), says = "“" + names[verb] + "” was accepted for " + several(done.length - failed.length, "topic") + ".";
      page.selected.clear();
      return failed.length ? { nodes: [make("p", "", says), ...notices("bad", some(failed.map((one) => one.error_message)))] } : says;
    };
    const aboutLink = would.flatMap((one) => one.warnings || []).filter((w) => w.about_link).map((w) => w.error_message);
    return { nodes: [...notices("wait", [...whole, ...aboutLink]), ...notices("bad", live.length ? ["This cluster is or may be the live one for " + some(live).join(", ") + ". A restore belongs on the other cluster." + (topics.length ? "" : " So they are not selected.")] : []),
      ...await drawPlan(page, verb, can, topics.length ? (topic) => topic : pick, lost), ...refused],
    go: [{ title: "Confirm: " + names[verb].toLowerCase(), classes: verb === "failover" || verb === "truncate-and-restore" ? "main grave" : "main", run }] };
  } });
}
