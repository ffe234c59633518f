// A failover that chooses its state: the options, and what it removes.
import { make } from "./dom.js";
import { count } from "./figures.js";
import { checkbox, field, timeInput } from "./form.js";

/** recoveryOptions asks for the state of a failover. read returns null for the newest one, and query has the rest. */
export function recoveryOptions() {
  const time = timeInput(), torn = checkbox("Keep every mirrored record, also parts of transactions (--keep-torn)");
  const node = make("div", "", field("Return to a time (UTC)", time.node, "Leave it empty to keep the newest records. The link needs recovery.window.ms."),
    make("div", "field", torn.node));
  const read = () => {
    if (time.node.validity.badInput) throw new Error("The time is not complete.");
    return time.node.value ? { as_of_ms: time.read(), keep_torn: torn.box.checked } : null;
  };
  return { node, read, query: () => (torn.box.checked ? "keep_torn=true" : "") };
}

/** @param {number} ms */
export const utc = (ms) => new Date(ms).toISOString().slice(0, 19).replace("T", " ") + " UTC";

/** recoveredLines say what such a failover does to a topic. @param {import("./types.js").Recovered | undefined} r */
export function recoveredLines(r) {
  if (!r) return [];
  const removed = r.removed.reduce((n, p) => n + p.to_offset - p.from_offset, 0), groups = new Set((r.group_offsets || []).map((g) => g.group_id));
  const lines = r.as_of_ms ? ["It returns to its state of " + utc(r.as_of_ms) + "."] : [];
  lines.push(removed === 0 ? "No records are removed." : "The records of " + count(removed) + " offsets go to a quarantine topic.");
  if (groups.size > 0) lines.push("These groups get other offsets: " + [...groups].join(", ") + ".");
  return lines;
}
