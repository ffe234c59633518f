// The page about one topic: partitions, records and configs.
import { ask, send } from "./api.js";
import { configsCard } from "./configs.js";
import { sure } from "./dialog.js";
import { make } from "./dom.js";
import { bytes, count } from "./figures.js";
import { button, card, field, input, message } from "./form.js";
import { back, listed, number, pageLink, root } from "./list.js";
import { produceCard } from "./produce.js";
import { recordsCard } from "./records.js";
import { state } from "./state.js";
import { topicState } from "./status.js";
import { drawGroups, groupLags } from "./topic_groups.js";

/** @typedef {import("./types.js").Partition} Partition */

/** kindOf says what a topic is. @param {{is_internal: boolean, is_quarantine?: boolean}} t @param {import("./types.js").Mirror | undefined} m */
export function kindOf(t, m) {
  if (t.is_internal) return make("span", "tag", "internal");
  if (t.is_quarantine) return make("span", "", make("span", "tag", "quarantine"), " records that a link has set aside");
  return m ? make("span", "", topicState(m), m.mirror_status === "STOPPED" ? " · link " : " over link ", pageLink("link", m.link_name)) : "regular";
}

/** @param {any} box @param {string} name */
export async function topicPage(box, name) {
  const at = root() + "/topics/" + encodeURIComponent(name), lags = groupLags();
  const [topic, parts, configs, mirrors] = await Promise.all([ask(at), ask(at + "/partitions"), configsCard("Configs", at).catch((e) => card("Configs", make("p", "message bad", e.message))),
    ask(state.seen.root + "/-/mirrors")]);
  /** @type {import("./types.js").Mirror | undefined} */
  const mirrored = mirrors.data.find((/** @type {any} */ m) => m.mirror_topic_name === name), mirror = mirrored?.mirror_status === "STOPPED" ? undefined : mirrored;
  const kind = make("p", "quiet", "Kind: ", kindOf(topic, mirrored), mirror && mirror.source_topic_name !== name ? ", from " + mirror.source_topic_name : null);
  const groups = card("Consumer groups", drawGroups(await lags, new Set([name]), [], new Set(mirror ? [] : [name])));
  const leader = (/** @type {Partition} */ p) => p.leader ? String(p.leader.related.split("/").pop()) : "none";
  const list = listed({ title: "Partitions", columns: ["Partition", "Leader", "#First offset", "#End offset", "#Size"], items: /** @type {Partition[]} */ (parts.data), name: (p) => String(p.partition_id),
    row: (p) => [String(p.partition_id), leader(p), number(p.start_offset), number(p.end_offset), p.size_bytes === undefined ? "unknown" : bytes(p.size_bytes)] });
  box.replaceChildren(back("topics", "All topics"), card("Topic " + name, kind, list.node), groups, recordsCard(at), mirror || topic.is_internal ? "" : produceCard(at), configs);
  if (!topic.is_internal) box.append(changeCard(at, name, topic.partitions_count, mirror, () => topicPage(box, name)));
}

/** @param {string} at @param {string} name @param {number} partitions @param {import("./types.js").Mirror | undefined} mirror @param {() => any} changed */
function changeCard(at, name, partitions, mirror, changed) {
  const said = message(), total = input("number", String(partitions + 1));
  total.min = String(partitions + 1);
  const add = button("Add partitions", async () => {
    if (!await sure("Increase " + name + " to " + count(Number(total.value)) + " partitions?", ["New records of a key can go to another partition than its older records. You cannot reduce the number of partitions later."], "Add partitions")) return;
    try {
      await send("PATCH", at, { partitions_count: Number(total.value) });
      await changed();
    } catch (e) {
      said.say(e.message, "bad");
    }
  });
  const remove = button("Delete the topic", async () => {
    try {
      const now = /** @type {Partition[]} */ ((await ask(at + "/partitions")).data), size = now.some((p) => p.size_bytes === undefined) ? "" : " (" + bytes(now.reduce((n, p) => n + (p.size_bytes || 0), 0)) + ")";
      const lines = ["All its records are deleted" + size + ". This cannot be undone."];
      if (mirror) lines.push("It is a mirror topic of link " + mirror.link_name + ". Mirroring ends. The topic on the source cluster stays.");
      if (!await sure("Delete topic " + name + "?", lines, "Delete")) return;
      await send("DELETE", at, undefined);
      location.hash = "#topics";
    } catch (e) {
      said.say(e.message, "bad");
    }
  }, "grave");
  return card("Change or delete", mirror ? null : make("div", "with", field("Number of partitions", total), add), make("div", "buttons", remove), said.node);
}
