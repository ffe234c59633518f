// The page about one topic: partitions, records and configs.
import { ask, send } from "./api.js";
import { configsCard } from "./configs.js";
import { sure } from "./dialog.js";
import { make } from "./dom.js";
import { bytes, count } from "./figures.js";
import { button, card, field, input, message } from "./form.js";
import { back, listed, number, root } from "./list.js";
import { produceCard } from "./produce.js";
import { recordsCard } from "./records.js";
import { state } from "./state.js";
import { topicBadge } from "./status.js";

/** @typedef {import("./types.js").Partition} Partition */

/** @param {any} box @param {string} name */
export async function topicPage(box, name) {
  const at = root() + "/topics/" + encodeURIComponent(name);
  const [topic, parts, configs] = await Promise.all([ask(at), ask(at + "/partitions"), configsCard("Configs", at).catch((e) => card("Configs", make("p", "message bad", e.message)))]);
  const mirror = state.seen.mirrors.find((m) => m.mirror_topic_name === name && m.mirror_status !== "STOPPED");
  const kind = make("p", "quiet", topic.is_internal ? "Internal topic" : mirror ? "Mirror topic of " + mirror.source_topic_name + " over link " + mirror.link_name + " " : "Regular topic", mirror ? topicBadge(mirror) : null);
  const leader = (/** @type {Partition} */ p) => p.leader ? String(p.leader.related.split("/").pop()) : "none";
  const list = listed({ title: "Partitions", columns: ["Partition", "Leader", "#First offset", "#End offset", "#Size"], items: /** @type {Partition[]} */ (parts.data), name: (p) => String(p.partition_id),
    row: (p) => [String(p.partition_id), leader(p), number(p.start_offset), number(p.end_offset), p.size_bytes === undefined ? "unknown" : bytes(p.size_bytes)] });
  box.replaceChildren(back("topics", "All topics"), card("Topic " + name, kind, list.node), recordsCard(at), mirror || topic.is_internal ? "" : produceCard(at), configs);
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
