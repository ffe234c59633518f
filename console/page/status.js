// States of links and mirror topics.
import { make } from "./dom.js";

export const statuses = ["ACTIVE", "PAUSED", "LINK_PAUSED", "SOURCE_UNAVAILABLE", "LINK_FAILED", "FAILED", "PENDING_STOPPED",
  "PENDING_SYNCHRONIZE", "PENDING_MIRROR", "PENDING_SETUP_FOR_RESTORE", "PENDING_RESTORE", "STOPPED"];

/** @param {string} state */
export function mood(state) {
  if (state === "ACTIVE") return "good";
  if (["FAILED", "LINK_FAILED", "IN_ERROR", "UNAVAILABLE", "SOURCE_UNAVAILABLE", "LINK_UNAVAILABLE"].includes(state)) return "bad";
  if (state === "STOPPED" || state === "NOT_CONFIGURED" || state === "UNKNOWN") return "";
  return "wait"; // paused, pending
}

/** @param {string} state */
export const badge = (state) => make("span", "badge " + mood(state), state.replaceAll("_", " ").toLowerCase());

/** @param {import("./types.js").Mirror} m */
export const writable = (m) => m.mirror_status === "STOPPED" && !["DRAINING", "HANDING_OVER", "OPENING", "FETCHING", "REPLACING"].includes(m.failback?.state);

// topicBadge says what a topic does. Only the mirroring of a STOPPED one has stopped: it may serve production.
/** @param {import("./types.js").Mirror} m */
export function topicBadge(m) {
  if (m.mirror_status !== "STOPPED") return badge(m.mirror_status);
  const node = writable(m) ? make("span", "badge good", m.failback ? "writable, copying back" : "writable") : make("span", "badge wait", "read-only, returning");
  node.title = "Mirror status: STOPPED";
  return node;
}

// bothWays reports whether a link is bidirectional, so that its topics can be reversed and restored.
/** @param {import("./types.js").Link | undefined} l */
export const bothWays = (l) => Boolean(l && l.remote_cluster_id && !l.source_cluster_id && !l.destination_cluster_id);

/** remote says which cluster is at the other end of a link. @param {import("./types.js").Link} l */
export function remote(l) {
  if (l.source_cluster_id) return "from " + l.source_cluster_id;
  if (l.destination_cluster_id) return "to " + l.destination_cluster_id;
  if (l.remote_cluster_id) return "bidirectional with " + l.remote_cluster_id;
  return "The id of the other cluster is not known yet";
}
