// The choice of the source topics that a link mirrors: all, some by their prefixes, or some by hand.
import { send } from "./api.js";
import { make } from "./dom.js";
import { count, several } from "./figures.js";
import { asConfig, excludes, filterOf, filtersIn, matches, splitNames, topicFiltersKey } from "./filters.js";
import { button, checkbox, each, field, input, Mistake, radios, table } from "./form.js";

const schemasTopic = "_schemas"; // no pattern selects it
const shownMax = 200; // rows: a cluster may have 10,000 topics

/** @typedef {{source_topic_name: string, mirror_topic_name: string, partitions_count: number, is_internal: boolean, obstacle?: string}} SourceTopic */
/** @typedef {{configs: Record<string, string>, topics: SourceTopic[], words: string}} Chosen configs of the link, and mirror topics to create */

/** @typedef {import("./filters.js").Filter} Filter */

/** @param {string} include @param {string} exclude prefixes, separated by commas. "*" is all topics */
const prefixFilters = (include, exclude) => [...splitNames(include), ...splitNames(exclude).map((name) => "!" + name)].map((name) => filterOf(name.endsWith("*") ? name : name + "*"));

/** @param {Filter[]} filters */
const automatic = (filters) => ({ "auto.create.mirror.topics.enable": "true", [topicFiltersKey]: asConfig(topicFiltersKey, filters) });

// everyTopic is what a standby selects if it has no filters of its own.
export const everyTopic = ["*", schemasTopic].map(filterOf);

/**
 * addFilters returns configs that add the chosen filters to those of a link, and the exclusions that are new or stay.
 * @param {Record<string, string>} chosen @param {Filter[]} old the link's filters @param {boolean} enabled otherwise its inclusions select nothing, and must not begin to
 */
export function addFilters(chosen, old, enabled) {
  const kept = old.filter((f) => enabled || excludes(f));
  const added = filtersIn(chosen, topicFiltersKey).filter((f) => !kept.some((k) => k.name === f.name && k.patternType === f.patternType && k.filterType === f.filterType));
  return { configs: { ...chosen, ...automatic([...kept, ...added]) }, narrows: enabled ? added.filter(excludes).map((f) => f.name) : [], excluded: kept.filter(excludes).map((f) => f.name) };
}

/** @param {string[]} names */
const listed = (names) => names.slice(0, 20).join(", ") + (names.length > 20 ? " …" : "");

/** @typedef {(t: SourceTopic) => string} Hindrance says why a topic gets no copy although a new filter selects it, or is empty */

/** leftOut names the topics that have a hindrance, by its cause. @param {SourceTopic[]} topics @param {Hindrance} hindrance */
const leftOut = (topics, hindrance) => [...new Set(topics.map(hindrance))].filter(Boolean)
  .map((why) => " No copy of " + listed(topics.filter((t) => hindrance(t) === why).map((t) => t.source_topic_name)) + ": " + why + ".").join("");

/** @param {SourceTopic[]} topics @param {Hindrance} hindrance */
function byPrefix(topics, hindrance) {
  const include = input("text"), exclude = input("text"), preview = make("p", "quiet"), filters = () => prefixFilters(include.value, exclude.value);
  const draw = () => {
    const now = filters(), matching = (/** @type {SourceTopic} */ t) => now.filter((f) => matches(f, t.source_topic_name));
    const selected = topics.filter((t) => matching(t).length > 0 && !matching(t).some(excludes)), names = selected.filter((t) => !hindrance(t)).map((t) => t.source_topic_name);
    const selects = names.length === 0 ? "Selects none of the current topics." : "Selects " + count(names.length) + " of " + count(topics.length) + " current topics: " + listed(names) + ".";
    preview.textContent = selects + leftOut(selected, hindrance);
  };
  for (const one of [include, exclude]) one.addEventListener("input", draw);
  draw();
  /** @returns {Chosen} */
  const read = () => {
    if (splitNames(include.value).length === 0) throw new Mistake(include, "Enter at least one prefix, or * for all topics.");
    for (const node of [include, exclude]) {
      const wrong = splitNames(node.value).find((prefix) => !/^[\w.-]*\*?$/.test(prefix));
      if (wrong) throw new Mistake(node, "No topic can start with " + wrong + ". A prefix has only letters, digits, '.', '_' and '-'.");
    }
    return { configs: automatic(filters()), topics: [], words: preview.textContent + " Also new topics with these prefixes." };
  };
  return { read, node: make("div", "", make("div", "fields", field("Topics that start with", include, "Prefixes, separated by commas. * is all topics."), field("Except those that start with", exclude)), preview) };
}

