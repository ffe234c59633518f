// The page about one topic: partitions, records and configs.
import { allMirrors, ask, lacksOn, send } from "./api.js";
import { configsCard } from "./configs.js";
import { sure } from "./dialog.js";
import { make, patch } from "./dom.js";
import { bytes, count, live } from "./figures.js";
import { attempt, button, card, field, formFor, input, message, Mistake, whyOff } from "./form.js";
import { again, back, figuresEvery, listed, number, pageLink, root } from "./list.js";
import { produceCard } from "./produce.js";
import { recordsCard } from "./records.js";
import { topicState } from "./status.js";
import { deleteTopics } from "./topic_deletion.js";
import { drawGroups, groupLags } from "./topic_groups.js";

/** @typedef {import("./types.js").Partition} Partition */

/** kindOf says what a topic is. @param {{topic_name: string, is_internal: boolean, is_quarantine?: boolean}} t @param {Awaited<ReturnType<typeof allMirrors>>} mirrors */
export function kindOf(t, mirrors) {
  if (t.is_internal) return make("span", "tag", "internal");
  if (t.is_quarantine) return make("span", "", make("span", "tag", "quarantine"), " records that a link has set aside");
  if (!mirrors) return make("span", "quiet", "unknown to your user");
  const m = mirrors.get(t.topic_name);
  return m ? make("span", "", topicState(m), live(m) ? " over link " : " · link ", pageLink("link", m.link_name)) : "regular";
}

/** @param {any} box @param {string} name */
export async function topicPage(box, name) {
  const at = root() + "/topics/" + encodeURIComponent(name), topic = await ask(at + "?include_authorized_operations=true");
  const denied = (/** @type {string} */ operation) => lacksOn(topic.authorized_operations, operation, "this topic");
  const kind = make("div"), groups = make("div"), produce = produceCard(at, denied("WRITE")), change = changeCard(at, name, denied, () => refresh());
  const leader = (/** @type {Partition} */ p) => p.leader ? String(p.leader.related.split("/").pop()) : "none";
  const list = listed({ title: "Partitions", columns: ["Partition", "Leader", "#First offset", "#End offset", "#Size"], items: /** @type {Partition[]} */ ([]), name: (p) => String(p.partition_id),
    row: (p) => [String(p.partition_id), leader(p), number(p.start_offset), number(p.end_offset), p.size_bytes === undefined ? "unknown" : bytes(p.size_bytes)] });
  /** @returns {Promise<void>} */
  const refresh = async () => {
    const [parts, mirrors, lags] = await Promise.all([ask(at + "/partitions"), allMirrors(), groupLags()]);
    const mirror = mirrors?.get(name), isMirror = Boolean(mirror && live(mirror));
    patch(kind, make("p", "quiet", "Kind: ", kindOf(topic, mirrors), isMirror && mirror.source_topic_name !== name ? ", from " + mirror.source_topic_name : null));
    list.update(parts.data);
    patch(groups, drawGroups(lags, new Set([name]), [], new Set(isMirror ? [] : [name])));
    produce.hidden = isMirror || topic.is_internal;
    change.fit(parts.data.length, isMirror);
  };
  const [configs] = await Promise.all([denied("DESCRIBE_CONFIGS") ? null : configsCard("Configs", at, denied("ALTER_CONFIGS")), refresh()]);
  box.replaceChildren(back("topics", "All topics"), card("Topic " + name, kind, list.node), card("Consumer groups", groups), recordsCard(at, denied("READ")), produce,
    configs?.node ?? card("Configs", make("p", "quiet", denied("DESCRIBE_CONFIGS"))), topic.is_internal ? "" : change.node);
  again(box, figuresEvery, () => Promise.all([refresh(), configs?.refresh()]));
}

/** @param {string} at @param {string} name @param {(operation: string) => string} denied @param {() => Promise<void>} changed */
function changeCard(at, name, denied, changed) {
  const said = message(), total = input("number");
  const add = button("Add partitions", () => attempt(said, async () => {
    if (!total.value || !total.validity.valid) throw new Mistake(total, "Enter the new number of partitions, as a whole number from " + total.min + " on.");
    const wanted = Number(total.value);
    if (!await sure("Increase " + name + " to " + count(wanted) + " partitions?", ["New records of a key can go to another partition than its older records. You cannot reduce the number of partitions later."], "Add partitions")) return;
    await send("PATCH", at, { partitions_count: wanted });
    said.say("The topic has " + count(wanted) + " partitions now.", "good");
    await changed();
  }), "", denied("ALTER"));
  const remove = button("Delete the topic", () => attempt(said, async () => {
    if (await deleteTopics([name])) location.hash = "#topics";
  }), "grave", denied("DELETE"));
  const grow = formFor(add, make("div", "with", field("Number of partitions", total), add));
  /** @param {number} partitions @param {boolean} isMirror */
  const fit = (partitions, isMirror) => {
    grow.hidden = isMirror;
    total.min = total.defaultValue = String(partitions + 1); // a number that the person has typed stays
  };
  return { node: card("Change or delete", grow, make("div", "buttons", remove), whyOff(denied("DELETE") || denied("ALTER")), said.node), fit };
}
