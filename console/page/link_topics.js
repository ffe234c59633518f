// The mirror topics of a link, with a search, and the commands for the selected rows.
import { actionButton, guarded } from "./actions.js";
import { lacks } from "./api.js";
import { commandsFor, names } from "./commands.js";
import { make, patch } from "./dom.js";
import { cancelFailbacks, failBackTopics, returnTopics } from "./failback.js";
import { age, bytes, count, lagOf, lagWords, live, seconds, several, since, totalLag } from "./figures.js";
import { input, press, select, whyOff } from "./form.js";
import { pageLink, pager } from "./list.js";
import { missingWords, rowFigures, rowState, rowStates, rowWeight } from "./move.js";
import { utc } from "./recovery.js";
import { hasSwitched, isPair, targetName, targetRole } from "./standby.js";
import { badgeWord, bothWays, plainWords, topicMood, topicState } from "./status.js";
import { nextStep } from "./steps.js";
import { commandTopics } from "./topic_commands.js";
import { deleteTopics } from "./topic_deletion.js";

/** @typedef {import("./types.js").Mirror} Mirror @typedef {import("./types.js").LinkPage} LinkPage */

const pageRows = 25; // groups, events and settings should not be a thousand rows down
const partitionsMax = 200; // of an opened topic

// What is unknown may be the worst, so it comes first. What is stopped comes last.
/** @type {Record<string, (m: Mirror, row?: import("./types.js").TopicRow) => number>} */
const weights = {
  State: (m, row) => row ? rowWeight(row) : topicMood(m) === "bad" ? 2 : topicMood(m) === "wait" ? 1 : 0,
  Topic: () => 0, // they come by name
  Lag: (m) => !live(m) ? -1 : m.target ? m.target.lag ?? Number.MAX_VALUE : totalLag(m).unknown ? Number.MAX_VALUE : totalLag(m).records,
  RPO: (m) => !live(m) ? -1 : (m.target ? m.target.rpo_ms : age(m)) ?? Number.MAX_VALUE,
};

/** @param {Mirror} m */
function drawDetails(m) {
  const part = (/** @type {import("./types.js").PartitionLag} */ l) => make("span", "part" + (l.error_message || l.records_lost ? " bad" : ""),
    "p" + l.partition + ": lag " + lagWords(lagOf(l)) + (live(m) ? "" : " when it was stopped") + ", " +
    (l.last_source_fetch_offset >= 0 ? "read up to offset " + count(l.last_source_fetch_offset) : l.source_end_offset === 0 ? "the source partition is empty" : "nothing read yet") +
    (l.records_lost ? ", " + count(l.records_lost) + " lost: the source deleted them before they were mirrored" : "") + (l.error_message ? ": " + l.error_message : ""));
  const kept = m.recovery_window, worst = [...m.mirror_lags].sort((a, b) => Number(Boolean(b.error_message)) - Number(Boolean(a.error_message)));
  const facts = [m.mirror_status + " for " + since(m.state_time_ms) + ".", !live(m) && "RPO when mirroring stopped: " + seconds(age(m)) + ".",
    kept && "A failover can go back to " + utc(kept.earliest_ms) + "." + (kept.bytes === undefined ? "" : " The recovery window keeps about " + bytes(kept.bytes) + " for that."),
    m.failback?.quarantine_topic_name && "Its failback keeps records in " + m.failback.quarantine_topic_name + ".", ...m.failback?.warnings || []];
  const cell = make("td", "", make("p", "quiet", facts.filter(Boolean).join(" ") + " ", pageLink("topics", m.mirror_topic_name, "Records and configs")),
    ...nextStep(m.mirror_topic_error, m.mirror_topic_error_message), make("div", "parts", ...worst.slice(0, partitionsMax).map(part)));
  cell.colSpan = 6;
  return make("tr", "opened", cell);
}

/** notes has what stands below the state of a topic. The error of the link is not repeated in a thousand rows. @param {LinkPage} page @param {Mirror} m */
function notes({ link, status }, m) {
  const own = m.mirror_topic_error_message && !(link.link_error_message || "").includes(m.mirror_topic_error_message) && !/^(SOURCE|LINK)_/.test(m.mirror_status);
  const f = m.failback;
  return [own ? make("span", "why", m.mirror_topic_error + ": " + m.mirror_topic_error_message) : null,
    m.target?.problem && !status?.view?.target?.down ? make("span", "why", m.target.problem.error_message) : null,
    ...[f?.error?.error_message, f?.waiting_for?.error_message].filter(Boolean).map((text) => make("span", "line quiet", text))];
}

