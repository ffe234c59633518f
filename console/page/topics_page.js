// The list of topics, and the form for a new topic.
import { allMirrors, ask, send } from "./api.js";
import { make } from "./dom.js";
import { bytes, count } from "./figures.js";
import { attempt, button, card, checkbox, field, formFor, input, message, Mistake, select, whyOff } from "./form.js";
import { again, figuresEvery, listed, pageLink, root } from "./list.js";
import { state } from "./state.js";
import { kindOf, topicPage } from "./topic_page.js";

/** @param {any} box @param {string} name */
export async function topicsPage(box, name) {
  if (name) return topicPage(box, name);
  /** @type {any[]} */
  let topics = [];
  /** @type {Awaited<ReturnType<typeof allMirrors>>} */
  let mirrors = null;
  /** @type {Map<string, string>} */
  const sizes = new Map(), measured = new Set(); // the topics that were shown, and those of them since the last refresh
  const load = async (/** @type {any[]} */ shown) => {
    const names = shown.map((t) => t.topic_name).filter((one) => !measured.has(one));
    if (names.length === 0) return;
    const sized = await ask(root() + "/topics?size_of=" + encodeURIComponent(names.join(","))).then((list) => list.data, () => /** @type {any[]} */ ([]));
    for (const one of names) {
      sizes.set(one, "unknown");
      measured.add(one);
    }
    for (const t of sized) if (t.size_bytes !== undefined) sizes.set(t.topic_name, bytes(t.size_bytes));
  };
  const list = listed({ title: "Topics", columns: ["Topic", "Kind", "#Partitions", "#Replication factor", "#Size"], items: topics, load, name: (t) => t.topic_name, empty: "No topics yet.",
    row: (t) => [pageLink("topics", t.topic_name), kindOf(t, mirrors), count(t.partitions_count), count(t.replication_factor), sizes.get(t.topic_name) || "…"] });
  const special = checkbox("");
  const draw = () => {
    const usual = topics.filter((t) => !t.is_internal && !t.is_quarantine);
    special.node.hidden = usual.length === topics.length;
    special.node.lastChild.data = " Show internal and quarantine topics (" + count(topics.length - usual.length) + ")";
    list.update(special.box.checked ? topics : usual);
  };
  const refresh = async () => {
    [{ data: topics }, mirrors] = await Promise.all([ask(root() + "/topics"), allMirrors()]);
    measured.clear();
    draw();
  };
  special.box.addEventListener("change", draw);
  await refresh();
  box.replaceChildren(card("Topics", special.node, list.node), createCard());
  again(box, figuresEvery, refresh);
}

const day = 86400000; // ms

function createCard() {
  const name = input("text"), partitions = input("number"), said = message();
  const policy = select([["", "Default"], ["delete", "Delete old records"], ["compact", "Keep the latest record of each key"], ["compact,delete", "Both"]]), days = input("number");
  name.autocomplete = "off";
  partitions.min = "1";
  days.min = "0.001";
  days.step = "any";
  const denied = state.seen.createsTopics ? "" : "Your user is not allowed to CREATE topics. Ask for an ALLOW ACL for this operation.";
  const create = button("Create topic", () => attempt(said, async () => {
    if (!name.value.trim()) throw new Mistake(name, "Enter a name for the topic.");
    if (!partitions.validity.valid) throw new Mistake(partitions, "Enter the partitions as a whole number above 0.");
    if (!days.validity.valid) throw new Mistake(days, "Enter the days as a number above 0.");
    const configs = [];
    if (policy.value) configs.push({ name: "cleanup.policy", value: policy.value });
    if (days.value) configs.push({ name: "retention.ms", value: String(Math.round(Number(days.value) * day)) });
    await send("POST", root() + "/topics", { topic_name: name.value.trim(), partitions_count: partitions.value ? Number(partitions.value) : undefined, configs });
    location.hash = "#topics/" + encodeURIComponent(name.value.trim());
  }), "main", denied);
  return card("Create a topic", formFor(create, make("div", "fields", field("Topic name", name), field("Partitions", partitions, "Empty means the default of the cluster.")),
    make("div", "fields", field("Cleanup policy", policy), field("Days to keep records", days, "Empty means the default of the cluster.")), make("div", "buttons", create)), whyOff(denied), said.node);
}
