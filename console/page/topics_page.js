// The list of topics, and the form for a new topic.
import { ask, send } from "./api.js";
import { make } from "./dom.js";
import { bytes, count } from "./figures.js";
import { button, card, checkbox, field, input, message, select } from "./form.js";
import { listed, pageLink, root } from "./list.js";
import { state } from "./state.js";
import { kindOf, topicPage } from "./topic_page.js";

/** @param {any} box @param {string} name */
export async function topicsPage(box, name) {
  if (name) return topicPage(box, name);
  /** @type {[any[], import("./types.js").Mirror[]]} */
  const [topics, mirrored] = await Promise.all([ask(root() + "/topics").then((list) => list.data), ask(state.seen.root + "/-/mirrors").then((list) => list.data)]);
  const mirrors = new Map(mirrored.map((m) => [m.mirror_topic_name, m])), usual = topics.filter((t) => !t.is_internal && !t.is_quarantine);
  /** @type {Map<string, string>} */
  const sizes = new Map(); // of the topics that were shown
  const load = async (/** @type {any[]} */ shown) => {
    const names = shown.map((t) => t.topic_name).filter((one) => !sizes.has(one));
    if (names.length === 0) return;
    const sized = await ask(root() + "/topics?size_of=" + encodeURIComponent(names.join(","))).then((list) => list.data, () => /** @type {any[]} */ ([]));
    for (const one of names) sizes.set(one, "unknown");
    for (const t of sized) if (t.size_bytes !== undefined) sizes.set(t.topic_name, bytes(t.size_bytes));
  };
  const list = listed({ title: "Topics", columns: ["Topic", "Kind", "#Partitions", "#Replication factor", "#Size"], items: usual, load, name: (t) => t.topic_name, empty: "No topics yet.",
    row: (t) => [pageLink("topics", t.topic_name), kindOf(t, mirrors.get(t.topic_name)), count(t.partitions_count), count(t.replication_factor), sizes.get(t.topic_name) || "…"] });
  const hidden = checkbox("Show internal and quarantine topics (" + count(topics.length - usual.length) + ")");
  hidden.box.addEventListener("change", () => list.update(hidden.box.checked ? topics : usual));
  box.replaceChildren(card("Topics", usual.length < topics.length ? hidden.node : null, list.node), createCard());
}

const day = 86400000; // ms

function createCard() {
  const name = input("text"), partitions = input("number"), said = message();
  const policy = select([["", "Default"], ["delete", "Delete old records"], ["compact", "Keep the latest record of each key"], ["compact,delete", "Both"]]), days = input("number");
  name.autocomplete = "off";
  partitions.min = "1";
  days.min = "0.001";
  days.step = "any";
  const create = button("Create topic", async () => {
    const wrong = !name.value.trim() ? [name, "Enter a name for the topic."]
      : !partitions.validity.valid ? [partitions, "Enter the partitions as a whole number above 0."]
      : !days.validity.valid ? [days, "Enter the days as a number above 0."] : null;
    if (wrong) {
      wrong[0].focus();
      said.say(wrong[1], "bad");
      return;
    }
    const configs = [];
    if (policy.value) configs.push({ name: "cleanup.policy", value: policy.value });
    if (days.value) configs.push({ name: "retention.ms", value: String(Math.round(Number(days.value) * day)) });
    try {
      await send("POST", root() + "/topics", { topic_name: name.value.trim(), partitions_count: partitions.value ? Number(partitions.value) : undefined, configs });
      location.hash = "#topics/" + encodeURIComponent(name.value.trim());
    } catch (e) {
      said.say(e.message, "bad");
    }
  }, "main");
  return card("Create a topic", make("div", "fields", field("Topic name", name), field("Partitions", partitions, "Empty means the default of the cluster.")),
    make("div", "fields", field("Cleanup policy", policy), field("Days to keep records", days, "Empty means the default of the cluster.")), make("div", "buttons", create), said.node);
}
