// What the pages say about a move. Its applications never use this cluster, so rows and figures are those of the target.
import { statusOf } from "./api.js";
import { make } from "./dom.js";
import { bytes, count, long, rate, seconds, several } from "./figures.js";
import { table } from "./form.js";
import { number, pageLink } from "./list.js";
import { targetRole } from "./standby.js";
import { state } from "./state.js";

/** @typedef {import("./types.js").LinkStatus} LinkStatus @typedef {import("./types.js").TargetCopy} TargetCopy */

const rowsMax = 50;

/** @param {number} ms */
const timeLeft = (ms) => "about " + long(Math.max(ms, 1000)) + " left";

/** @typedef {import("./types.js").TopicRow} TopicRow @typedef {import("./types.js").GroupRow} GroupRow */

// The broker makes a row for each topic and group of a move or migration. The pages only lay them out, in the order of 'hawser link status'.
/** @type {Record<string, string>} */
const rowMoods = { BLOCKED: "bad", UNKNOWN: "wait", CAN_MOVE: "good", MOVING: "", RETURNING: "", COPYING: "", IN_USE: "", NOT_MIRRORED: "", MOVED: "" };
const groupOrder = ["DIFFERENT", "UNKNOWN", "FOLLOWING", "ARRIVING", "SAME", "OWN"];

/** @param {string} code */
const inWords = (code) => code.replaceAll("_", " ").toLowerCase();

export const rowStates = Object.keys(rowMoods);

/** @param {TopicRow} row */
export const rowWeight = (row) => -rowStates.indexOf(row.state);

/** @param {TopicRow} row */
export const rowState = (row) => make("span", "state", make("span", "badge " + (rowMoods[row.state] || ""), row.state.replaceAll("_", " ")), " ",
  (row.waits_for ? "waits for " : "") + (row.text || ""));

/** missingWords says what the target is known to lack. @param {import("./types.js").Missing} m */
export const missingWords = (m) => m.counted ? "up to " + several(m.offsets, "record") : "at least " + several(m.offsets, "offset");

/** rowFigures has the cells for lag and RPO. @param {{lag: number | null, rpo_ms: number | null, missing?: import("./types.js").Missing}} row */
export const rowFigures = (row) => [row.missing ? missingWords(row.missing) : row.lag === null ? "unknown" : count(row.lag), seconds(row.rpo_ms)];

/** @param {TargetCopy} c @param {string} target its name */
export function targetWords(c, target) {
  if (c.problem) return "problem on " + target;
  if (c.caught_up) return target + " has caught up";
  return "copying to " + target + (c.left_ms ? ", " + timeLeft(c.left_ms) : "");
}

/** drawCopy shows the progress while the target catches up with some topics. @param {import("./types.js").LinkPage} page */
export function drawCopy({ status, mirrors }) {
  const flow = status?.flow?.target, total = flow?.bytes ?? null, copied = flow?.bytes_copied ?? null;
  if (status?.standby && status.view.source.down) return null; // a full bar would say that the standby lacks nothing
  if (!total || copied === null || !mirrors.some((m) => m.target && !m.target.caught_up && !m.target.problem && !m.target_link)) return null;
  const bar = make("progress"), words = [bytes(copied) + " of about " + bytes(total) + " are on " + targetRole(status)];
  Object.assign(bar, { max: total, value: copied });
  bar.setAttribute("aria-label", "Bytes on the target");
  if (flow.bytes_per_second) words.push(rate(flow.bytes_per_second));
  words.push(flow.left_ms ? timeLeft(flow.left_ms) : "time left unknown");
  return make("div", "padded", make("p", "progress", bar, words.join(" · ")));
}

/** hasLagHere says whether this cluster's copy of a group's offsets tells its lag. In a move, that ends when it reads on the target. @param {GroupRow} row */
const hasLagHere = (row) => row.runs_on !== "TARGET" && ["FOLLOWING", "ARRIVING", "SAME"].includes(row.offsets);

/** @param {LinkStatus} s @param {import("./types.js").GroupLags | null} all */
export function drawMovingGroups(s, all) {
  const groups = [...s.migration.group_rows || []].sort((a, b) => groupOrder.indexOf(a.offsets) - groupOrder.indexOf(b.offsets));
  const lags = new Map((all?.data || []).map((g) => [g.consumer_group_id, g.total_lag])), moves = Boolean(s.view?.target);
  const rows = groups.slice(0, rowsMax).map((g) => {
    const topics = g.topics.slice(0, 3), more = g.topic_count - topics.length, open = pageLink("groups", g.group);
    open.dataset.id = "group " + g.group;
    return [lags.has(g.group) ? open : g.group, inWords(g.runs_on), topics.join(", ") + (more ? " and " + count(more) + " more" : ""), g.text,
      lags.has(g.group) && (!moves || hasLagHere(g)) ? number(lags.get(g.group)) : "–"];
  });
  const titles = ["Group", "Runs on", "Reads", moves ? "Offsets on the target" : "Offsets on this cluster", "#Lag on this cluster"];
  return make("div", "", rows.length ? table("Consumer groups", titles, rows) : make("p", "quiet", "No group is known to wait for the move."),
    groups.length > rowsMax ? make("p", "quiet", "and " + count(groups.length - rowsMax) + " more") : null);
}

/** hasTarget says whether a link of this cluster writes to another one, where groups can have other offsets. */
export const hasTarget = () => state.seen.links.some((/** @type {any} */ l) => l.destination_cluster_id);

/** movingGroups describes the groups of all moves in a few words, by name. */
export async function movingGroups() {
  const links = state.seen.links;
  /** @type {LinkStatus[]} */
  const all = hasTarget() ? await Promise.all(links.filter((l) => l.source_cluster_id).map(statusOf)) : [];
  const rows = all.filter((s) => s?.view?.target).flatMap((s) => s.migration?.group_rows || []);
  return new Map(rows.map((g) => [g.group, { place: "Runs on: " + inWords(g.runs_on) + ". Offsets on the target: " + g.text, hasLag: hasLagHere(g) }]));
}
