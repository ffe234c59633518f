// The graphs of the last 24 hours, which the broker stores.
import { ask } from "./api.js";
import { make } from "./dom.js";
import { count, long, rate, seconds } from "./figures.js";
import { card, field, select, table } from "./form.js";
import { graph } from "./graph.js";
import { again, back, listed, pageLink, root } from "./list.js";
import { state } from "./state.js";

/** @typedef {import("./types.js").Trend} Trend @typedef {import("./types.js").Trends} Trends */
/** @typedef {{title: string, values: (number | null)[], words: (value: number | null) => string, least: number}} Line */

/** @type {[string, string][]} */
const spans = [["", "All that has data"], ["1440", "24 hours"], ["360", "6 hours"], ["60", "60 minutes"]];
let minutes = ""; // what the person chose last

const refreshEvery = 60000; // ms: the broker adds a value a minute

const kinds = /** @type {Record<string, string>} */ ({ LINK: "Link", MIRROR_TOPIC: "Mirror topic", CONSUMER_GROUP: "Consumer group" });

/** path is the address of an object's graphs below #trends. @param {Trend} t */
const path = (t) => t.subject === "LINK" ? "link/" + t.link_name : t.subject === "MIRROR_TOPIC" ? "topic/" + t.link_name + "/" + t.mirror_topic_name : "group/" + t.consumer_group_id;

/** @param {number | null} n */
const records = (n) => n === null ? "unknown" : count(n);

/** lines are the graphs of an object. @param {Trend | undefined} t @param {string} lag the title of its lag @returns {Line[]} */
function lines(t, lag) {
  if (!t) return [];
  const all = [{ title: lag, values: t.lag, words: records, least: 10 }, { title: t.subject === "MIRROR_TOPIC" ? "RPO" : "Highest RPO of a mirror topic", values: t.rpo_ms, words: seconds, least: 1000 },
    { title: "Copied from the source", values: t.mirrored_bytes_per_second, words: rate, least: 1000 }, { title: "Written by producers", values: t.produced_bytes_per_second, words: rate, least: 1000 },
    { title: "Read by consumers", values: t.fetched_bytes_per_second, words: rate, least: 1000 }];
  return /** @type {Line[]} */ (all.filter((line) => line.values));
}

/** highestOf is null if all values are unknown. @param {(number | null)[]} values */
const highestOf = (values) => values.reduce((best, v) => v === null ? best : Math.max(v, best || 0), null);

/** firstValue is the index of the earliest known value. @param {((number | null)[] | undefined)[]} lists */
const firstValue = (lists) => Math.min(...lists.map((values) => values ? values.findIndex((v) => v !== null) : -1).filter((i) => i >= 0));

// read asks for some minutes, or with "" for those that have data. The broker draws a shorter time with more points.
/** @param {string} span @returns {Promise<Trends>} */
async function read(span) {
  /** @type {Trends} */
  const trends = await ask(root() + "/trends?minutes=" + (span || 1440)), first = firstValue(trends.data.flatMap((t) => lines(t, "").map((line) => line.values)));
  if (span || first === 0 || first === Infinity) return trends;
  const since = Date.now() - state.ahead - trends.start_time_ms - first * trends.interval_ms;
  return read(String(Math.max(2, Math.min(1440, Math.ceil(since / refreshEvery)))));
}

