// The options of a failover or failback of a whole link, and the fields that remove its obstacles. The labels name the flags that
// the texts of the broker mention.
import { make } from "./dom.js";
import { checkbox, field, input, Mistake, select } from "./form.js";

/** @typedef {import("./types.js").Obstacle} Obstacle */

/** @type {[string, string][]} */
const methods = [
  ["", "Not decided"],
  ["recreate", "Delete it on the source and create it again, to keep the offsets (--recreate)"],
  ["translate_offsets", "Append to the source's records, and translate group offsets (--translate-offsets)"],
  ["leave", "Leave it on this cluster (--leave)"],
];

/** @param {...{node: Node}} boxes */
const rows = (...boxes) => boxes.map((one) => make("div", "field", one.node));

/** @param {string} text */
const namesIn = (text) => text.split(",").map((name) => name.trim()).filter(Boolean);

// principalOption asks for the name of a user on the source, if hawser cannot derive it from the credentials.
export function principalOption() {
  const name = input("text");
  name.autocomplete = "off";
  return { node: field("Name of hawser's user on the source (--principal)", name, "Such as User:hawser. Only if the plan asks for it."), read: () => name.value.trim() || undefined };
}

export function protectOptions() {
  const only = checkbox("Only store the credentials, and keep the configs of the link");
  return { nodes: rows(only), read: () => ({ only_admin: only.box.checked }) };
}

export function moveFailoverOptions() {
  const loss = checkbox("Fail over although the source answers. Records that are not copied stay there (--accept-loss)"), left = input("text");
  left.autocomplete = "off";
  return { read: () => ({ mode: loss.box.checked ? "EMERGENCY" : undefined, leave: namesIn(left.value) }),
    nodes: [...rows(loss), field("Topics to leave on the source (--leave)", left, "Names separated by commas.")] };
}

/** pauseOption asks for how long a planned switch may refuse producers. read returns ms. */
function pauseOption() {
  const pause = Object.assign(input("number"), { min: "1" });
  const read = () => {
    if (!pause.validity.valid) throw new Mistake(pause, "Enter the seconds as a whole number above 0.");
    return pause.value ? pause.value * 1000 : undefined;
  };
  return { read, node: field("Longest pause of writes, in seconds (--max-pause)", pause, "For a planned switch. Empty means the default.") };
}

/** pairOptions are the same in both directions of a standby between two Kafkas. @param {string} source the name of the Kafka that is live */
export function pairOptions(source) {
  const loss = checkbox("Do not wait for " + source + ". Records that are not copied stay there until a repair (--accept-loss)");
  const open = checkbox("Do not fence " + source + ". Its producers can still write there (--no-fence)"), left = input("text"), pause = pauseOption(), principal = principalOption();
  const tails = checkbox("Copy no topic again after an emergency. Consumers can get repaired records twice (--keep-tails)");
  left.autocomplete = "off";
  return {
    read: () => ({ mode: loss.box.checked ? "EMERGENCY" : undefined, keep_tails: tails.box.checked, no_fence: open.box.checked, leave: namesIn(left.value), source_principal: principal.read(), max_pause_ms: pause.read() }),
    nodes: [...rows(loss, open, tails), make("div", "fields", field("Topics to leave on " + source + " (--leave)", left, "Names separated by commas."), pause.node, principal.node)],
  };
}