/** @param {SourceTopic[]} topics @param {Set<string>} mirrored */
function byHand(topics, mirrored) {
  const chosen = new Set(), filter = input("search"), list = make("div", "tall"), total = make("span", "quiet");
  const fitting = () => topics.filter((t) => t.source_topic_name.toLowerCase().includes(filter.value.trim().toLowerCase()));
  const sum = () => total.textContent = count(chosen.size) + " selected. " + count(topics.filter((t) => !t.obstacle).length) + " of " + count(topics.length) + " topics can be mirrored.";
  const draw = () => {
    const fits = fitting(), rows = fits.slice(0, shownMax).map((t) => {
      const pick = checkbox(t.source_topic_name, chosen.has(t));
      pick.box.disabled = Boolean(t.obstacle);
      pick.box.addEventListener("change", () => {
        if (!chosen.delete(t)) chosen.add(t);
        sum();
      });
      return [pick.node, t.obstacle ? make("span", "quiet", mirrored.has(t.source_topic_name) ? "Already mirrored" : t.obstacle) : t.mirror_topic_name, count(t.partitions_count)];
    });
    list.replaceChildren(rows.length ? table("Source topics", ["Source topic", "Name on this cluster", "#Partitions"], rows) : make("p", "quiet", topics.length ? "No topic matches the search." : "The link cannot read any topic of the source cluster."),
      fits.length > shownMax ? make("p", "quiet", "Showing " + shownMax + " of " + count(fits.length) + " topics. Search to see others.") : "");
    sum();
  };
  filter.placeholder = "Search source topics";
  filter.setAttribute("aria-label", filter.placeholder);
  filter.addEventListener("input", draw);
  draw();
  const all = button("Select all that match", () => {
    for (const t of fitting()) if (!t.obstacle) chosen.add(t);
    draw();
  });
  const none = button("Select none", () => {
    chosen.clear();
    draw();
  });
  /** @returns {Chosen} */
  const read = () => ({ configs: {}, topics: [...chosen], words: chosen.size === 0 ? "None yet. You can add topics on the page of the link." : several(chosen.size, "topic") + ": " + listed([...chosen].map((t) => t.source_topic_name)) });
  return { read, node: make("div", "", make("div", "buttons", filter, all, none), list, make("p", "", total)) };
}

/** @param {SourceTopic[]} all @param {string} purpose the name of a start @param {string} first the way that is chosen at first @param {Set<string>} mirrored names of source topics
 * @param {Filter[]} [old] the filters that the link has */
export function topicChoice(all, purpose, first, mirrored, old = []) {
  const isRegistry = (/** @type {SourceTopic} */ t) => purpose === "move" && t.source_topic_name === schemasTopic;
  const registry = all.some(isRegistry) ? checkbox("Also move " + schemasTopic + ", the topic of the schema registry. If it stays, the check asks you to acknowledge that", false) : null;
  const topics = all.filter((t) => !t.is_internal && !isRegistry(t)), standby = purpose === "standby" || purpose === "pair";
  /** @type {Hindrance} */
  const hindrance = ({ source_topic_name: name, obstacle }) => {
    if (mirrored.has(name)) return "";
    if (old.some((f) => excludes(f) && matches(f, name))) return "a filter of the link excludes that";
    if (name === schemasTopic) return "only its exact name selects it";
    return obstacle ? "the name is taken or cannot be used on this cluster" : "";
  };
  // The purpose standby has filters of its own, which include the topic of a schema registry.
  const hindranceOfAll = (/** @type {SourceTopic} */ t) => standby && t.source_topic_name === schemasTopic ? "" : hindrance(t), gaps = leftOut(topics, hindranceOfAll);
  const total = purpose === "move" || gaps || topics.length < 2 ? "topics" : several(topics.length, "topic");
  const every = { node: make("p", "quiet", gaps), read: () => /** @type {Chosen} */ ({ configs: standby ? {} : automatic([filterOf("*")]), topics: [], words: "All " + total + ", and new ones." + gaps }) };
  /** @type {Record<string, typeof every>} */
  const ways = { all: every, prefix: byPrefix(topics, hindrance), hand: byHand(topics, mirrored) }, shown = make("div", "", ways[first].node);
  const way = radios("Which topics", [["all", "All topics", "The source has " + count(topics.length) + ". New ones are mirrored too."], ["prefix", "Topics by prefix", "New ones that match are mirrored too."],
    ...standby || purpose === "move" ? [] : /** @type {[string, string, string][]} */ ([["hand", "Choose topics", "Only the topics that you select."]])], first, (value) => shown.replaceChildren(ways[value].node));
  return { node: make("div", "", way.node, shown, registry?.node), read: () => registry?.box.checked ? withRegistry(ways[way.read()].read()) : ways[way.read()].read() };
}

/** @param {Chosen} chosen @returns {Chosen} */
function withRegistry(chosen) {
  return { ...chosen, configs: addFilters(chosen.configs, [filterOf(schemasTopic)], true).configs, words: chosen.words + " Also " + schemasTopic + "." };
}

/** createMirrors returns an error text for each topic that failed. @param {string} at the path of the link @param {SourceTopic[]} topics @param {(text: string) => void} say */
export async function createMirrors(at, topics, say) {
  /** @type {string[]} */
  const failed = [];
  let done = 0;
  await each(topics, async (t) => {
    await send("POST", at + "/mirrors", { source_topic_name: t.source_topic_name, mirror_topic_name: t.mirror_topic_name }).then(() => done++, (e) => failed.push(t.source_topic_name + ": " + e.message));
    say("Created " + count(done) + " of " + count(topics.length) + " mirror topics …");
  });
  return failed;
}