/** @param {any} box @param {string} of the object, or empty for the overview */
export async function trendsPage(box, of) {
  const choice = select(spans), graphs = make("div"), others = make("div");
  choice.value = minutes;
  const titles = of ? of.split("/") : [];
  const title = of ? { link: "Link ", topic: "Mirror topic ", group: "Consumer group " }[titles[0]] + titles.slice(titles[0] === "topic" ? 2 : 1).join("/") : "Graphs";
  const range = make("div", "short", field("Time", choice));
  /** @type {ReturnType<typeof listed<Trend>> | null} */
  let list = null;
  const refresh = async () => {
    const trends = await read(choice.value);
    const one = (/** @type {string} */ subject) => trends.data.find((t) => t.subject === subject);
    const shown = of ? lines(trends.data.find((t) => kinds[t.subject] && path(t) === of), "Lag in records") :
      [...lines(one("MIRROR_TOPICS"), "Lag of all mirror topics"), ...lines(one("CONSUMER_GROUPS"), "Lag of all consumer groups"), ...lines(one("BROKER"), "")];
    const showsTable = Boolean(graphs.querySelector("details[open]"));
    graphs.replaceChildren(trends.metadata.missing ? make("p", "message bad", "These numbers can be too low. " + trends.metadata.missing) : "", ...draw(shown, trends, choice.value === "", of !== ""));
    graphs.querySelector("details")?.toggleAttribute("open", showsTable);
    const objects = trends.data.filter((t) => kinds[t.subject]);
    others.hidden = of !== "" || objects.length === 0;
    if (list) list.update(objects);
    else if (!of) {
      list = objectList(objects);
      others.replaceChildren(card("Links, mirror topics and consumer groups", make("p", "quiet", "The broker keeps the graphs of up to 20 links, 30 mirror topics and 20 consumer groups: those with the highest RPO, lag or throughput."), list.node));
    }
  };
  choice.addEventListener("change", () => {
    minutes = choice.value;
    refresh().catch((e) => graphs.replaceChildren(make("p", "message bad", e.message)));
  });
  const [brokers] = await Promise.all([ask(root() + "/brokers"), refresh()]);
  const scope = brokers.data.length > 1 ? make("p", "quiet", "These graphs add up what the running brokers have stored. They lack the part of a broker that is gone or has lost its disk.") : "";
  box.replaceChildren(of ? back("trends", "All graphs") : "", card(title, scope, range, graphs), others);
  again(box, refreshEvery, refresh);
}

/** @param {Trend[]} objects */
function objectList(objects) {
  const most = (/** @type {(number | null)[] | undefined} */ values, /** @type {(n: number | null) => string} */ words) => values ? words(highestOf(values)) : "–";
  const name = (/** @type {Trend} */ t) => t.consumer_group_id || t.mirror_topic_name || t.link_name;
  return listed({ title: "Links, mirror topics and consumer groups", columns: ["Name", "Kind", "#Highest lag", "#Highest RPO"], items: objects, name,
    row: (t) => [pageLink("trends", path(t), name(t)), kinds[t.subject] + (t.subject === "MIRROR_TOPIC" ? " of " + t.link_name : ""), most(t.lag, records), most(t.rpo_ms, seconds)] });
}

/** draw draws the lines, and lists their values in a table. @param {Line[]} shown @param {Trends} trends @param {boolean} fit @param {boolean} single */
function draw(shown, trends, fit, single) {
  if (shown.length === 0) {
    return [make("p", "quiet", single ? "The broker has no values of this time. It keeps the graphs of those with the highest RPO, lag or throughput." : "No values yet. The broker adds one every minute.")];
  }
  const at = (/** @type {number} */ i) => trends.start_time_ms + i * trends.interval_ms;
  const clock = (/** @type {number} */ ms) => new Date(ms).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", hourCycle: "h23", timeZone: "UTC", timeZoneName: "short" });
  const length = shown[0].values.length, first = fit ? firstValue(shown.map((line) => line.values)) : 0, step = Math.ceil(length / 24), rows = [];
  const span = long((length - first) * trends.interval_ms);
  const graphs = shown.map((line) => graph({ ...line, span, from: at(first), time: clock, points: line.values.map((value, i) => ({ at: at(i), value })).slice(first) }));
  for (let i = 0; i < length; i += step) {
    const highest = shown.map((line) => highestOf(line.values.slice(i, i + step)));
    if (highest.some((v) => v !== null)) rows.push([clock(at(i)), ...highest.map((v, n) => shown[n].words(v))]);
  }
  const values = make("details", "", make("summary", "", "Show as a table"), table("Highest value from each time on", ["From", ...shown.map((line) => "#" + line.title)], rows.reverse()));
  return [make("div", "plots", ...graphs), values];
}
