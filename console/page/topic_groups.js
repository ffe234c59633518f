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

/**
 * drawGroups lists the groups that have offsets on some topics.
 * @param {GroupLags} all @param {Set<string>} topics @param {string[]} onSource groups that have members there @param {Set<string>} own topics that follow no source
 */
export function drawGroups(all, topics, onSource, own) {
  const groups = all.data.map((g) => ({ name: g.consumer_group_id, lags: (g.topics || []).filter((t) => topics.has(t.topic_name)) })).filter((g) => g.lags.length > 0);
  const rows = groups.slice(0, rowsMax).map(({ name, lags }) => {
    const link = lags.find((t) => t.synced_by_link)?.synced_by_link, open = pageLink("groups", name);
    open.dataset.id = "group " + name;
    const where = [lags.some((t) => t.has_members) && "Reads on this cluster", onSource.includes(name) && "Reads on the source"].filter(Boolean).join(", ") || "No members on this cluster";
    return [open, lags.slice(0, 3).map((t) => t.topic_name).join(", ") + (lags.length > 3 ? " and " + count(lags.length - 3) + " more" : ""), where,
      link ? "Synced by link " + link : lags.every((t) => t.has_members || own.has(t.topic_name)) ? "Committed on this cluster" : "Not being synced",
      number(lags.some((t) => t.lag < 0) ? null : lags.reduce((n, t) => n + t.lag, 0))];
  });
  return make("div", "", all.metadata.missing ? make("p", "message bad", "Groups can be missing. " + all.metadata.missing) : null,
    rows.length ? table("Consumer groups", ["Group", "Topics", "Members", "Offsets", "#Lag"], rows) : make("p", "quiet", "No group has committed offsets on this cluster."),
    groups.length > rowsMax ? make("p", "quiet", "and " + count(groups.length - rowsMax) + " more: ", pageLink("groups", "", "all groups")) : null);
}
