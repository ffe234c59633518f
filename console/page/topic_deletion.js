// The deletion of topics, from the page of a topic or of a link.
import { allMirrors, alterLink, ask, exchange, lacks, linkPath, readConfigs } from "./api.js";
import { some } from "./commands.js";
import { changedMeanwhile, sure } from "./dialog.js";
import { bytes, live, several } from "./figures.js";
import { asConfig, filterOf, filtersIn, topicFiltersKey } from "./filters.js";
import { checkbox, each } from "./form.js";
import { root } from "./list.js";

/** @typedef {import("./types.js").Mirror} Mirror */

/** @param {string} name */
const pathOf = (name) => root() + "/topics/" + encodeURIComponent(name);

/** sizeWords is empty if the size is unknown. @param {string} name */
async function sizeWords(name) {
  const size = (await ask(root() + "/topics?size_of=" + encodeURIComponent(name))).data[0]?.size_bytes;
  return size === undefined ? "" : " (" + bytes(size) + ")";
}

/** @param {Mirror[]} mirrors of one link */
async function exclude(mirrors) {
  const at = linkPath(mirrors[0].link_name), { values, unchanged } = await readConfigs(at);
  const filters = [...filtersIn(values, topicFiltersKey), ...mirrors.map((m) => filterOf("!" + m.source_topic_name))];
  await alterLink(at, [{ name: topicFiltersKey, value: asConfig(topicFiltersKey, filters) }], unchanged);
}

/** @param {Mirror[]} mirrors @param {(names: string, link: string) => string} sentence */
const about = (mirrors, sentence) => mirrors.length ? [sentence(some(mirrors.map((m) => m.mirror_topic_name)).join(", "), mirrors[0].link_name)] : [];

/** @typedef {Map<string, Record<string, string>>} Versions the headers with which a command reaches each topic only if it is unchanged */

/** @param {string[]} names @returns {Promise<Versions>} */
async function versionsOf(names) {
  const versions = new Map();
  await each(names, async (name) => void versions.set(name, (await exchange("GET", pathOf(name))).unchanged));
  return versions;
}

/** sendDeletions returns the topics that have changed, and therefore still exist. @param {string[]} names @param {Versions} versions */
async function sendDeletions(names, versions) {
  const changed = /** @type {string[]} */ ([]), failed = /** @type {string[]} */ ([]);
  await each(names, async (name) => {
    await exchange("DELETE", pathOf(name), undefined, versions.get(name)).catch((e) => e.unconfirmed ? changed.push(name) : failed.push(name + ": " + e.message));
  });
  if (failed.length) throw new Error(some(failed).join("\n"));
  return changed;
}

/** deleteTopics asks first, and reports whether it has deleted them all.
 * @param {string[]} names one topic, or mirror topics of one link @param {Node[]} [news] why it asks again @returns {Promise<boolean>} */
export async function deleteTopics(names, news = []) {
  const versions = await versionsOf(names); // before the facts of the dialog, so that those are not older than the versions
  const [all, size] = await Promise.all([allMirrors(), names.length === 1 ? sizeWords(names[0]) : ""]);
  const mirrors = names.map((name) => all?.get(name)).filter(Boolean), returning = mirrors.filter((m) => m.selected_by_filters);
  const excluded = checkbox("Exclude from the filters of the link"), offers = returning.length > 0 && !lacks("ALTER");
  const lines = [...news, "All " + (names.length === 1 ? "its" : "their") + " records are deleted" + size + ". This cannot be undone.",
    ...about(mirrors.filter(live), (list, link) => "Link " + link + " mirrors " + list + ". The topics on the source cluster stay."),
    ...about(mirrors.filter((m) => !live(m)), (list) => "Mirroring has stopped for " + list + ", so this cluster can have the only copy of newer records."),
    ...about(returning, (list, link) => "The filters of link " + link + " select " + list + ". Unless they exclude a topic, the link creates it again within minutes, and copies all its records.")];
  if (!await sure("Delete " + (names.length === 1 ? "topic " + names[0] : several(names.length, "topic")) + "?", offers ? [...lines, excluded.node] : lines, "Delete")) return false;
  if (excluded.box.checked) await exclude(returning); // first, or the link could be faster
  const changed = await sendDeletions(names, versions);
  return changed.length === 0 || deleteTopics(changed, [changedMeanwhile(some(changed).join(", "))]);
}
