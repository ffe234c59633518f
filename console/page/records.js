// The records of a topic: by offset, time or key.
import { ask } from "./api.js";
import { make } from "./dom.js";
import { bytes, count, moment } from "./figures.js";
import { button, card, each, field, input, message, select, table } from "./form.js";

const shownMost = 50; // records that one search shows
const keyBack = 10000; // offsets of each partition that a search for a key among the latest records reads
const shortText = 160; // letters of a value in the table

/** @typedef {{type: string, data: string, size: number}} Data */
/** @typedef {{partition: number, offset: number, timestamp_ms: number, headers: {name: string, value: Data | null}[], key: Data | null, value: Data | null}} Found */
/** @typedef {{partition: number, from: number, since?: number, end: number, done: boolean}} Place where the search continues in a partition */

/** recordsCard searches the records of a topic. @param {string} at the path of the topic */
export function recordsCard(at) {
  const start = select([["latest", "Latest records"], ["earliest", "Earliest records"], ["offset", "Offset"], ["time", "Time"]]);
  const partition = input("number"), offset = input("number", "0"), time = input("datetime-local"), key = input("text"), said = message(), result = make("div"), next = make("div", "buttons");
  time.step = 1;
  partition.min = offset.min = "0";
  const offsetField = field("First offset", offset), timeField = field("First time", time, "Your local time.");
  const adapt = () => {
    offsetField.hidden = start.value !== "offset";
    timeField.hidden = start.value !== "time";
  };
  start.addEventListener("change", adapt);
  adapt();
  let search = 0; // number of the last search: an older one that still runs stops
  /** @type {Place[]} */
  let places = [];
  const read = async () => {
    const own = ++search, latest = start.value === "latest", wanted = key.value, each1 = Math.max(1, Math.ceil(shownMost / places.length));
    /** @type {Found[]} */
    const found = [];
    const open = () => places.filter((p) => !p.done);
    do {
      await each(open(), async (p) => {
        const query = new URLSearchParams({ limit: String(wanted ? shownMost : each1) });
        if (p.since !== undefined) query.set("timestamp", String(p.since));
        else query.set("offset", String(p.from));
        if (wanted) query.set("key", wanted);
        const got = await ask(at + "/partitions/" + p.partition + "/records?" + query);
        found.push(...got.data.map((/** @type {any} */ r) => ({ ...r, partition: p.partition })));
        p.since = undefined;
        p.from = got.next_offset;
        p.end = got.end_offset;
        p.done = p.from >= p.end;
      });
      if (own !== search || !result.isConnected) return;
      const left = open().reduce((n, p) => n + p.end - p.from, 0);
      if (wanted && left) said.say("Searching. " + count(left) + " offsets are left …");
    } while (wanted && found.length < shownMost && open().length > 0);
    found.sort((a, b) => (latest ? -1 : 1) * (a.timestamp_ms - b.timestamp_ms || a.partition - b.partition || a.offset - b.offset));
    if (latest) found.length = Math.min(found.length, shownMost);
    said.say(found.length === 0 ? wanted ? "No record with this key was found." : "There are no records here." : count(found.length) + (found.length === 1 ? " record" : " records") + (latest && wanted ? " among the latest " + count(keyBack) + " offsets of each partition" : ""));
    result.replaceChildren(found.length ? table("Records", ["#Partition", "#Offset", "Time", "Key", "Value"], found.map((r) => [String(r.partition), count(r.offset), moment(r.timestamp_ms), short(r.key), value(r)])) : "");
    next.replaceChildren(!latest && open().length > 0 ? button("Show the next records", go(read)) : "");
  };
  const begin = async () => {
    const parts = /** @type {import("./types.js").Partition[]} */ ((await ask(at + "/partitions")).data).filter((p) => partition.value === "" || p.partition_id === Number(partition.value));
    if (parts.length === 0) throw new Error("The topic has no partition " + partition.value + ".");
    if (start.value === "time" && !time.value) throw new Error("Enter a date and a time.");
    const back = key.value ? keyBack : Math.max(1, Math.ceil(shownMost / parts.length));
    places = parts.map((p) => ({ partition: p.partition_id, end: p.end_offset || 0, done: false, since: start.value === "time" ? new Date(time.value).getTime() : undefined,
      from: start.value === "latest" ? Math.max(p.start_offset || 0, (p.end_offset || 0) - back) : start.value === "offset" ? Number(offset.value) : 0 }));
    await read();
  };
  const go = (/** @type {() => Promise<void>} */ act) => async () => {
    said.say("Reading …");
    try {
      await act();
    } catch (e) {
      said.say(e.message, "bad");
    }
  };
  const form = make("form", "", make("div", "fields four", field("Start at", start), offsetField, timeField, field("Partition", partition, "Empty means all."), field("Key", key, "Empty means all.")), make("div", "buttons", button("Show records", go(begin), "main")));
  form.addEventListener("submit", (/** @type {Event} */ e) => {
    e.preventDefault();
    go(begin)();
  });
  return card("Records", form, said.node, result, next);
}

/** @param {Data | null} data */
const text = (data) => data === null ? "null" : data.size === 0 ? "empty" : data.type === "BINARY" ? "base64 " + data.data : data.data;

/** @param {Data | null} data */
function short(data) {
  const all = text(data);
  return make("span", data && data.size ? "" : "quiet", all.length > shortText ? all.slice(0, shortText) + "…" : all);
}

// value is the value of a record. If there is more to see, it can be opened.
/** @param {Found} r */
function value(r) {
  if (r.headers.length === 0 && text(r.value).length <= shortText) return short(r.value);
  const all = make("details", "record", make("summary", "", short(r.value)));
  all.addEventListener("toggle", () => {
    if (all.childElementCount > 1) return;
    for (const h of r.headers) all.append(make("p", "quiet", "Header " + h.name + ": " + text(h.value)));
    all.append(make("pre", "", pretty(r.value)));
    if (r.value && r.value.size > 65536) all.append(make("p", "quiet", "These are the first 64 KiB of " + bytes(r.value.size) + "."));
  });
  return all;
}

/** pretty indents JSON. It keeps every number as it is written. @param {Data | null} data */
function pretty(data) {
  const raw = text(data);
  if (!data || data.type !== "STRING" || !/^\s*[[{]/.test(raw)) return raw;
  try {
    JSON.parse(raw);
  } catch {
    return raw; // it only begins like JSON
  }
  let depth = 0;
  const line = () => "\n" + "  ".repeat(depth);
  return raw.replace(/"(?:[^"\\]|\\.)*"|\s+|[[{](\s*[\]}])?|[\]}]|[,:]/g, (token, empty) => {
    if (token[0] === '"' || empty) return token;
    if (/^\s/.test(token)) return "";
    if (token === ":") return ": ";
    if (token === ",") return "," + line();
    depth += token === "{" || token === "[" ? 1 : -1;
    return token === "{" || token === "[" ? token + line() : line() + token;
  });
}
