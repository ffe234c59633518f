// The banners that say which cluster of a link is live, whether it has a standby, and what to do next.
import { ask } from "./api.js";
import { drawApplications } from "./applications.js";
import { $, focused, make, refocus, save } from "./dom.js";
import { bytes, count, long, rate } from "./figures.js";
import { button } from "./form.js";
import { state } from "./state.js";

/** @typedef {import("./types.js").LinkStatus} LinkStatus */

/** @type {Record<string, string>} */
export const actionNames = { protect: "Protect", failover: "Fail over", prepare: "Prepare the failback", failback: "Fail back", repair: "Repair", cancel: "Cancel" };

/** @type {Map<string, string>} */
const reportErrors = new Map(); // by link

// leftSource reports whether topics of a link have moved here. The live side of a new bidirectional link has none.
/** @param {LinkStatus | undefined} s */
export const leftSource = (s) => Boolean(s && s.live !== "SOURCE" && (s.topics_here > 0 || s.failover_ms));

// matters is false for a link without a purpose that only mirrors some topics. Nobody expects it to be a standby.
/** @param {LinkStatus} s */
export const matters = (s) => s.protects || Boolean(s.purpose) || moves(s) || s.state === "UNKNOWN" || leftSource(s);

// troubled reports whether a link does not do what it is for.
/** @param {LinkStatus} s */
export const troubled = (s) => !s.has_standby && !s.not_a_standby || Boolean(s.not_a_standby && !s.healthy);

/** @param {string} link */
export const statusOf = (link) => state.seen.statuses.find((s) => s.link_name === link);

// advisesFailover reports whether the banner of a link has the only next step. That of an error could be to start a source that has lost data.
/** @param {string} link */
export function advisesFailover(link) {
  const s = statusOf(link);
  return Boolean(s && matters(s) && s.next_action === "FAILOVER");
}

/** @param {LinkStatus} s */
const moves = (s) => s.state === "FAILING_OVER" || s.state === "RETURNING";

/** @param {LinkStatus} s */
const moodOf = (s) => moves(s) || s.state === "UNKNOWN" ? "wait" : troubled(s) ? "bad" : "good";

/** @param {LinkStatus} s */
const stateWords = (s) => (s.headline || s.state).replaceAll("_", " ");

/** actionLink leads to the plan of an action. @param {string} link @param {string} action @param {string} [classes] */
export function actionLink(link, action, classes) {
  const node = make("a", "button " + (classes || ""), actionNames[action] + " …");
  node.href = "#switch/" + action + "/" + encodeURIComponent(link);
  node.dataset.id = action + " link " + link;
  node.setAttribute("aria-label", actionNames[action] + ": link " + link);
  return node;
}

/** @param {LinkStatus} s */
const repairable = (s) => s.state !== "SOURCE_DOWN" && s.causes.some((c) => ["RECORDS_HELD_BACK", "RECORDS_STRANDED", "SOURCE_TOPIC_DELETED", "SOURCE_TOPIC_REPLACED"].includes(c.code));

// offered lists the actions beside the next one. The broker still checks each.
/** @param {LinkStatus} s */
function offered(s) {
  if (s.state === "UNKNOWN") return [];
  if (s.not_a_standby) return repairable(s) ? ["repair"] : [];
  if (s.state === "FAILING_OVER") return ["failover", "cancel"]; // a planned failover can become an emergency
  if (s.state === "RETURNING" || s.state === "PREPARED") return ["cancel"];
  return [...s.topics_on_source > 0 ? ["failover"] : [], ...s.topics_here > 0 ? ["failback"] : [], ...repairable(s) ? ["repair"] : []];
}

/** @param {import("./types.js").SwitchProgress} p */
function drawProgress(p) {
  const bar = make("progress");
  Object.assign(bar, { max: Math.max(p.topics, 1), value: p.topics_done });
  bar.setAttribute("aria-label", "Topics that have finished this step");
  const words = [p.step[0] + p.step.slice(1).toLowerCase() + ": " + count(p.topics_done) + " of " + count(p.topics) + (p.topics === 1 ? " topic" : " topics")];
  if (p.lag) words.push(count(p.lag) + " offsets to copy");
  if (p.left_ms) words.push("about " + long(p.left_ms) + " left");
  return make("p", "progress", bar, words.join(", "));
}

/** @param {import("./types.js").Backlog} b */
function drawBacklog(b) {
  const noEnd = b.bytes_per_second === 0 ? ". The time left is unknown until records arrive." : ". That is not faster than the source grows.";
  const end = b.left_ms === null ? noEnd : ", for about " + long(b.left_ms) + ".";
  return make("p", "", "Copying: about " + bytes(b.bytes) + " to go, at " + rate(b.bytes_per_second) + end);
}

/** @param {string} link */
function reportButton(link) {
  const node = button("Download the outage report", async () => {
    try {
      save("outage-" + link + ".jws", (await ask(state.seen.root + "/" + encodeURIComponent(link) + "/outage-report")).signed_report + "\n", "application/jose");
      reportErrors.delete(link);
    } catch (e) {
      reportErrors.set(link, "The report cannot be read: " + e.message);
    }
    drawStandby();
  });
  node.dataset.id = "report " + link;
  return node;
}

/** @param {LinkStatus} s */
function banner(s) {
  const link = s.link_name, next = (s.next_action || "").toLowerCase();
  const node = make("article", "banner " + moodOf(s), make("h2", "", make("span", "of", "Link " + link), " ", stateWords(s)), make("p", "summary", s.summary));
  node.append(...(s.details || []).map((text) => make("p", "", text)));
  if (s.causes.length > 0) node.append(make("ul", "", ...s.causes.map((c) => make("li", "", (c.severity === "WARNING" ? "Warning: " : "") + c.message))));
  if (s.progress && moves(s)) node.append(drawProgress(s.progress));
  if (s.applications && !state.planning) node.append(drawApplications(link, s.applications, drawStandby));
  if (s.backlog) node.append(drawBacklog(s.backlog));
  if (s.next_command) node.append(make("p", "", "Next: ", make("code", "", s.next_command)));
  // Above a plan, another action would look like the way to start it.
  const actions = state.planning ? [] : [...new Set([...Object.hasOwn(actionNames, next) ? [next] : [], ...offered(s)])];
  const buttons = [...actions.map((action) => actionLink(link, action, action === next ? "main" : "")), ...s.has_report ? [reportButton(link)] : []];
  if (buttons.length > 0) node.append(make("div", "buttons", ...buttons));
  if (reportErrors.has(link)) node.append(make("p", "why", reportErrors.get(link)));
  return node;
}

// drawStandby shows the banners that belong to the page of the address.
export function drawStandby() {
  if (!state.seen) return;
  const [page, ...rest] = location.hash.slice(1).split("/");
  const fits = (/** @type {LinkStatus} */ s) => {
    if (page !== "link" && page !== "switch") return matters(s) && (page === "" || page === "disaster");
    return encodeURIComponent(s.link_name) === rest.at(-1) && (matters(s) || page === "switch");
  };
  const shown = state.seen.statuses.filter(fits).sort((a, b) => Number(troubled(b)) - Number(troubled(a))), focus = focused().id;
  $("standby").replaceChildren(...shown.map(banner));
  refocus(focus);
  // A screen reader gets only the states, because the other lines change with every refresh.
  const states = shown.map((s) => "Link " + s.link_name + ": " + stateWords(s).toLowerCase() + ".").join(" ");
  if ($("states").textContent !== states) $("states").textContent = states;
}
