// The filters of a link, and their short form: names that are separated by commas, such as "orders, pay*, !pay-test".

/** @typedef {{name: string, patternType: string, filterType: string}} Filter */

export const topicFiltersKey = "auto.create.mirror.topics.filters", groupFiltersKey = "consumer.offset.group.filters";

export const allACLs = JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: "any", patternType: "any" }, accessFilter: { operation: "any", permissionType: "any" } }] });

/** @param {string} list */
export const splitNames = (list) => list.split(",").map((one) => one.trim()).filter(Boolean);

/** @param {string} text a name. A * at its end makes it a prefix, and a ! at its start an exclusion @returns {Filter} */
export function filterOf(text) {
  const name = text.replace(/^!/, ""), isPrefix = name.endsWith("*") && name !== "*";
  return { name: isPrefix ? name.slice(0, -1) : name, patternType: isPrefix ? "PREFIXED" : "LITERAL", filterType: name === text ? "INCLUDE" : "EXCLUDE" };
}

/** @param {Filter} f */
export const excludes = (f) => String(f.filterType).toUpperCase() === "EXCLUDE";

/** @param {Filter} f */
const isPrefix = (f) => String(f.patternType).toUpperCase() === "PREFIXED";

/** @param {Filter} f */
export const shortForm = (f) => (excludes(f) ? "!" : "") + f.name + (isPrefix(f) ? "*" : "");

/** hasShortForm is false for a regular expression, or for a filter with more fields. @param {Filter} f */
export function hasShortForm(f) {
  const back = filterOf(shortForm(f));
  return Object.keys(f).length === Object.keys(back).length && splitNames(f.name)[0] === f.name && back.name === f.name && back.patternType === String(f.patternType).toUpperCase();
}

/** matches knows no regular expressions. @param {Filter} f @param {string} name */
export const matches = (f, name) => isPrefix(f) ? name.startsWith(f.name) : f.name === "*" || f.name === name;

/** filtersIn reads the value of a config. @param {Record<string, string>} configs @param {string} key @returns {Filter[]} */
export function filtersIn(configs, key) {
  const list = configs[key]?.trim() ? JSON.parse(configs[key])[listName(key)] : [];
  if (!list) throw new Error("The filters of the link cannot be read. Edit " + key + " in its settings.");
  return list;
}

/** @param {string} key */
const listName = (key) => key === groupFiltersKey ? "groupFilters" : "topicFilters";

/** asConfig is the value of a config with these filters. @param {string} key @param {Filter[]} filters */
export const asConfig = (key, filters) => JSON.stringify({ [listName(key)]: filters });
