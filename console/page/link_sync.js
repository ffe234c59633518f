// The form that changes which topics, groups and ACLs a link copies.
import { readConfigs } from "./api.js";
import { make } from "./dom.js";
import { allACLs, asConfig, filterOf, filtersIn, groupFiltersKey, hasShortForm, shortForm, splitNames, topicFiltersKey } from "./filters.js";
import { checkbox, field, input, Mistake } from "./form.js";

/** @typedef {Record<string, string>} Configs */

/**
 * filterFields has a switch and its filters. read returns the configs that the person has changed.
 * @param {Configs} now @param {string} enableKey @param {string} title @param {string} key @param {string} label
 */
function filterFields(now, enableKey, title, key, label) {
  const wasOn = now[enableKey].toLowerCase() === "true", on = checkbox(title, wasOn), filters = filtersIn(now, key), isSimple = filters.every(hasShortForm);
  const before = isSimple ? filters.map(shortForm).join(", ") : "", names = input("text", before);
  Object.assign(names, { disabled: !isSimple, autocomplete: "off" });
  const hint = isSimple ? "Names, separated by commas. * is all, pay* is a prefix, and !test leaves test out." : "These filters have no short form. Edit the config " + key + ".";
  /** @returns {Configs} */
  const read = () => {
    const list = splitNames(names.value);
    if (on.box.checked && isSimple && list.length === 0 && (!wasOn || before)) throw new Mistake(names, "Enter at least one name, or * for all.");
    return { ...on.box.checked === wasOn ? {} : { [enableKey]: String(on.box.checked) }, ...names.value === before ? {} : { [key]: list.length ? asConfig(key, list.map(filterOf)) : null } };
  };
  return { read, node: make("div", "", make("div", "field", on.node), field(label, names, hint)) };
}

/** @param {Configs} now */
function aclFields(now) {
  const wasOn = now["acl.sync.enable"].toLowerCase() === "true", hasFilters = Boolean(now["acl.filters"]), works = wasOn && hasFilters;
  const on = checkbox(hasFilters && now["acl.filters"] !== allACLs ? "Sync the ACLs that acl.filters selects" : "Sync all ACLs", works);
  const read = () => on.box.checked === works ? {} : { "acl.sync.enable": String(on.box.checked), ...hasFilters ? {} : { "acl.filters": allACLs } };
  return { read, node: make("div", "field", on.node) };
}

/** syncFields creates the form. read returns the configs to change. @param {string} at the path of the link */
export async function syncFields(at) {
  const now = (await readConfigs(at)).values;
  const parts = [filterFields(now, "auto.create.mirror.topics.enable", "Create mirror topics automatically", topicFiltersKey, "Topics to mirror"),
    filterFields(now, "consumer.offset.sync.enable", "Sync the committed offsets of consumer groups", groupFiltersKey, "Groups to sync"), aclFields(now)];
  return { before: now, nodes: [...parts.map((part) => part.node), make("p", "quiet", "If you turn one of these off, its filters are removed too.")], read: () => parts.flatMap((part) => Object.entries(part.read())).map(([name, value]) => ({ name, value })) };
}
