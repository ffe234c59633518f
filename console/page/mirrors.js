// The table of the mirror topics of a link.
import { grave, names, commandsFor } from "./commands.js";
import { make } from "./dom.js";
import { age, bytes, count, key, lagOf, lagWords, live, maxLag, seconds, since, totalLag } from "./figures.js";
import { utc } from "./recovery.js";
import { opened, state } from "./state.js";
import { bothWays, mood, topicBadge } from "./status.js";
import { nextStep } from "./steps.js";

/** @param {import("./types.js").Mirror} m @param {string} said */
export function drawParts(m, said) {
  const box = make("div", "parts");
  for (const l of m.mirror_lags) {
    const wrong = l.error_message || l.records_lost;
    const part = make("span", "part" + (wrong ? " bad" : l.lag > 0 ? " wait" : ""), "p" + l.partition + ": " + "lag " + lagWords(lagOf(l)) + (live(m) ? "" : " when it was stopped") + ", " +
      (l.last_source_fetch_offset >= 0 ? "read up to offset " + count(l.last_source_fetch_offset) : l.source_end_offset === 0 ? "the source partition is empty" : "nothing read yet"));
    if (l.records_lost) part.append(", " + count(l.records_lost) + " lost: the source deleted them before they were mirrored");
    if (l.error_message && !said.includes(l.error_message.replace(/^partition \d+: /, ""))) part.append(": " + l.error_message);
    box.append(part);
  }
  return box;
}

/** @param {import("./types.js").Mirror} m */
export function drawCommands(m) {
  const box = make("div", "buttons");
  for (const verb of commandsFor(m.mirror_status, bothWays(state.seen.links.find((l) => l.link_name === m.link_name)))) {
    const button = make("button", "button" + (grave(verb) ? " grave" : ""), names[verb]);
    button.type = "button";
    button.dataset.command = verb;
    button.dataset.of = key(m);
    button.dataset.id = verb + " " + key(m);
    box.append(button);
  }
  return box;
}

// figuresOf returns the highest lag of a partition, the lag and the RPO. Those of a stopped mirror topic are from the past.
/** @param {import("./types.js").Mirror} m */
function figuresOf(m) {
  if (live(m)) return [lagWords(maxLag(m)), lagWords(totalLag(m)), seconds(age(m))];
  return ["–", !m.failback ? "–" : m.failback.lag < 0 ? "unknown" : count(m.failback.lag) + " to copy back", "–"];
}

// drawMirror draws a row, and one below it when it is opened. said is what the link's note says already: a thousand mirrors need not repeat it.
/** @param {import("./types.js").Mirror} m @param {string} said */
export function drawMirror(m, said) {
  const open = opened.has(key(m));
  const toggle = make("button", "", m.mirror_topic_name);
  toggle.type = "button";
  toggle.dataset.mirror = key(m);
  toggle.dataset.id = "mirror " + key(m);
  toggle.setAttribute("aria-expanded", String(open));
  const state = make("td", "", topicBadge(m));
  if (m.mirror_topic_error !== "NO_ERROR" && m.mirror_topic_error !== "NOT_SET" && !(m.mirror_topic_error_message && said.includes(m.mirror_topic_error_message))) {
    state.append(make("span", "why", m.mirror_topic_error + (m.mirror_topic_error_message ? ": " + m.mirror_topic_error_message : "")));
  }
  const name = make("td", "name", toggle);
  if (m.source_topic_name !== m.mirror_topic_name) name.append(make("span", "quiet", "of " + m.source_topic_name));
  const row = make("tr", "", name, state, make("td", "n wide", since(m.state_time_ms)), make("td", "n wide", count(m.num_partitions)),
    ...figuresOf(m).map((text, i) => make("td", i === 0 ? "n wide" : "n", text)));
  if (!open) return [row];
  const cell = make("td", "", drawCommands(m), ...nextStep(m.mirror_topic_error, m.mirror_topic_error_message), drawParts(m, said + (m.mirror_topic_error_message || "")));
  if (!live(m)) cell.append(make("p", "quiet", "RPO when mirroring stopped: " + seconds(age(m)) + "."));
  const kept = m.recovery_window;
  if (kept) cell.append(make("p", "quiet", "A failover can go back to " + utc(kept.earliest_ms) + "." + (kept.bytes === undefined ? "" : " The recovery window keeps about " + bytes(kept.bytes) + " for that.")));
  cell.colSpan = 7;
  return [row, make("tr", "opened", cell)];
}

// orders of the columns that mirrors are sorted by; the first one is by name otherwise, as they come.
/** @type {Record<string, (a: import("./types.js").Mirror, b: import("./types.js").Mirror) => number>} */
export const sorts = {
  trouble: (a, b) => weight(b) - weight(a),
  name: () => 0,
  lag: (a, b) => lagWeight(b) - lagWeight(a),
  rpo: (a, b) => ageWeight(b) - ageWeight(a),
};

// What is unknown may be the worst, so it comes first. What is stopped comes last.
/** @param {import("./types.js").Mirror} m */
export const lagWeight = (m) => !live(m) ? -1 : totalLag(m).unknown ? Number.MAX_VALUE : totalLag(m).records;

/** @param {import("./types.js").Mirror} m */
export const ageWeight = (m) => !live(m) ? -1 : age(m) === null ? Number.MAX_VALUE : age(m);

/** @param {import("./types.js").Mirror} m */
export const weight = (m) => mood(m.mirror_status) === "bad" ? 2 : mood(m.mirror_status) === "wait" ? 1 : 0;

// title is a column's, which sorts by it when clicked.
/** @param {string} link @param {string} words @param {string} by @param {string} classes */
export function title(link, words, by, classes) {
  const button = make("button", "sort", words);
  button.type = "button";
  button.dataset.sort = by;
  button.dataset.id = "sort " + by + " " + link;
  const cell = make("th", classes + (state.sorting === by ? " by" : ""), button);
  if (state.sorting === by) cell.setAttribute("aria-sort", by === "name" ? "ascending" : "descending");
  return cell;
}
