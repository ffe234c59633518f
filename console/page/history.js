// Lag and RPO of each link, and their curves: what the brokers have stored of the last hour, then what this page has seen.
import { ask } from "./api.js";
import { addLags, byLink, live, totalLag, worstAge } from "./figures.js";
import { graph } from "./graph.js";
import { root } from "./list.js";
import { state } from "./state.js";

export const every = 2000; // ms between two looks

export const historyMax = 60; // looks kept for the curves of lag

/** @typedef {{at: number, lag: import("./types.js").Lag, age: number | null}} Look */

/** @type {Map<string, Look[]>} */
export const past = new Map(); // link -> looks {at, lag, age}, newest last

/** @param {import("./types.js").Seen} now */
export function remember(now) {
  const names = new Set(now.links.map((l) => l.link_name));
  for (const name of past.keys()) {
    if (!names.has(name)) past.delete(name);
  }
  const mirrored = byLink(now.mirrors.filter(live));
  for (const name of names) {
    const mirrors = mirrored.get(name) || [];
    const looks = past.get(name) || [];
    looks.push({ at: Date.now(), lag: addLags(mirrors.map(totalLag)), age: worstAge(mirrors) });
    past.set(name, looks.slice(-historyMax));
  }
}

const minute = 60000; // ms

/** @type {Map<string, Look[]>} */
let stored = new Map(); // link -> a look for each minute, from its first value on
let recalledAt = 0;

// recall reads the stored values once a minute. If that fails, the graphs have only what this page has seen.
export async function recall() {
  if (Date.now() - recalledAt < minute) return;
  recalledAt = Date.now();
  /** @type {import("./types.js").Trends | null} */
  const trends = await ask(root() + "/trends?minutes=60").catch(() => /** @type {null} */ (null));
  if (!trends) return;
  // Without the part of a broker, a sum would be too low.
  const links = trends.metadata.missing ? [] : trends.data.filter((t) => t.subject === "LINK");
  stored = new Map(links.map((t) => {
    const looks = (t.rpo_ms || t.lag || []).map((_, i) => ({ at: trends.start_time_ms + i * trends.interval_ms + state.ahead,
      lag: { records: t.lag?.[i] ?? 0, unknown: (t.lag?.[i] ?? null) === null }, age: t.rpo_ms?.[i] ?? null }));
    return [t.link_name, looks.slice(Math.max(0, looks.findIndex((l) => !l.lag.unknown || l.age !== null)))];
  }));
}

/** looksOf returns all looks at a link, oldest first. @param {string} link */
export function looksOf(link) {
  const seen = past.get(link);
  return seen && [...(stored.get(link) || []).filter((l) => l.at < seen[0].at), ...seen];
}

// plot draws one number of a link, over at least two minutes.
/** @param {string} title @param {Look[]} looks @param {(look: Look) => number | null} value @param {(value: number | null) => string} words @param {number} least */
export function plot(title, looks, value, words, least) {
  const now = looks[looks.length - 1].at, minutes = Math.min(60, Math.max(2, Math.ceil((now - looks[0].at) / minute - 0.1)));
  return graph({ title, words, least, span: minutes + " min", from: now - minutes * minute, points: looks.map((l) => ({ at: l.at, value: value(l) })) });
}
