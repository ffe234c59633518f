// The list of topics, and the form for a new topic.
import { ask, send } from "./api.js";
import { make } from "./dom.js";
import { bytes, count } from "./figures.js";
import { button, card, each, field, input, message, select } from "./form.js";
import { listCard, pageLink, root } from "./list.js";
import { state } from "./state.js";
import { topicPage } from "./topic_page.js";

/** @param {any} box @param {string} name */
export async function topicsPage(box, name) {
  if (name) return topicPage(box, name);
  const topics = (await ask(root() + "/topics")).data, mirrors = new Map(state.seen.mirrors.map((m) => [m.mirror_topic_name, m]));
  /** @type {Map<string, string>} */
  const sizes = new Map(); // of the topics that were shown
  const load = (/** @type {any[]} */ shown) => each(shown.map((t) => t.topic_name).filter((one) => !sizes.has(one)), async (one) => void sizes.set(one, await sizeOf(one)));
  box.replaceChildren(listCard({ title: "Topics", columns: ["Topic", "Kind", "#Partitions", "#Replication factor", "#Size"], items: topics, load, name: (t) => t.topic_name, row: (t) => {
    const m = mirrors.get(t.topic_name);
    return [pageLink("topics", t.topic_name), t.is_internal ? "internal" : m && m.mirror_status !== "STOPPED" ? "mirror topic of " + m.link_name : "regular", count(t.partitions_count), count(t.replication_factor), sizes.get(t.topic_name) || "…"];
  }, empty: "No topics yet." }), createCard());
}

/** @param {string} topic */
async function sizeOf(topic) {
  /** @type {import("./types.js").Partition[] | undefined} */
  const parts = (await ask(root() + "/topics/" + encodeURIComponent(topic) + "/partitions").catch(() => ({}))).data;
  return !parts || parts.some((p) => p.size_bytes === undefined) ? "unknown" : bytes(parts.reduce((n, p) => n + p.size_bytes, 0));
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
