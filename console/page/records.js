// The records of a topic: by offset, time, key or value, and new ones as they arrive.
import { ask } from "./api.js";
import { make } from "./dom.js";
import { count, moment } from "./figures.js";
import { attempt, button, card, each, field, input, message, Mistake, select, table } from "./form.js";
import { short, value } from "./record.js";

const shownMost = 50; // records that one search shows
const searchBack = 10000; // offsets of each partition that a search among the latest records reads
const followEvery = 1000; // ms

/** @typedef {import("./record.js").Found} Found @typedef {import("./types.js").Partition} Partition */
/** @typedef {{partition: number, from: number, since?: number, end: number, done: boolean}} Place where the search continues in a partition */
/** @typedef {{at: string, filter: Record<string, string>, places: Place[]}} Search at is the path of the topic */

/** @param {Search} s */
const filters = (s) => Object.keys(s.filter).length > 0;

/** @param {Search} s */
const unread = (s) => s.places.filter((p) => !p.done);

/** step reads the next records of each partition. @param {Search} s @param {number} limit for each partition */
async function step(s, limit) {
  /** @type {Found[]} */
  const found = [];
  await each(unread(s), async (p) => {
    const query = new URLSearchParams({ limit: String(limit), ...s.filter, ...p.since === undefined ? { offset: String(p.from) } : { timestamp: String(p.since) } });
    const got = await ask(s.at + "/partitions/" + p.partition + "/records?" + query);
    found.push(...got.data.map((/** @type {any} */ r) => ({ ...r, partition: p.partition })));
    Object.assign(p, { since: undefined, from: got.next_offset, end: got.end_offset, done: got.next_offset >= got.end_offset });
  });
  return found;
}

/** @param {Found} a @param {Found} b */
const byTime = (a, b) => a.timestamp_ms - b.timestamp_ms || a.partition - b.partition || a.offset - b.offset;

/** @type {WeakMap<Found, any[]>} */
const rows = new WeakMap(); // so that a record stays open when new ones arrive

/** @param {Found[]} found */
function recordTable(found) {
  for (const r of found) if (!rows.has(r)) rows.set(r, [String(r.partition), count(r.offset), moment(r.timestamp_ms), short(r.key), value(r)]);
  return found.length ? table("Records", ["#Partition", "#Offset", "Time", "Key", "Value"], found.map((r) => rows.get(r))) : "";
}

/** searchFields are the fields of a search. read returns the search that they describe. @param {string} at */
function searchFields(at) {
  const start = select([["latest", "Latest records"], ["earliest", "Earliest records"], ["offset", "Offset"], ["time", "Time"]]);
  const partition = input("number"), offset = input("number", "0"), time = input("datetime-local"), key = input("text"), text = input("text");
  time.step = 1;
  partition.min = offset.min = "0";
  const offsetField = field("First offset", offset), timeField = field("First time", time, "Your local time.");
  const adapt = () => {
    offsetField.hidden = start.value !== "offset";
    timeField.hidden = start.value !== "time";
  };
  start.addEventListener("change", adapt);
  adapt();
  /** @param {string} from a value of start, or "end" @returns {Promise<Search>} */
  const read = async (from) => {
    const parts = /** @type {Partition[]} */ ((await ask(at + "/partitions")).data).filter((p) => partition.value === "" || p.partition_id === Number(partition.value));
    if (parts.length === 0) throw new Mistake(partition, "The topic has no partition " + partition.value + ".");
    if (from === "time" && !time.value) throw new Mistake(time, "Enter a date and a time.");
    const filter = { ...key.value ? { key: key.value } : {}, ...text.value ? { value_contains: text.value } : {} };
    const back = from === "end" ? 0 : key.value || text.value ? searchBack : Math.ceil(shownMost / parts.length);
    return { at, filter, places: parts.map((p) => ({ partition: p.partition_id, end: p.end_offset || 0, done: false, since: from === "time" ? new Date(time.value).getTime() : undefined,
      from: from === "latest" || from === "end" ? Math.max(p.start_offset || 0, (p.end_offset || 0) - back) : from === "offset" ? Number(offset.value) : 0 })) };
  };
  return { start, read, node: make("div", "fields four", field("Start at", start), offsetField, timeField, field("Partition", partition, "Empty means all."),
    field("Key", key, "Empty means all."), field("Value contains", text, "Upper and lower case differ.")) };
}

