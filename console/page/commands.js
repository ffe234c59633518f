// Commands to mirror topics: which are offered, and what each would do.
import { exchange } from "./api.js";
import { age, count, seconds, totalLag } from "./figures.js";
import { recoveredLines } from "./recovery.js";
import { state } from "./state.js";

// commandsFor lists the commands to offer for a topic. The broker still checks each command.
/** @param {import("./types.js").Mirror} m @param {boolean} bidirectional */
export function commandsFor(m, bidirectional) {
  const status = m.mirror_status;
  if (status === "STOPPED") return bidirectional ? ["truncate-and-restore"] : m.failback ? ["failback", "cancel-failback"] : ["failback"];
  if (status === "PAUSED") return ["resume", "failover"];
  if (status === "FAILED") return ["resume", "failover"];
  if (["SOURCE_UNAVAILABLE", "LINK_FAILED", "LINK_PAUSED"].includes(status)) return ["failover", "pause"]; // a promotion would only wait
  if (status === "PENDING_MIRROR") return ["truncate-and-restore", "failover"];
  if (status.startsWith("PENDING_")) return ["failover"];
  if (status === "ACTIVE" && bidirectional) return ["pause", "promote", "reverse-and-start", "reverse-and-pause", "failover"];
  return ["pause", "promote", "failover"];
}

// sendCommand sends a command or a dry run to mirror topics of a link. It returns a result for each topic, and the version of a dry run.
/** @param {string} verb @param {string} link @param {{mirror_topic_names?: string[], mirror_topic_name_pattern?: string, recovery?: object | null, no_fence?: boolean}} topics @param {string} query
 * @param {Record<string, string>} [version] @returns {Promise<{outcomes: import("./types.js").Outcome[], unchanged: Record<string, string>}>} */
export async function sendCommand(verb, link, topics, query, version) {
  const path = state.seen.root + "/" + encodeURIComponent(link) + "/mirrors:" + (topics.recovery ? "recover" : verb.startsWith("reverse-") ? verb + "-mirror" : verb);
  const { body, unchanged } = await exchange("POST", path + query, topics, version, 120000);
  return { outcomes: body.data, unchanged };
}

export const trying = "?validate_only=true&include_partition_level_truncation_data=true";

// some is at most ten of the lines, and how many more there are.
/** @param {string[]} lines */
export const some = (lines) => lines.length <= 11 ? lines : [...lines.slice(0, 10), "and " + count(lines.length - 10) + " more"];

/** @param {number} n @param {string} is @param {string} are */
const records = (n, is, are) => count(n) + (n === 1 ? " record " + is : " records " + are);

// leftLines say what a mirror does not have yet.
/** @param {import("./types.js").Outcome} would @param {boolean} ends the command ends mirroring, so the rest can be lost */
export function leftLines(would, ends) {
  const left = totalLag(would), rpo = age(would);
  if (!left.unknown) return [left.records === 0 ? "Nothing is left to copy." : records(left.records, "is", "are") + " not mirrored yet."];
  const lines = [left.records === 0 ? "How many records are not mirrored yet is unknown." : "At least " + records(left.records, "is", "are") + " not mirrored yet."];
  if (would.source_error) lines.push("The source cluster does not report its end offsets: " + would.source_error.error_message.replace(/\.$/, "") + ".");
  if (ends) lines.push(rpo === null ? "The RPO is unknown." : "Records of the last " + seconds(rpo) + " may be lost.");
  return lines;
}

// cutLines say what a restore cuts off, and what it copies again.
/** @param {import("./types.js").Outcome} would */
export function cutLines(would) {
  const cut = would.messages_truncated || 0, parts = would.partition_level_truncation_data;
  const lines = [cut === 0 ? "No records are removed from this cluster. The other cluster has them all." :
    records(cut, "that only this cluster has is", "that only this cluster has are") + " removed from it, and kept in the topic hawser.cut." + would.mirror_topic_name + ".<time>."];
  if (cut > 0) lines.push(...some(parts.filter((p) => p.messages_truncated > 0).map((p) => "Partition " + p.partition_id + ": " + count(p.messages_truncated) + ", from offset " + count(p.offset_truncated_to) + " on.")));
  lines.push(...some(parts.filter((p) => p.full_copy).map((p) => "Partition " + p.partition_id + " is copied from its beginning" + (p.full_copy_reason ? ": " + p.full_copy_reason : "") + ".")));
  return lines;
}

// alsoLines say what an order does beside its own.
/** @param {import("./types.js").Outcome} would */
export function alsoLines(would) {
  const lines = some((would.group_offsets_lowered || []).map((g) => "The committed offset of group " + g.group_id + " in partition " + g.partition_id + " is lowered from " + count(g.offset) + " to " + count(g.lowered_to) + "."));
  lines.push(...recoveredLines(would.recovered));
  if (would.open_transactions) lines.push(count(would.open_transactions.length) + (would.open_transactions.length === 1 ? " open transaction" : " open transactions") + " will be aborted.");
  for (const w of would.would_wait_for || []) lines.push("It would wait: " + w.error_message.replace(/\.$/, "") + ".");
  for (const w of would.warnings || []) if (!w.about_link) lines.push("Warning: " + w.error_message);
  for (const m of would.missing_acls || []) lines.push("The link's user has no " + m.operation + " permission on the source topic " + m.source_topic_name + ": " + m.need + ".");
  return lines;
}

// names are what the page calls the commands.
/** @type {Record<string, string>} */
export const names = {
  promote: "Promote", failover: "Fail over", pause: "Pause", resume: "Resume", "reverse-and-start": "Reverse", "reverse-and-pause": "Reverse and pause", "truncate-and-restore": "Restore",
  failback: "Fail back", "cancel-failback": "Cancel the failback",
};

/** @param {string} verb */
export const grave = (verb) => verb !== "pause" && verb !== "resume";

/** @type {Record<string, string>} */
export const consequences = {
  failover: "Mirroring stops now, and the topic accepts writes.",
  promote: "Mirroring stops once all records are copied. Then the topic accepts writes.",
  pause: "Mirroring stops until you resume it.",
  resume: "Mirroring continues where it stopped.",
  "reverse-and-start": "The source topic becomes read-only now, and mirrors this topic. This topic accepts writes once it has all records of the source topic.",
  "reverse-and-pause": "The source topic becomes read-only now, and a paused mirror topic of this topic. This topic accepts writes once it has all records of the source topic.",
  "truncate-and-restore": "The topic becomes a read-only mirror topic of the topic on the other cluster.",
};
