// Numbers of mirror topics, and how they are written. An unknown number is never shown as 0.
import { state } from "./state.js";

/** @param {number} n */
export const count = (n) => n.toLocaleString("en");

/** @param {number} n */
export function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  for (; n >= 1024 && unit < units.length - 1; unit++) n /= 1024;
  return (unit > 0 && n < 10 ? n.toFixed(1) : Math.round(n).toString()) + " " + units[unit];
}

/** rate is a number of bytes per second. @param {number | null} n */
export const rate = (n) => n === null ? "unknown" : bytes(n) + "/s";

/** @typedef {import("./types.js").Mirror} Mirror */
/** @typedef {import("./types.js").Lag} Lag */

/** @param {number} n @param {string} noun */
export const several = (n, noun) => count(n) + " " + noun + (n === 1 ? "" : "s");

/** @param {Mirror} m */
export const live = (m) => m.mirror_status !== "STOPPED"; // what a stopped one lacked then is nothing that it is behind now

// A lag is {records, unknown}: the records that are known to be missing, and whether there may be more.
/** @param {{lag: number, lag_at_least?: number}} l @returns {Lag} */
export const lagOf = (l) => ({ records: Math.max(l.lag, l.lag_at_least || 0, 0), unknown: l.lag < 0 });

/** @param {Lag[]} lags @returns {Lag} */
export const addLags = (lags) => lags.reduce((sum, l) => ({ records: sum.records + l.records, unknown: sum.unknown || l.unknown }), { records: 0, unknown: false });

/** @param {{mirror_lags: import("./types.js").PartitionLag[]}} m */
export const totalLag = (m) => addLags(m.mirror_lags.map(lagOf));

/** @param {Lag} lag */
export const lagWords = (lag) => !lag.unknown ? count(lag.records) : lag.records > 0 ? "at least " + count(lag.records) : "unknown";

// age is a mirror's RPO in ms; null for unknown. It is the server's figure: this machine's clock may differ.
/** @param {{mirror_lags: import("./types.js").PartitionLag[]}} m @returns {number | null} */
export function age(m) {
  if (m.mirror_lags.length === 0 || m.mirror_lags.some((l) => l.rpo_ms === undefined)) return null;
  return Math.max(...m.mirror_lags.map((l) => l.rpo_ms));
}

/** @param {number | null} ms */
export const seconds = (ms) => ms === null ? "unknown" : ms < 10000 ? (ms / 1000).toFixed(1) + " s" : long(ms);

/** @param {number} ms a time of the server */
export const since = (ms) => long(Date.now() - state.ahead - ms);

/** @param {number} ms */
export function long(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  if (s < 60) return s + " s";
  if (s < 3600) return Math.floor(s / 60) + " min";
  if (s < 86400) return Math.floor(s / 3600) + " h";
  return Math.floor(s / 86400) + " d";
}

// moment is a time of today, or of another day. It is in UTC, like the times in the broker's sentences.
/** @param {number} ms */
export function moment(ms) {
  const at = new Date(ms).toJSON(); // a producer can set a timestamp that is no date
  if (!at) return count(ms) + " ms";
  const [day, time] = at.split("T");
  return (new Date().toJSON().startsWith(day) ? "" : day + " ") + time.slice(0, 8) + " UTC";
}
