// The list of source topics to choose from, and the mirror topics that are created from it.
import { ask, send } from "./api.js";
import { make } from "./dom.js";
import { count } from "./figures.js";
import { button, checkbox, each, field, input, message, table } from "./form.js";
import { state } from "./state.js";

const shownMax = 200; // rows: a cluster may have 10,000 topics

/** @typedef {{source_topic_name: string, mirror_topic_name: string, partitions_count: number, is_internal: boolean, obstacle?: string}} SourceTopic */

/**
 * selects reports whether prefixes to include and exclude select a topic. "*" is all topics.
 * @param {string} name @param {string} include @param {string} exclude prefixes, separated by commas
 */
export function selects(name, include, exclude) {
  const some = (/** @type {string} */ list) => list.split(",").map((one) => one.trim()).filter(Boolean).some((one) => one === "*" || name.startsWith(one));
  return some(include) && !some(exclude);
}

/** @param {string} include @param {string} exclude */
export function topicFilters(include, exclude) {
  const filters = (/** @type {string} */ list, /** @type {string} */ filterType) => list.split(",").map((one) => one.trim()).filter(Boolean)
    .map((name) => ({ name, patternType: name === "*" ? "LITERAL" : "PREFIXED", filterType }));
  return JSON.stringify({ topicFilters: [...filters(include, "INCLUDE"), ...filters(exclude, "EXCLUDE")] });
}

/**
 * sourceTopics shows the topics of a link's source cluster.
 * @param {any} box @param {string} link
 */
export async function sourceTopics(box, link) {
  box.replaceChildren(make("p", "quiet", "Loading the topics of the source cluster …"));
  /** @type {SourceTopic[]} */
  let topics;
  try {
    topics = (await ask(state.seen.root + "/" + encodeURIComponent(link) + "/source-topics")).data.filter((/** @type {SourceTopic} */ t) => !t.is_internal);
  } catch (e) {
    box.replaceChildren(make("p", "message bad", e.message), button("Try again", () => sourceTopics(box, link)));
    return;
  }
  box.replaceChildren(chooser(box, link, topics), automatic(link, topics));
}

/** @param {any} box @param {string} link @param {SourceTopic[]} topics */
function chooser(box, link, topics) {
  const chosen = new Set(), filter = input("search"), list = make("div"), said = message();
  const mirrored = new Set(state.seen.mirrors.filter((m) => m.link_name === link && m.mirror_status !== "STOPPED").map((m) => m.source_topic_name));
  const free = topics.filter((t) => !t.obstacle);
  const fitting = () => topics.filter((t) => t.source_topic_name.toLowerCase().includes(filter.value.trim().toLowerCase()));
  const create = button("", () => createAll(), "main");
  const label = () => {
    create.textContent = chosen.size === 0 ? "Create mirror topics" : "Create " + count(chosen.size) + (chosen.size === 1 ? " mirror topic" : " mirror topics");
  };
  const draw = () => {
    const fits = fitting();
    const rows = fits.slice(0, shownMax).map((t) => {
      const pick = checkbox(t.source_topic_name, chosen.has(t.source_topic_name));
      pick.box.disabled = Boolean(t.obstacle);
      pick.box.addEventListener("change", () => {
        if (pick.box.checked) chosen.add(t.source_topic_name);
        else chosen.delete(t.source_topic_name);
        label();
      });
      return [pick.node, t.obstacle ? make("span", "quiet", mirrored.has(t.source_topic_name) ? "Already mirrored" : t.obstacle) : t.mirror_topic_name, count(t.partitions_count)];
    });
    list.replaceChildren(rows.length ? table("Source topics", ["Source topic", "Mirror topic", "#Partitions"], rows) : make("p", "quiet", topics.length ? "No topic matches the filter." : "The link cannot read any topic of the source cluster."),
      fits.length > shownMax ? make("p", "quiet", "Showing " + shownMax + " of " + count(fits.length) + " topics. Filter by name to see others.") : "");
    label();
  };
  const createAll = async () => {
    if (chosen.size === 0) {
      said.say("Select at least one source topic.", "bad");
      return;
    }
    /** @type {string[]} */
    const failed = [], names = [...chosen];
    let done = 0;
    await each(names, async (name) => {
      try {
        await send("POST", state.seen.root + "/" + encodeURIComponent(link) + "/mirrors", { source_topic_name: name, mirror_topic_name: topics.find((t) => t.source_topic_name === name).mirror_topic_name });
        done++;
      } catch (e) {
        failed.push(name + ": " + e.message);
      }
      said.say("Created " + count(done) + " of " + count(names.length) + " mirror topics.");
    });
    await sourceTopics(box, link);
    const result = make("p", "message " + (failed.length ? "bad" : "good"), "Created " + count(done) + " of " + count(names.length) + " mirror topics. " + failed.join(" "), " ");
    const show = make("a", "", "Show links and mirror topics");
    show.href = "#";
    result.append(show);
    result.setAttribute("role", "status");
    box.prepend(result);
    show.focus();
  };
  filter.addEventListener("input", draw);
  draw();
  const all = button("Select all that match", () => {
    for (const t of fitting()) if (!t.obstacle) chosen.add(t.source_topic_name);
    draw();
  });
  const none = button("Select none", () => {
    chosen.clear();
    draw();
  });
  return make("div", "", field("Filter by name", filter), make("div", "buttons", all, none, make("span", "quiet", count(free.length) + " of " + count(topics.length) + " topics can be mirrored")), list, make("div", "buttons", create), said.node);
}

// automatic turns on the automatic creation of mirror topics, after a preview of what the prefixes select.
/** @param {string} link @param {SourceTopic[]} topics */
function automatic(link, topics) {
  const include = input("text", "*"), exclude = input("text"), preview = make("p", "quiet"), said = message();
  const draw = () => {
    const names = topics.filter((t) => selects(t.source_topic_name, include.value, exclude.value)).map((t) => t.source_topic_name);
    preview.textContent = names.length === 0 ? "Selects none of the current topics." : "Selects " + count(names.length) + " of " + count(topics.length) + " current topics: " + names.slice(0, 20).join(", ") + (names.length > 20 ? " …" : "");
  };
  include.addEventListener("input", draw);
  exclude.addEventListener("input", draw);
  draw();
  const turnOn = button("Mirror these topics automatically", async () => {
    try {
      const data = [{ name: "auto.create.mirror.topics.enable", value: "true" }, { name: "auto.create.mirror.topics.filters", value: topicFilters(include.value, exclude.value) }];
      await send("PUT", state.seen.root + "/" + encodeURIComponent(link) + "/configs:alter", { data });
      said.say("The link now creates these mirror topics. It finds new source topics within 5 minutes.", "good");
    } catch (e) {
      said.say(e.message, "bad");
    }
  });
  return make("details", "", make("summary", "", "Mirror current and new topics automatically"),
    make("div", "fields", field("Topics that start with", include, "Prefixes, separated by commas. * is all topics."), field("Except those that start with", exclude)), preview, make("div", "buttons", turnOn), said.node);
}
