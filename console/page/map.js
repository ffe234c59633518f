// Draws clusters as boxes, and links as arrows.
import { make } from "./dom.js";
import { rate, seconds, several } from "./figures.js";
import { pageLink } from "./list.js";
import { missingWords } from "./move.js";
import { hasSwitched, isPair, targetSide } from "./standby.js";
import { state } from "./state.js";
import { moods, viewOf } from "./status.js";

/** @typedef {import("./types.js").Link} Link @typedef {import("./types.js").LinkStatus} LinkStatus @typedef {import("./types.js").Side} Side */
/** @typedef {{id: string, name: string, address: string}} Cluster address is empty if it is the name */
/** @typedef {{link: Link, status?: LinkStatus, view: import("./types.js").View, here: Cluster, other: Cluster}} Joined a link with both its clusters */

/** @param {import("./types.js").LinkCluster | undefined} c @param {string} id @returns {Cluster} */
function cluster(c, id) {
  const address = (c?.address || "").split(",")[0];
  return { id: id || address, name: c?.name || address || id || "Unknown cluster", address: c?.name ? address : "" };
}

/** @param {Link} link @param {LinkStatus | undefined} status @returns {Joined} */
export const joined = (link, status) => ({ link, status, view: viewOf(link, status), here: cluster(status?.clusters?.here, state.seen.cluster),
  other: cluster(status?.clusters?.source, link.source_cluster_id || link.destination_cluster_id || link.remote_cluster_id) });

/** @param {Cluster} c @param {string} kind @param {[Side, string][]} sides its role in each link, with the name of that link */
function box(c, kind, sides) {
  /** @type {Map<string, {side: Side, links: string[]}>} */
  const roles = new Map();
  for (const [side, link] of sides) {
    const key = side.role + side.detail;
    roles.set(key, { side, links: [...roles.get(key)?.links || [], link] });
  }
  const role = (/** @type {{side: Side, links: string[]}} */ { side, links }) => make("p", "role-line",
    make("span", "role" + (side.takes_writes ? " live" : side.down ? " down" : side.unguarded ? " unguarded" : ""), side.role), " ",
    make("span", "quiet", [side.detail, roles.size > 1 && (links.length > 1 ? "links " : "link ") + links.join(", ")].filter(Boolean).join(" · ")));
  const classes = sides.some(([side]) => side.takes_writes) ? " live" : sides.every(([side]) => side.down) ? " down" : "";
  return make("div", "cluster" + classes, make("p", "kind", kind), oneLine("name", c.name), c.address ? oneLine("quiet", c.address) : null, ...[...roles.values()].map(role));
}

/** oneLine shortens a name that does not fit, because an address that breaks inside its port reads like another one. @param {string} classes @param {string} text */
const oneLine = (classes, text) => Object.assign(make("p", classes + " one-line", text), { title: text });

/** figures says what flows. @param {Joined} j @returns {{rate: string, lag: string}} */
export function figures({ status: s, view }) {
  if (!view.direction) return { rate: s?.view ? "Nothing is copied" : "", lag: "" };
  if (view.direction === "SOURCE") {
    const left = s?.progress?.lag ?? null;
    return { rate: view.interrupted ? "Interrupted" : s?.progress || view.target ? "Copying back" : "Copying", lag: left === null ? "" : several(left, "offset") + " to copy back" };
  }
  if (s.topics_on_source === 0) return { rate: view.interrupted ? "Interrupted" : s.topics_here > 0 ? "Mirroring the other topics" : "No topics yet", lag: "" };
  const bytes = s.backlog?.bytes_per_second || (s.flow?.bytes_per_second ?? null), lag = s.flow?.lag ?? null;
  return { rate: view.interrupted ? "Interrupted" : bytes === null ? "No traffic seen" : rate(bytes),
    lag: "lag " + (lag === null ? "unknown" : several(lag, "record")) + (s.not_a_standby || view.target ? "" : " · RPO " + seconds(s.rpo_ms ?? null)) };
}

/** @param {import("./types.js").View} view */
export const verdict = (view) => make("span", "badge " + (moods[view.mood] || ""), view.title);

/** @param {Joined} j @param {boolean} named it leads to the page of its link */
function arrow(j, named) {
  const { view, link } = j, now = figures(j), [from, to] = view.direction === "SOURCE" ? [j.here, j.other] : [j.other, j.here];
  const line = make("div", "shaft" + (view.direction ? " to-" + view.direction.toLowerCase() : " idle") + (view.interrupted ? " cut" : ""));
  line.setAttribute("role", "img");
  line.setAttribute("aria-label", view.direction ? "From " + from.name + " to " + to.name : "No direction");
  if (!named) return make("div", "arrow", make("div", "above", make("b", "", now.rate)), line, make("div", "below", now.lag));
  const open = pageLink("link", link.link_name), next = view.next && pageLink("link", link.link_name, "Next: " + view.next.title);
  open.dataset.id = "link " + link.link_name;
  return make("div", "arrow", make("div", "above", open, " ", verdict(view)), line,
    make("div", "below", make("b", "", now.rate), now.lag ? " · " + now.lag : "", next ? make("p", "next", next) : null));
}