/** recordsCard searches the records of a topic. @param {string} at the path of the topic */
export function recordsCard(at) {
  const fields = searchFields(at), said = message(), result = make("div"), next = make("div", "buttons");
  let last = 0; // number of the last search: an older one that still runs stops
  /** @param {(wanted: () => boolean) => Promise<void>} act */
  const run = (act) => attempt(said, () => {
    const own = ++last;
    said.say("Reading …");
    next.replaceChildren();
    return act(() => own === last && result.isConnected);
  });
  /** @param {Search} s @param {boolean} latest @param {() => boolean} wanted */
  const show = async (s, latest, wanted) => {
    /** @type {Found[]} */
    let found = [];
    do {
      found.push(...await step(s, filters(s) ? 2 * shownMost : Math.ceil(shownMost / s.places.length)));
      if (!wanted()) return;
      if (latest) found = found.sort(byTime).slice(-shownMost); // the search goes on to the end, where the latest are
      const left = unread(s).reduce((n, p) => n + p.end - p.from, 0);
      if (filters(s) && left) said.say("Searching. " + count(left) + " offsets are left …");
    } while (filters(s) && (latest || found.length < shownMost) && unread(s).length > 0);
    const among = latest && filters(s) ? " among the latest " + count(searchBack) + " offsets of each partition" : "";
    said.say(found.length > 0 ? count(found.length) + (found.length === 1 ? " record" : " records") + among :
      !filters(s) ? "There are no records here." : "No record with this " + (s.filter.value_contains ? "value" : "key") + " was found" + among + ".");
    result.replaceChildren(recordTable(latest ? found.reverse() : found.sort(byTime)));
    if (!latest && unread(s).length > 0) next.append(button("Show the next records", () => run((still) => show(s, false, still))));
  };
  /** @param {() => boolean} wanted */
  const follow = async (wanted) => {
    const s = await fields.read("end");
    /** @type {Found[]} */
    let shown = [];
    result.replaceChildren();
    said.say("Following. The latest " + shownMost + " new records are shown.");
    while (wanted()) {
      const found = await arrivals(s);
      if (!wanted()) return;
      shown = [...found.sort(byTime).reverse(), ...shown].slice(0, shownMost);
      if (found.length) result.replaceChildren(recordTable(shown));
      await new Promise((go) => setTimeout(go, followEvery));
    }
  };
  const search = () => run(async (wanted) => show(await fields.read(fields.start.value), fields.start.value === "latest", wanted));
  const live = button("Follow live", () => {
    if (live.textContent === "Follow live") {
      live.textContent = "Stop following";
      run(follow).then(() => live.textContent = "Follow live");
      return;
    }
    last++;
    said.say("Stopped following.");
  });
  const form = make("form", "", fields.node, make("div", "buttons", button("Show records", search, "main"), live));
  form.addEventListener("submit", (/** @type {Event} */ e) => {
    e.preventDefault();
    search();
  });
  return card("Records", form, said.node, result, next);
}

/** arrivals reads the new records. Without a filter, it skips those that would not be shown anyway. @param {Search} s */
async function arrivals(s) {
  const ends = new Map(/** @type {Partition[]} */ ((await ask(s.at + "/partitions")).data).map((p) => [p.partition_id, p.end_offset || 0]));
  for (const p of s.places) {
    p.done = p.from >= ends.get(p.partition);
    if (!filters(s)) p.from = Math.max(p.from, ends.get(p.partition) - shownMost);
  }
  return step(s, 2 * shownMost);
}
