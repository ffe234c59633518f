// The list of events.
import { make } from "./dom.js";
import { count, moment } from "./figures.js";
import { opened } from "./state.js";

/** @typedef {import("./types.js").Event} Event */

const apart = 60000; // ms: events that are further apart are not of one outage

/** causeOf is the end of an error. Its beginning says what was tried, and at which broker. @param {Event} e */
const causeOf = (e) => e.text.includes(": ") ? e.text.slice(e.text.lastIndexOf(": ")) : "";

// likeness is the same for the events that one cause has for each partition, topic and task of a link. It is empty for all others.
/** @param {Event} e */
function likeness(e) {
  const cause = causeOf(e);
  if (cause && ["mirror_fault", "mirror_state_changed", "task_state_changed", "partition_out_of_service"].includes(e.name)) return e.link_name + cause;
  if (e.name === "task_state_changed") return e.link_name + e.text.slice(e.text.lastIndexOf(" to "));
  return ["mirror_healed", "partition_in_service"].includes(e.name) ? e.link_name + " " + e.name : "";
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

/** others can be opened to show the rest of a group. It stays open when the page is drawn again. @param {Event[]} group */
function others(group) {
  const id = "events " + group[group.length - 1].sequence, summary = make("summary", "", "and " + count(group.length - 1) + " more like this");
  const box = make("details", "", summary, ...group.slice(1).map((e) => make("p", "quiet", moment(e.time_ms) + " " + words(e).replace(causeOf(e), ""))));
  summary.dataset.id = id;
  box.open = opened.has(id);
  box.addEventListener("toggle", () => box.open ? opened.add(id) : opened.delete(id));
  return box;
}

/** @param {import("./types.js").Seen} now */
export function drawEvents(now) {
  if (now.events.length === 0) return null;
  const list = make("ol", "events");
  list.tabIndex = 0; // so that the keyboard scrolls it
  list.setAttribute("aria-label", "Events");
  list.dataset.id = "events";
  for (const group of grouped(now.events)) {
    const e = group[0];
    list.append(make("li", e.level === "WARN" ? "warn" : "", make("time", "quiet", moment(e.time_ms)), make("div", "", make("span", "", words(e)), group.length > 1 ? others(group) : null)));
  }
  return make("article", "link", make("div", "head", make("h2", "", "Events")), list);
}
