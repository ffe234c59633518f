// Throughput, lag and RPO of a link, and their curves: what the brokers have stored of the last hour, then what this page has seen.
import { ask } from "./api.js";
import { make } from "./dom.js";
import { long, rate, seconds } from "./figures.js";
import { graph } from "./graph.js";
import { number, root } from "./list.js";
import { targetRole } from "./standby.js";
import { state } from "./state.js";

const minute = 60000; // ms
const seenMax = 60; // looks of this page that are kept

/** @typedef {{at: number, rate: number | null, lag: number | null, age: number | null}} Look */

/** history remembers the figures of a link. @param {string} link */
export function history(link) {
  /** @type {Look[]} */
  let stored = [], seen = /** @type {Look[]} */ ([]), recalledAt = 0;
  // If this fails, the graphs have only what the page has seen.
  const recall = async () => {
    recalledAt = Date.now();
    /** @type {import("./types.js").Trends | null} */
    const trends = await ask(root() + "/trends?minutes=60").catch(() => /** @type {null} */ (null));
    if (!trends) return;
    const t = !trends.metadata.missing && trends.data.find((one) => one.subject === "LINK" && one.link_name === link); // without a broker, a sum would be too low
    const looks = !t ? [] : (t.rpo_ms || t.lag || []).map((_, i) => ({ at: trends.start_time_ms + i * trends.interval_ms + state.ahead,
      rate: t.mirrored_bytes_per_second?.[i] ?? null, lag: t.lag?.[i] ?? null, age: t.rpo_ms?.[i] ?? null }));
    stored = looks.slice(Math.max(0, looks.findIndex((l) => l.lag !== null || l.age !== null)));
  };
  /** add returns the graphs with one more look. They begin at the first value. @param {import("./types.js").LinkStatus} s */
  return (s) => {
    const target = s.flow?.target, flow = target || s.flow; // the brokers store only the figures of their own copy
    if (!target && Date.now() - recalledAt > minute) recall(); // the next refresh shows it
    seen = [...seen, { at: Date.now(), rate: flow?.bytes_per_second ?? null, lag: flow?.lag ?? null, age: (target || s).rpo_ms ?? null }].slice(-seenMax);
    const looks = [...stored.filter((l) => l.at < seen[0].at), ...seen];
    /** @param {string} title @param {"rate" | "lag" | "age"} of @param {(value: number | null) => string} words @param {number} least */
    const plot = (title, of, words, least) => {
      const points = looks.slice(Math.max(0, looks.findIndex((l) => l[of] !== null))).map((l) => ({ at: l.at, value: l[of] }));
      return graph({ title, words, least, points, from: points[0].at, span: long(Date.now() - points[0].at) });
    };
    return make("div", "plots", plot(target ? "Throughput to " + targetRole(s) : "Throughput", "rate", (n) => n === null ? "none seen" : rate(n), 1000), plot("Lag in records", "lag", number, 10),
      plot(s.not_a_standby ? "Time behind the source (RPO)" : "RPO: what a failover could lose", "age", seconds, 1000));
  };
}