/** kindOf says that the Kafkas of a reversed standby have swapped the names that all messages use. @param {Joined} j @param {string} word */
const kindOf = (j, word) => word + (j.status?.clusters?.reversed ? " at present" : " cluster");

/** @param {Joined} j */
const otherKind = (j) => j.link.source_cluster_id ? kindOf(j, "Source") : "Other cluster";

/** targetOf is the cluster that a move leads to. @param {Joined} j */
export const targetOf = (j) => cluster(j.status?.clusters?.target, "");

/** backward draws the first half of a return. @param {Joined} j @param {number} topics */
function backward(j, topics) {
  const cut = Boolean(j.view.target.down), line = make("div", "shaft to-source" + (cut ? " cut" : ""));
  line.setAttribute("role", "img");
  line.setAttribute("aria-label", "From " + targetOf(j).name + " to " + j.here.name);
  return make("div", "arrow", make("div", "above", make("b", "", cut ? "Interrupted" : "Copying back")), line, make("div", "below", several(topics, "topic")));
}

/** onward draws the second half of a move, with the lag from the source to the target. @param {Joined} j */
function onward(j) {
  const to = targetOf(j), flow = j.status.flow?.target, done = isPair(j.status) ? hasSwitched(j.status) : !j.status.migration?.incomplete?.length;
  const cut = !done && Boolean(j.view.target.down);
  const returning = (j.status.migration?.topic_rows || []).filter((row) => row.copy_on === "SOURCE").length;
  if (done && returning) return [backward(j, returning), box(to, "Target cluster", [[targetSide(j.status), j.link.link_name]])];
  const line = make("div", "shaft" + (done ? " idle" : " to-here") + (cut ? " cut" : "")), lag = flow?.lag ?? null;
  line.setAttribute("role", "img");
  line.setAttribute("aria-label", done ? "No direction" : "From " + j.here.name + " to " + to.name);
  const going = [flow?.bytes_per_second && rate(flow.bytes_per_second), flow?.topics_failing && several(flow.topics_failing, "topic") + " stopped",
    returning && several(returning, "topic") + " returning"].filter(Boolean);
  const above = done ? "Nothing is copied" : cut ? "Interrupted" : going.join(" · ") || "Copying";
  const below = done ? [] : ["From end to end:", "lag " + (lag === null ? "unknown" : several(lag, "record")), "RPO " + seconds(flow?.rpo_ms ?? null)];
  if (flow?.missing) below.push("lacks " + missingWords(flow.missing));
  return [make("div", "arrow", make("div", "above", make("b", "", above)), line, make("div", "below", ...below.map((text) => make("div", "", text)))),
    box(to, kindOf(j, "Target"), [[targetSide(j.status), j.link.link_name]])];
}

/** pair draws one link, and its target if it has one. When a standby is reversed, its Kafkas keep their places, and the arrows turn. @param {Joined} j @param {boolean} named */
export function pair(j, named) {
  const parts = [box(j.other, otherKind(j), [[j.view.source, j.link.link_name]]), arrow(j, named),
    box(j.here, "This cluster", [[j.view.here, j.link.link_name]]), ...j.view.target ? onward(j) : []];
  const reversed = Boolean(j.status?.clusters?.reversed);
  return make("div", "map pair" + (j.view.target ? " trio" : "") + (reversed ? " reversed" : ""), ...reversed ? parts.reverse() : parts);
}

/** withoutTargets leaves out the links to targets, because each is a part of its move or standby. @param {Joined[]} all */
export function withoutTargets(all) {
  const targets = new Set(all.filter((j) => j.view.target).map((j) => j.status.clusters?.target_link));
  return all.filter((j) => !targets.has(j.link.link_name));
}

/** map draws a move in a row of its own. @param {Joined[]} all */
export function map(all) {
  const moves = all.filter((j) => j.view.target), others = all.filter((j) => !j.view.target);
  return moves.length === 0 ? joint(others) : make("div", "pairs", ...moves.map((j) => pair(j, true)), others.length ? joint(others) : null);
}

/** joint draws each cluster once. A phone has no room for that, and gets one link below the other. @param {Joined[]} all */
function joint(all) {
  if (all.length <= 1 || matchMedia("(max-width: 44rem)").matches) return make("div", "pairs", ...all.map((j) => pair(j, true)));
  const node = make("div", "map");
  /** @param {any} part @param {number} column @param {number} first @param {number} rows */
  const put = (part, column, first, rows) => {
    part.style.gridArea = first + " / " + column + " / span " + rows;
    node.append(part);
  };
  let row = 1;
  for (const id of new Set(all.map((j) => j.other.id))) {
    const links = all.filter((j) => j.other.id === id), named = links.find((j) => j.other.address) || links[0];
    put(box(named.other, otherKind(named), links.map((j) => [j.view.source, j.link.link_name])), 1, row, links.length);
    for (const j of links) put(arrow(j, true), 2, row++, 1);
  }
  put(box((all.find((j) => j.status?.clusters?.here) || all[0]).here, "This cluster", all.map((j) => [j.view.here, j.link.link_name])), 3, 1, all.length);
  return node;
}
