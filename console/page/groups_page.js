// The list of consumer groups, and the page about one group.
import { ask, exchange, lacksOn, linkPath } from "./api.js";
import { changedMeanwhile, sure } from "./dialog.js";
import { make, patch } from "./dom.js";
import { count, several } from "./figures.js";
import { attempt, button, card, message, whyOff } from "./form.js";
import { resetForm } from "./group_reset.js";
import { again, back, figuresEvery, listed, number, pageLink, root, words } from "./list.js";
import { hasTarget, movingGroups } from "./move.js";
import { badge } from "./status.js";
import { nextStep } from "./steps.js";
import { groupLags } from "./topic_groups.js";

/** @typedef {import("./types.js").GroupLag} GroupLag */

/** @param {any} box @param {string} name */
export async function groupsPage(box, name) {
  if (name) return groupPage(box, name);
  const list = listed({ title: "Consumer groups", columns: ["Group", "Type", "State", hasTarget() ? "#Lag on this cluster" : "#Lag"], items: /** @type {string[][]} */ ([]), name: ([id]) => id,
    row: ([id, ...cells]) => [pageLink("groups", id), ...cells], empty: "No consumer groups yet. A group appears here when its first consumer joins or commits an offset." });
  const refresh = async () => {
    const [{ data: groups }, all, moving] = await Promise.all([ask(root() + "/consumer-groups?all_types=true"), groupLags(), movingGroups()]);
    const lags = new Map(all.data.map((g) => [g.consumer_group_id, g.total_lag]));
    list.update(groups.map((/** @type {any} */ g) => {
      const id = g.consumer_group_id, inMove = moving.get(id);
      return [id, words(g.type), inMove?.place || words(g.state), inMove && !inMove.hasLag ? "–" : number(lags.get(id))];
    }));
  };
  await refresh();
  box.replaceChildren(card("Consumer groups", list.node));
  again(box, figuresEvery, refresh);
}