export function failoverOptions() {
  const loss = checkbox("Do not wait for the source. Records that are not mirrored are lost (--accept-loss)"), torn = checkbox("Keep every mirrored record, also parts of transactions (--keep-torn)");
  const open = checkbox("Do not fence the source. Its producers can still write there (--no-fence)");
  const left = input("text"), pause = pauseOption(), time = Object.assign(input("datetime-local"), { step: "1" }), principal = principalOption();
  left.autocomplete = "off";
  const read = () => {
    if (time.validity.badInput) throw new Mistake(time, "The time is not complete.");
    return { mode: loss.box.checked ? "EMERGENCY" : undefined, keep_torn: torn.box.checked, no_fence: open.box.checked, leave: namesIn(left.value), source_principal: principal.read(),
      max_pause_ms: pause.read(), as_of_ms: time.value ? Date.parse(time.value + "Z") : undefined };
  };
  return { read, nodes: [...rows(loss, torn, open), make("div", "fields", field("Topics to leave on the source (--leave)", left, "Names separated by commas. These topics are not fenced."),
    field("Return to a time, in UTC (--as-of)", time, "Leave it empty to keep the newest records.")),
  make("div", "fields", pause.node, principal.node)] };
}

export function returnOptions() {
  const gone = input("text"), noLock = checkbox("Do not lock the source topics. Their producers are stopped (--no-lock)"), differs = checkbox("Allow a failback that undoes a failover to an earlier time (--accept-difference)");
  const principal = principalOption();
  gone.autocomplete = "off";
  return {
    nodes: [field("Topics to delete on the source (--delete)", gone, "Names of topics that were deleted on this cluster, separated by commas. Others stay on the source."), principal.node, ...rows(noLock, differs)],
    read: () => ({ delete: namesIn(gone.value), no_lock: noLock.box.checked, accept_difference: differs.box.checked, source_principal: principal.read() }),
  };
}

/** @param {string[]} names */
export function repairOptions(names) {
  const topics = input("text", names.join(", "));
  topics.autocomplete = "off";
  return {
    nodes: [field("Only these topics (--topics)", topics, "Names separated by commas. A topic that was deleted comes back.")],
    read: () => ({ topics: topics.value.trim() ? namesIn(topics.value) : undefined }),
  };
}

// decisions has a field for each obstacle that an option removes. A field stays when its obstacle is gone, so that it can be changed again.
export function decisions() {
  const node = make("div");
  /** @type {Map<string, any>} */
  const methodOf = new Map();
  /** @type {Map<string, {names: string, node: any, box: any}>} */
  const confirmed = new Map();
  // A confirmation counts only for the names that the person has read.
  const confirm = (/** @type {Obstacle} */ o, /** @type {string} */ label) => {
    const names = (o.names || []).join(", "), before = confirmed.get(o.code);
    if (before?.names === names) return;
    const check = checkbox(label + names), row = make("div", "field", check.node);
    before?.node.remove();
    confirmed.set(o.code, { names, node: row, box: check.box });
    node.append(row);
  };
  /** @param {Obstacle[]} obstacles */
  const add = (obstacles) => {
    for (const o of obstacles) {
      if (o.code === "NEEDS_PASSWORDS") confirm(o, "I have set these users and their passwords on the source: ");
      if (o.code === "FLINK_TRANSACTIONS") confirm(o, "I have stopped these Flink jobs with a savepoint, and will give their sinks new uids: ");
      if (o.code === "NEEDS_CLUSTER_ID") confirm(o, "The source was built again, and has this cluster ID now: ");
      for (const name of o.code === "NEEDS_METHOD" ? o.names || [] : []) {
        if (methodOf.has(name)) continue;
        methodOf.set(name, select(methods));
        node.append(field("Topic " + name, methodOf.get(name)));
      }
    }
  };
  const read = () => {
    const chosen = (/** @type {string} */ method) => [...methodOf].filter(([, list]) => list.value === method).map(([name]) => name);
    const cluster = confirmed.get("NEEDS_CLUSTER_ID");
    return { recreate: chosen("recreate"), translate_offsets: chosen("translate_offsets"), leave: chosen("leave"),
      new_sink_uids: Boolean(confirmed.get("FLINK_TRANSACTIONS")?.box.checked),
      passwords_set: Boolean(confirmed.get("NEEDS_PASSWORDS")?.box.checked), new_cluster_id: cluster?.box.checked ? cluster.names : undefined };
  };
  return { node, add, read };
}
