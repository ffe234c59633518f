// The records of a topic: by offset, time, key or value, and new ones as they arrive.
import { ask } from "./api.js";
import { make } from "./dom.js";
import { count, moment, several } from "./figures.js";
import { attempt, button, card, each, field, formFor, input, message, Mistake, select, table, timeInput, whyOff } from "./form.js";
import { short, value } from "./record.js";
import { byTime, filters, paged, pageRecords, readForward } from "./record_search.js";

const followEvery = 1000; // ms

/** @typedef {import("./record.js").Found} Found @typedef {import("./types.js").Partition} Partition @typedef {import("./record_search.js").Search} Search */

/** @param {Found} r */
const offsetOf = (r) => make("span", "", r.aborted ? make("span", "badge wait", "aborted") : null, r.aborted ? " " : null, count(r.offset));

/** @type {WeakMap<Found, any[]>} */
const rows = new WeakMap(); // so that a record stays open when new ones arrive

/** @param {Found[]} found */
function recordTable(found) {
  for (const r of found) if (!rows.has(r)) rows.set(r, [String(r.partition), offsetOf(r), moment(r.timestamp_ms), short(r.key), value(r)]);
  return found.length ? table("Records", ["#Partition", "#Offset", "Time", "Key", "Value"], found.map((r) => rows.get(r))) : "";
}

/** searchFields are the fields of a search. read returns the search that they describe. @param {string} at */
function searchFields(at) {
  const start = select([["latest", "Latest records"], ["earliest", "Earliest records"], ["offset", "Offset"], ["time", "Time"]]);
  const partition = input("number"), offset = input("number", "0"), time = timeInput(), key = input("text"), text = input("text");
  partition.min = offset.min = "0";
  const offsetField = field("First offset", offset), timeField = field("First time (UTC)", time.node);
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
    const unknown = parts.find((p) => p.end_offset === undefined);
    if (unknown) throw new Mistake(partition, "Partition " + unknown.partition_id + " cannot be read now. Enter another partition, or try again.");
    const filter = { ...key.value ? { key: key.value } : {}, ...text.value ? { value_contains: text.value } : {} }, since = from === "time" ? time.read() : undefined;
    return { at, filter, places: parts.map((p) => ({ partition: p.partition_id, since, to: p.end_offset,
      from: from === "end" ? p.end_offset : Math.max(p.start_offset, from === "offset" ? Number(offset.value) : 0) })) };
  };
  return { start, read, node: make("div", "fields four", field("Start at", start), offsetField, timeField, field("Partition", partition, "Empty means all."),
    field("Key", key, "Empty means all."), field("Value contains", text, "Upper and lower case differ.")) };
}

/** recordsCard searches the records of a topic. @param {string} at the path of the topic @param {string} denied */
export function recordsCard(at, denied) {
  const fields = searchFields(at), said = message(), result = make("div"), next = make("div", "buttons");
  let last = 0; // number of the last search: an older one that still runs stops
  /** @param {(wanted: () => boolean) => Promise<void>} act */
  const run = (act) => attempt(said, () => {
    const own = ++last;
    said.say("Reading …");
    next.replaceChildren();
    return act(() => own === last && result.isConnected);
  });
  /** @param {Search} s @param {boolean} latest */
  const browse = (s, latest) => {
    const pages = paged(s, latest);
    let passed = 0; // records on earlier pages
    /** @param {() => boolean} wanted */
    const show = async (wanted) => {
      const found = await pages.next((unread) => {
        if (filters(s) && wanted()) said.say("Searching. " + count(unread) + " offsets are left …");
        return wanted();
      });
      if (!wanted()) return;
      const none = passed > 0 ? "No more records were found." : !filters(s) ? "There are no records here." : "No record with this " + (s.filter.value_contains ? "value" : "key") + " was found.";
      const shown = found.length === 0 ? none : passed > 0 ? "Records " + count(passed + 1) + " to " + count(passed + found.length) + "." : several(found.length, "record") + ".";
      const isCutShort = found.length < pageRecords && pages.hasMore();
      said.say(shown + (isCutShort ? " The search has not read the other " + several(pages.unread(), "offset") + " yet." : ""));
      passed += found.length;
      if (found.length > 0 || passed === 0) result.replaceChildren(recordTable(found));
      if (pages.hasMore()) next.append(button(isCutShort ? "Search on" : latest ? "Show older records" : "Show the next records", () => run(show)));
    };
    return show;
  };
  /** @param {() => boolean} wanted */
  const follow = async (wanted) => {
    const s = await fields.read("end");
    /** @type {Found[]} */
    let shown = [];
    result.replaceChildren();
    said.say("Following. The latest " + pageRecords + " new records are shown.");
    while (wanted()) {
      const found = await arrivals(s);
      if (!wanted()) return;
      shown = [...found.sort(byTime).reverse(), ...shown].slice(0, pageRecords);
      if (found.length) result.replaceChildren(recordTable(shown));
      await new Promise((go) => setTimeout(go, followEvery));
    }
  };
  const search = button("Show records", () => run(async (wanted) => browse(await fields.read(fields.start.value), fields.start.value === "latest")(wanted)), "main", denied);
  const live = button("Follow live", () => {
    if (live.textContent === "Follow live") {
      live.textContent = "Stop following";
      run(follow).then(() => live.textContent = "Follow live");
      return;
    }
    last++;
    said.say("Stopped following.");
  }, "", denied);
  return card("Records", formFor(search, fields.node, make("div", "buttons", search, live)), whyOff(denied), said.node, result, next);
}

/** arrivals reads the new records. Without a filter, it skips those that would not be shown anyway. @param {Search} s */
async function arrivals(s) {
  const ends = new Map(/** @type {Partition[]} */ ((await ask(s.at + "/partitions")).data).map((p) => [p.partition_id, p.end_offset || 0]));
  for (const p of s.places) {
    p.to = ends.get(p.partition);
    if (!filters(s)) p.from = Math.max(p.from, p.to - 2 * pageRecords); // a transaction can have a marker for each record
  }
  /** @type {Found[]} */
  const found = [];
  await each(s.places.filter((p) => p.from < p.to), async (p) => void found.push(...await readForward(s, p)));
  return found;
}