/** @param {string} label @param {boolean} on @param {() => void} act */
function tick(label, on, act) {
  const box = input("checkbox"), node = make("label", "tick", box);
  Object.assign(box, { checked: on, onchange: act });
  box.dataset.id = label;
  for (const one of [box, node]) one.setAttribute("aria-label", label);
  return node;
}

/** drawCommands has the commands that fit some of the selected topics. The broker still checks each. @param {LinkPage} page */
function drawCommands(page) {
  const picked = page.mirrors.filter((m) => page.selected.has(m.mirror_topic_name)), both = bothWays(page.link);
  if (picked.length === 0) return [make("span", "quiet", "Select topics to " + (isPair(page.status) ? "" : "promote, fail over, ") + "pause or resume them.")];
  // A standby becomes live with all topics at once. Only a topic that has stayed closed can follow by itself.
  const refused = !isPair(page.status) ? [] : ["promote", "failback", ...hasSwitched(page.status) ? [] : ["failover"]];
  const verbs = new Set(picked.flatMap((m) => commandsFor(m, both)).filter((verb) => !refused.includes(verb)));
  const button = (/** @type {string} */ verb) => {
    const topics = picked.filter((m) => commandsFor(m, both).includes(verb)).map((m) => m.mirror_topic_name);
    const failBack = () => picked.some((m) => m.target_link) ? returnTopics(page, topics) : failBackTopics(page, topics, false);
    const run = () => verb === "failback" ? failBack() : verb === "cancel-failback" ? cancelFailbacks(page, topics) : commandTopics(page, verb, topics);
    // ALTER on the topics is enough for these four. Their dry run says if that is missing.
    return press(names[verb], verb, guarded(page, run), "small", ["promote", "failover", "pause", "resume"].includes(verb) ? "" : page.denied);
  };
  const remove = async () => {
    if (!await deleteTopics(picked.map((m) => m.mirror_topic_name))) return;
    page.selected.clear();
    page.panel.tell("Deleted " + several(picked.length, "topic") + ".");
  };
  return [make("b", "", count(picked.length) + " selected"), ...Object.keys(names).filter((verb) => verbs.has(verb)).map(button),
    press("Delete topics", "delete topics", guarded(page, remove), "small grave", page.denied)];
}

