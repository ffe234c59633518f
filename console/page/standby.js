// A link whose standby is another Kafka. After a switch, it mirrors that Kafka, which is then its source. So the pages name the Kafkas.
import { state } from "./state.js";

/** @typedef {import("./types.js").LinkStatus} LinkStatus */

/** @param {LinkStatus | undefined} s */
export const isPair = (s) => Boolean(s?.standby);

/** @param {import("./types.js").LinkCluster | undefined} c @param {string} otherwise */
const label = (c, otherwise) => c?.name || (c?.address || "").split(",")[0] || otherwise;

/** sourceName and targetName are words for a sentence. @param {LinkStatus | undefined} s */
export const sourceName = (s) => isPair(s) ? label(s.clusters?.source, "the source") : "the source";

/** @param {LinkStatus | undefined} s */
export const targetName = (s) => isPair(s) ? label(s.clusters?.target, "the target") : "the target";

/** targetRole is for places that have no room for an address. @param {LinkStatus | undefined} s */
export const targetRole = (s) => isPair(s) && !hasSwitched(s) ? "the standby" : "the target";

/** hasSwitched says that the standby has become live, and that the link does not mirror it yet. @param {LinkStatus | undefined} s */
export const hasSwitched = (s) => isPair(s) && s.state === "FAILED_OVER";

/** targetSide is the role of the target. The status calls each target silent that hawser cannot use, also one that answers. @param {LinkStatus} s */
export function targetSide(s) {
  const side = s.view?.target, link = state.seen.links.find((l) => l.link_name === s.clusters?.target_link);
  return side?.down && link?.link_error === "AUTHENTICATION_ERROR" ? { ...side, role: "Refuses the login" } : side;
}
