// States of links and mirror topics. Each has a word and a sign, so that color is never the only signal.
import { make } from "./dom.js";
import { targetWords } from "./move.js";

/** @param {string} state */
export function mood(state) {
  if (state === "ACTIVE") return "good";
  if (["FAILED", "LINK_FAILED", "IN_ERROR", "UNAVAILABLE", "SOURCE_UNAVAILABLE", "LINK_UNAVAILABLE"].includes(state)) return "bad";
  if (state === "STOPPED" || state === "NOT_CONFIGURED" || state === "UNKNOWN") return "";
  return "wait"; // paused, pending
}

/** @param {string} state */
export const badge = (state) => make("span", "badge " + mood(state), state.replaceAll("_", " ").toLowerCase());

/** @type {Record<string, string>} */
export const plainWords = { ACTIVE: "mirroring", PAUSED: "not mirroring", LINK_PAUSED: "waits for the link", SOURCE_UNAVAILABLE: "waits for the source",
  LINK_FAILED: "waits for the link", FAILED: "cannot mirror", PENDING_STOPPED: "about to be writable", PENDING_SYNCHRONIZE: "taking over",
  PENDING_MIRROR: "handing over", PENDING_SETUP_FOR_RESTORE: "comparing", PENDING_RESTORE: "restoring", STOPPED: "writable" };

// A topic stays ACTIVE for a while after its first error.
/** @param {import("./types.js").Mirror} m */
const falters = (m) => m.mirror_status === "ACTIVE" && Boolean(m.mirror_topic_error_message);

/** @param {import("./types.js").Mirror} m @param {string} target its name */
function plainWord(m, target) {
  if (falters(m)) return m.mirror_topic_error === "SOURCE_UNREACHABLE" ? plainWords.SOURCE_UNAVAILABLE : "mirroring, with an error";
  if (m.target && (m.mirror_status === "ACTIVE" || m.target.problem)) return targetWords(m.target, target);
  if (m.mirror_status !== "STOPPED") return plainWords[m.mirror_status] || "";
  if (m.released) return "read-only";
  if (m.target_link) return m.failback ? "returning to the source" : "writable on " + target;
  if (!m.failback) return "writable, no longer a mirror";
  return ["DRAINING", "HANDING_OVER", "OPENING", "FETCHING", "REPLACING"].includes(m.failback.state) ? "read-only, returning" : "writable, copying back";
}

/** @param {import("./types.js").Mirror} m */
export function topicMood(m) {
  if (m.target?.problem) return "bad";
  const isCopying = m.mirror_status === "ACTIVE" && m.target?.caught_up === false;
  return falters(m) || isCopying ? "wait" : mood(m.mirror_status);
}

// badgeWord is the status as REST and the command line name it. In a move, ACTIVE and STOPPED can read as the opposite of what the target does.
/** @param {import("./types.js").Mirror} m */
export function badgeWord(m) {
  if (m.mirror_status === "ACTIVE" && m.target?.problem) return "PROBLEM";
  return m.mirror_status === "STOPPED" && m.target_link && !m.target && !m.target_is_standby ? "MOVED" : m.mirror_status;
}

// topicState has the status of a mirror topic, and what that means.
/** @param {import("./types.js").Mirror} m @param {string} [target] its name */
export const topicState = (m, target = "the target") => make("span", "state", make("span", "badge " + topicMood(m), badgeWord(m)), " ",
  make(m.mirror_status === "STOPPED" ? "b" : "span", "", plainWord(m, target))); // alone, STOPPED reads as an outage

// bothWays reports whether a link is bidirectional, so that its topics can be reversed and restored.
/** @param {import("./types.js").Link | undefined} l */
export const bothWays = (l) => Boolean(l && l.remote_cluster_id && !l.source_cluster_id && !l.destination_cluster_id);

/** @type {Record<string, string>} */
export const moods = { GOOD: "good", WARN: "wait warns", BUSY: "wait", BAD: "bad" };

/** @type {Record<string, string>} */
export const purposes = { standby: "Standby", migration: "Migration", sharing: "Sharing" };

// viewOf returns what the broker says about a link. Without a status, it has only what the list of links says.
/** @param {import("./types.js").Link} l @param {import("./types.js").LinkStatus | undefined} s @returns {import("./types.js").View} */
export function viewOf(l, s) {
  if (s?.view) return s.view;
  const lines = l.link_error_message ? [{ severity: "ERROR", text: l.link_error_message }] : [], unknown = { role: "Unknown" };
  if (!l.destination_cluster_id) return { mood: "", title: "Status unknown", summary: s?.summary || "", here: unknown, source: unknown, lines, offers: [] };
  const works = l.link_state === "ACTIVE";
  return { mood: works ? "GOOD" : "BAD", title: works ? "Connected" : "Not connected", summary: "The other cluster gets copies of topics of this one.", lines, offers: [],
    here: s?.pushes ? { role: "Sends copies" } : { role: "Takes writes", takes_writes: true }, source: { role: "Gets copies" }, direction: "SOURCE", interrupted: !works };
}
