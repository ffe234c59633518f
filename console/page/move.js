// What the pages say about a move. Its applications never use this cluster, so rows and figures are those of the target.
import { statusOf } from "./api.js";
import { make } from "./dom.js";
import { bytes, count, long, rate, seconds } from "./figures.js";
import { table } from "./form.js";
import { state } from "./state.js";

/** @typedef {import("./types.js").LinkStatus} LinkStatus @typedef {import("./types.js").TargetCopy} TargetCopy */

const rowsMax = 50;

/** @param {number} ms */
const timeLeft = (ms) => "about " + long(Math.max(ms, 1000)) + " left";

/** targetFigures has the cells for lag and RPO. @param {TargetCopy} c */
export const targetFigures = (c) => c.problem ? ["–", "–"] : [c.lag === null ? "unknown" : count(c.lag), seconds(c.rpo_ms)];

/** @param {TargetCopy} c */
export function targetWords(c) {
  if (c.problem) return "problem on the target";
  if (c.caught_up) return "the target has caught up";
  return "copying to the target" + (c.left_ms ? ", " + timeLeft(c.left_ms) : "");
}

/** drawCopy shows the progress while the target catches up with some topics. @param {import("./types.js").LinkPage} page */
export function drawCopy({ status, mirrors }) {
  const flow = status?.flow?.target, total = flow?.bytes ?? null, copied = flow?.bytes_copied ?? null;
  if (!total || copied === null || !mirrors.some((m) => m.target && !m.target.caught_up && !m.target.problem && !m.target_link)) return null;
  const bar = make("progress"), words = [bytes(copied) + " of about " + bytes(total) + " are on the target"];
  Object.assign(bar, { max: total, value: copied });
  bar.setAttribute("aria-label", "Bytes on the target");
  if (flow.bytes_per_second) words.push(rate(flow.bytes_per_second));
  words.push(flow.left_ms ? timeLeft(flow.left_ms) : "time left unknown");
  return make("div", "padded", make("p", "progress", bar, words.join(" · ")));
}

/** placesOf says where each group runs, and whether its offsets have arrived. A later list counts more. @param {LinkStatus | undefined} s */
function placesOf(s) {
  const m = s?.migration;
  /** @type {[string[] | undefined, string, string][]} */
  const lists = [[m?.offsets_arrived, "Stopped", "Arrived"], [m?.groups_on_target, "On the target", "Committed there"], [m?.offsets_arriving, "Stopped", "Not arrived yet"],
    [m?.groups_on_source, "On the source", "Follow the source"]];
  return new Map(lists.flatMap(([names, where, offsets]) => (names || []).map((name) => [name, [where, offsets]])));
}

/** @param {LinkStatus} s */
export function drawMovingGroups(s) {
  const rows = [...placesOf(s)].sort(([a], [b]) => a.localeCompare(b)).map(([name, cells]) => [name, ...cells]);
  return make("div", "", rows.length ? table("Consumer groups", ["Group", "Runs", "Offsets on the target"], rows.slice(0, rowsMax)) : make("p", "quiet", "No group is known to wait for the move."),
    rows.length > rowsMax ? make("p", "quiet", "and " + count(rows.length - rowsMax) + " more") : null);
}

/** hasTarget says whether a link of this cluster writes to another one, where groups can have other offsets. */
export const hasTarget = () => state.seen.links.some((/** @type {any} */ l) => l.destination_cluster_id);

/** movingGroups describes the groups of all moves in a few words, by name. */
export async function movingGroups() {
  const links = state.seen.links;
  /** @type {LinkStatus[]} */
  const all = hasTarget() ? await Promise.all(links.filter((l) => l.source_cluster_id).map(statusOf)) : [];
  return new Map(all.filter((s) => s?.view?.target).flatMap((s) => [...placesOf(s)].map(([name, [where, offsets]]) => [name, where + ". Offsets: " + offsets.toLowerCase()])));
}