/** @param {any} box @param {string} name */
async function groupPage(box, name) {
  const at = root() + "/consumer-groups/" + encodeURIComponent(name);
  const load = async () => {
    const [group, { body: lags, unchanged }, members, moving] = await Promise.all([ask(at + "?include_authorized_operations=true"), exchange("GET", at + "/lags"), ask(at + "/consumers"), movingGroups()]);
    const names = new Set(lags.data.map((/** @type {GroupLag} */ l) => l.synced_by_link).filter(Boolean));
    const links = await Promise.all([...names].map((one) => ask(linkPath(one) + "?include_tasks=true").catch(() => ({ link_name: one }))));
    return { group, links, unchanged, place: moving.get(name)?.place, lags: /** @type {GroupLag[]} */ (lags.data), members: /** @type {any[]} */ (members.data) };
  };
  let now = await load();
  const summary = make("p", "quiet"), sync = make("div"), said = message();
  const denied = (/** @type {string} */ operation) => lacksOn(now.group.authorized_operations, operation, "this group"), running = make("p", "quiet");
  const shared = now.group.type === "SHARE", kind = shared ? "Share group" : now.group.type === "STREAMS" ? "Streams group" : "Consumer group";
  const unlessShared = (/** @type {string} */ cell) => shared ? [] : [cell]; // the members of a share group have no partitions of their own
  const lagList = listed({ title: "Lag by partition", columns: ["Topic", "#Partition", shared ? "#Start offset" : "#Committed offset", "#End offset", "#Lag", ...unlessShared("Member")], items: now.lags, name: (l) => l.topic_name,
    row: (l) => [pageLink("topics", l.topic_name), String(l.partition_id), l.current_offset < 0 ? "none" : count(l.current_offset), number(l.log_end_offset), number(l.lag), ...unlessShared(l.client_id || "none")], empty: shared ? "The group has no start offsets." : "The group has no committed offsets." });
  const memberList = listed({ title: "Members", columns: ["Client", "Member", ...unlessShared("Partitions")], items: now.members, name: (m) => m.client_id + " " + m.consumer_id, row: (m) => [m.client_id, m.instance_id || m.consumer_id, ...unlessShared(owned(now.lags, m.consumer_id))],
    empty: "The group has no members now." });
  const draw = () => {
    const total = now.lags.some((l) => l.lag < 0) ? "unknown" : count(now.lags.reduce((n, l) => n + l.lag, 0));
    summary.textContent = now.place ? now.place + ". The table shows hawser's copy of the source's offsets, not the lag on the target." : "State " + words(now.group.state) + ", " + words(now.group.type) + " protocol, total lag " + total + (hasTarget() ? " on this cluster, not on the target" : "") + (shared ? ". The lag leaves out finished records above the start offset." : "");
    running.textContent = now.members.length > 0 ? "Stop the consumers of the group first." : "";
    patch(sync, ...syncStatus(name, now.lags, now.links));
  };
  const refresh = async () => {
    now = await load();
    lagList.update(now.lags);
    memberList.update(now.members);
    draw();
  };
  /** @param {Node[]} news why it asks again @returns {Promise<void>} */
  const deleteGroup = async (news) => {
    const { lags, unchanged } = await load(), offsets = several(lags.filter((l) => l.current_offset >= 0).length, shared ? "start offset" : "committed offset");
    const effect = "The group loses " + offsets + ". Consumers that join later start as configured by " + (shared ? "share." : "") + "auto.offset.reset.";
    if (!await sure("Delete " + kind.toLowerCase() + " " + name + "?", [...news, effect], "Delete")) return;
    await exchange("DELETE", at, undefined, unchanged).then(() => location.hash = "#groups", (e) => e.unconfirmed ? deleteGroup([changedMeanwhile(name)]) : Promise.reject(e));
  };
  const remove = button("Delete the group", () => attempt(said, () => deleteGroup([])), "grave", denied("DELETE"));
  draw();
  box.replaceChildren(back("groups", "All consumer groups"), card(kind + " " + name, summary, lagList.node), card("Members", memberList.node), card("Offset sync", sync),
    card("Reset offsets", running, resetForm(at, () => now.lags, denied("READ"), refresh)), card("Delete", make("div", "buttons", remove), whyOff(denied("DELETE")), said.node));
  again(box, figuresEvery, refresh);
}

/** @param {GroupLag[]} lags @param {string} member */
function owned(lags, member) {
  const topics = new Map();
  for (const l of lags) if (l.consumer_id === member) topics.set(l.topic_name, [...topics.get(l.topic_name) || [], l.partition_id]);
  return [...topics].map(([topic, parts]) => topic + ": " + (parts.length > 20 ? count(parts.length) + " partitions" : parts.join(", "))).join("; ") || "none";
}

// syncStatus says which links sync the offsets of the group, and what hinders them.
/** @param {string} group @param {GroupLag[]} lags @param {import("./types.js").Link[]} links */
function syncStatus(group, lags, links) {
  if (links.length === 0) return [make("p", "quiet", "No link syncs the offsets of this group. A link syncs the offsets on its mirror topics if its config consumer.offset.sync.enable is true and consumer.offset.group.filters includes the group.")];
  return links.map((link) => {
    const name = link.link_name, parts = lags.filter((l) => l.synced_by_link === name).length;
    const task = (link.tasks || []).find((one) => one.task_name === "ConsumerOffsetSync");
    const line = make("div", "", "Link ", make("b", "", name), " syncs the offsets on " + count(parts) + (parts === 1 ? " partition " : " partitions "), task ? badge(task.state) : null);
    if (!task) return line;
    const about = task.errors.filter((e) => e.error_message.includes(group)), errors = about.length ? about : task.errors;
    if (errors.length === 0) line.append(make("p", "quiet", "The last sync had no errors."));
    for (const e of errors.slice(0, 5)) line.append(make("span", "why", e.error_code + ": " + e.error_message), ...nextStep(e.error_code, e.error_message));
    return line;
  });
}
