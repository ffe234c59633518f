// The list of events.
import { make } from "./dom.js";
import { count, moment } from "./figures.js";
import { opened } from "./state.js";

/** @typedef {import("./types.js").Event} Event */

const shownMax = 5; // lines
const apart = 60000; // ms: events that are further apart are not of one outage

/** causeOf is the end of an error. Its beginning says what was tried, and at which broker. @param {Event} e */
const causeOf = (e) => e.text.includes(": ") ? e.text.slice(e.text.lastIndexOf(": ")) : "";

// likeness is the same for the events that one cause has for each partition, topic and task of a link. It is empty for all others.
/** @param {Event} e */
function likeness(e) {
  const cause = causeOf(e);
  if (cause && ["mirror_fault", "mirror_state_changed", "task_state_changed", "partition_out_of_service"].includes(e.name)) return e.link_name + cause;
  if (["task_state_changed", "mirror_state_changed"].includes(e.name)) return e.name + e.text.slice(e.text.lastIndexOf(" link "));
  if (e.name === "push_stage_changed") return e.level === "WARN" ? "" : e.link_name + " " + e.name;
  return ["mirror_healed", "partition_in_service", "mirror_created", "topic_created", "mirror_stopped", "fence_changed"].includes(e.name) ? e.link_name + " " + e.name + e.level : "";
}

/** grouped returns lists of like events, with the newest first. @param {Event[]} events oldest first */
function grouped(events) {
  /** @type {Event[][]} */
  const groups = [];
  /** @type {Map<string, Event[]>} */
  const last = new Map();
  for (const e of events) {
    const like = likeness(e), group = last.get(like);
    if (like && group && e.time_ms - group[0].time_ms < apart) {
      group.unshift(e);
      continue;
    }
    groups.push([e]);
    last.set(like, groups[groups.length - 1]);
  }
  return groups.sort((a, b) => b[0].sequence - a[0].sequence);
}

/** @param {Event} e */
const words = (e) => (e.broker_id === undefined ? "" : "Broker " + e.broker_id + ": ") + e.text;

/** folded stays open when the page is drawn again. @param {string} id @param {string} title @param {...Node} nodes */
function folded(id, title, ...nodes) {
  const summary = make("summary", "", title), box = make("details", "folded", summary, ...nodes);
  summary.dataset.id = id;
  box.open = opened.has(id);
  summary.onclick = () => {
    if (!opened.delete(id)) opened.add(id);
  };
  return box;
}

/** @param {Event[]} group */
const others = (group) => folded("events " + group[group.length - 1].sequence, "and " + count(group.length - 1) + " more like this",
  ...group.slice(1).map((e) => make("p", "quiet", moment(e.time_ms) + " " + words(e).replace(causeOf(e), ""))));

// An event about a log that hawser keeps for itself comes with one about the link.
/** @param {Event} e */
const isInternal = (e) => Boolean(e.topic_name?.startsWith("__") && (e.link_name || e.level !== "WARN"));

/** @param {Event[]} events oldest first */
export function drawEvents(events) {
  const items = grouped(events.filter((e) => !isInternal(e))).map((group) => {
    const e = group[0], warning = e.level === "WARN" ? make("span", "badge wait", "Warning") : null;
    return make("li", "", make("time", "quiet", moment(e.time_ms)), make("div", "", warning, warning && " ", words(e), group.length > 1 ? others(group) : null));
  });
  return make("div", "", make("ol", "events", ...items.slice(0, shownMax)),
    items.length > shownMax ? folded("older events", "Older events", make("ol", "events", ...items.slice(shownMax))) : null);
}
