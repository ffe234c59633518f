// The consumer groups of some topics.
import { ask } from "./api.js";
import { make } from "./dom.js";
import { count } from "./figures.js";
import { table } from "./form.js";
import { number, pageLink, root } from "./list.js";

/** @typedef {import("./types.js").GroupLags} GroupLags */

const rowsMax = 50;

/** groupLags reads all groups with one request. @returns {Promise<GroupLags>} */
export const groupLags = () => ask(root() + "/consumer-groups/-/lag-summary?include_topics=true").catch((e) => ({ metadata: { missing: e.message }, data: /** @type {any[]} */ ([]) }));

/** @param {string[]} names */
const firstOf = (names) => names.slice(0, 3).join(", ") + (names.length > 3 ? " and " + count(names.length - 3) + " more" : "");

/** @param {{lag: number}[]} lags */
const sumOf = (lags) => number(lags.some((t) => t.lag < 0) ? null : lags.reduce((n, t) => n + t.lag, 0));

/** groupsOf has the groups with offsets on some topics. @param {GroupLags} all @param {Set<string>} topics */
function groupsOf(all, topics) {
  return all.data.map((g) => ({ name: g.consumer_group_id, lags: (g.topics || []).filter((t) => topics.has(t.topic_name)) })).filter((g) => g.lags.length > 0);
}

/** @param {string} name */
function groupLink(name) {
  const open = pageLink("groups", name);
  open.dataset.id = "group " + name;
  return open;
}

/** @param {GroupLags} all @param {number} groups @param {string[]} columns @param {any[][]} rows @param {string} none */
const drawRows = (all, groups, columns, rows, none) => make("div", "", all.metadata.missing ? make("p", "message bad", "Groups can be missing. " + all.metadata.missing) : null,
  rows.length ? table("Consumer groups", columns, rows) : make("p", "quiet", none),
  groups > rowsMax ? make("p", "quiet", "and " + count(groups - rowsMax) + " more: ", pageLink("groups", "", "all groups")) : null);

/** drawGroupsOfPair lists the groups of a live Kafka, of which this cluster has only the offsets. @param {GroupLags} all @param {Set<string>} topics @param {string} source its name */
export function drawGroupsOfPair(all, topics, source) {
  const groups = groupsOf(all, topics), rows = groups.slice(0, rowsMax).map(({ name, lags }) => {
    const follows = lags.some((t) => t.synced_by_link);
    return [groupLink(name), firstOf(lags.map((t) => t.topic_name)), follows ? "Synced from " + source : "Not being synced", follows ? sumOf(lags) : "–"];
  });
  return drawRows(all, groups.length, ["Group", "Topics", "Offsets", "#Lag"], rows, "No group offsets are being synced.");
}

/**
 * drawGroups lists the groups that have offsets on some topics.
 * @param {GroupLags} all @param {Set<string>} topics @param {string[]} onSource groups that have members there @param {Set<string>} own topics that follow no source
 */
export function drawGroups(all, topics, onSource, own) {
  const groups = groupsOf(all, topics), rows = groups.slice(0, rowsMax).map(({ name, lags }) => {
    const link = lags.find((t) => t.synced_by_link)?.synced_by_link;
    const where = [lags.some((t) => t.has_members) && "Reads on this cluster", onSource.includes(name) && "Reads on the source"].filter(Boolean).join(", ") || "No members on this cluster";
    return [groupLink(name), firstOf(lags.map((t) => t.topic_name)), where,
      link ? "Synced by link " + link : lags.every((t) => t.has_members || own.has(t.topic_name)) ? "Committed on this cluster" : "Not being synced", sumOf(lags)];
  });
  return drawRows(all, groups.length, ["Group", "Topics", "Members", "Offsets", "#Lag"], rows, "No group has committed offsets on this cluster.");
}