/** @param {LinkPage} page */
export function topicsCard(page) {
  const filter = input("search"), status = select([["", "All states"]]);
  const head = make("div", "head"), plots = make("div"), tools = make("div", "tools", filter, status), rows = make("div"), opened = new Set();
  /** @type {Map<string, import("./types.js").TopicRow>} */
  let moving = new Map();
  let sorting = "State", first = 0;
  filter.placeholder = "Search topics";
  filter.setAttribute("aria-label", "Search topics");
  status.setAttribute("aria-label", "State of the topics");
  /** @param {() => any} change */
  const then = (change) => () => {
    change();
    draw();
  };
  /** @param {string} name @param {string} classes */
  const column = (name, classes) => {
    const cell = make("th", classes + (sorting === name ? " by" : ""), press(name === "Lag" && page.status?.view?.target ? "Lag on " + targetRole(page.status) : name, "sort " + name, then(() => sorting = name), "sort"));
    if (sorting === name) cell.setAttribute("aria-sort", name === "Topic" ? "ascending" : "descending");
    return cell;
  };
  /** rowInMove is the topic's row in the status, until it has moved. @param {Mirror} m */
  const rowInMove = (m) => moving.get(m.mirror_topic_name)?.state === "MOVED" ? undefined : moving.get(m.mirror_topic_name);
  /** shownState is the word in the topic's badge. @param {Mirror} m */
  const shownState = (m) => rowInMove(m)?.state || badgeWord(m);
  /** offerStates lets the filter offer the states in the table. The chosen one stays when its last topic leaves it. */
  const offerStates = () => {
    const chosen = status.value, states = [...new Set([...page.mirrors.map(shownState), chosen])].filter(Boolean).sort();
    const label = (/** @type {string} */ s) => rowStates.includes(s) || !plainWords[s] ? s.replaceAll("_", " ") : s + " (" + plainWords[s] + ")";
    if (states.join() === [...status.options].slice(1).map((one) => one.value).join()) return;
    status.replaceChildren(status.options[0], ...states.map((s) => new Option(label(s), s)));
    status.value = chosen;
  };
  /** @param {Mirror} m */
  const row = (m) => {
    const name = m.mirror_topic_name, toggle = press(name, "topic " + name, then(() => opened.delete(name) || opened.add(name)), "toggle");
    toggle.setAttribute("aria-expanded", String(opened.has(name)));
    const lag = live(m) ? lagWords(totalLag(m)) : !m.failback ? "–" : m.failback.lag < 0 ? "unknown" : count(m.failback.lag) + " to copy back";
    const inMove = rowInMove(m);
    const figures = inMove || m.target ? rowFigures(inMove || m.target) : [m.missing ? missingWords(m.missing) : lag, live(m) ? seconds(age(m)) : "–"];
    return [make("tr", page.selected.has(name) ? "selected" : "", make("td", "pick", tick("Select " + name, page.selected.has(name), then(() => page.selected.delete(name) || page.selected.add(name)))),
      make("td", "name", toggle, m.source_topic_name === name ? null : make("span", "line quiet", "from " + m.source_topic_name)), make("td", "", inMove ? rowState(inMove) : topicState(m, hasSwitched(page.status) ? targetName(page.status) : targetRole(page.status)),
        inMove && m.mirror_status !== "ACTIVE" ? make("span", "line quiet", m.mirror_status) : null, ...notes(page, m)),
      make("td", "n wide", count(m.num_partitions)), make("td", "n", figures[0]), make("td", "n wide", figures[1])), ...opened.has(name) ? [drawDetails(m)] : []];
  };
  /** @returns {void} */
  const draw = () => {
    const wanted = filter.value.trim().toLowerCase(), all = page.mirrors, adding = page.denied || lacks("ALTER_CONFIGS"), title = make("h2", "", "Topics");
    moving = new Map((page.status?.migration?.topic_rows || page.status?.standby?.behind || []).map((one) => [one.topic, one]));
    offerStates();
    const fits = all.filter((m) => (!status.value || shownState(m) === status.value) && m.mirror_topic_name.toLowerCase().includes(wanted))
      .map((m) => ({ m, weight: weights[sorting](m, moving.get(m.mirror_topic_name)) })).sort((a, b) => b.weight - a.weight).map((one) => one.m);
    if (first >= fits.length) first = 0;
    const counted = isPair(page.status) || all.every(live) && !bothWays(page.link) ? count(all.length) : several(all.length, "topic") + " from the link. Those that were created on this cluster are not listed.";
    title.tabIndex = -1;
    title.dataset.id = "topics";
    patch(head, title, make("span", "quiet", counted), make("div", "buttons end",
      bothWays(page.link) ? press("Restore topics", "restore", guarded(page, () => commandTopics(page, "truncate-and-restore", [])), "", page.denied) : null,
      actionButton(page, { name: "CHECK", title: "Check the link", denied: page.denied && lacks("DESCRIBE_CONFIGS") }, "", "topics "),
      actionButton(page, { name: "ADD_TOPICS", title: "Add topics", denied: adding }, "", "topics ")), whyOff(adding));
    tools.hidden = all.length === 0;
    if (fits.length === 0) return patch(rows, make("p", "quiet padded", all.length ? "No topic matches the search." : "This cluster has no mirror topic of this link."));
    const every = fits.every((m) => page.selected.has(m.mirror_topic_name));
    const selectAll = then(() => fits.forEach((m) => every ? page.selected.delete(m.mirror_topic_name) : page.selected.add(m.mirror_topic_name)));
    const titles = make("tr", "", make("td", "pick", tick("Select all that match", every, selectAll)), column("Topic", ""), column("State", ""), make("th", "n wide", "Partitions"), column("Lag", "n"), column("RPO", "n wide"));
    patch(rows, make("div", "commands", ...drawCommands(page)), make("table", "topics", make("thead", "", titles), make("tbody", "", ...fits.slice(first, first + pageRows).flatMap(row))),
      pager(first, pageRows, fits.length, (to) => then(() => first = to)()));
  };
  for (const one of [filter, status]) one.addEventListener("input", then(() => first = 0));
  return { node: make("section", "card", head, plots, tools, rows), plots, draw };
}
