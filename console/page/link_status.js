// The top of the page of a link: its state, both clusters, the steps of its purpose, its findings, and what to do next.
import { actionButton, guarded } from "./actions.js";
import { ask } from "./api.js";
import { drawApplications } from "./applications.js";
import { make, save } from "./dom.js";
import { explanation } from "./explain.js";
import { bytes, count, long, rate, several } from "./figures.js";
import { press, stepList, whyOff } from "./form.js";
import { joined, pair, targetOf } from "./map.js";
import { drawCopy } from "./move.js";
import { bothWays, moods } from "./status.js";

/** @typedef {import("./types.js").LinkPage} LinkPage @typedef {import("./types.js").Line} Line */

/** @type {Record<string, [string, string]>} */
const severities = { ERROR: ["bad", "Problem"], WARNING: ["wait", "Warning"], INFO: ["", "Note"] };

/** @param {import("./types.js").SwitchProgress} p */
function drawProgress(p) {
  const bar = make("progress"), words = [p.step[0] + p.step.slice(1).toLowerCase() + ": " + count(p.topics_done) + " of " + several(p.topics, "topic")];
  Object.assign(bar, { max: Math.max(p.topics, 1), value: p.topics_done });
  bar.setAttribute("aria-label", "Topics that have finished this step");
  if (p.lag) words.push(several(p.lag, "offset") + " to copy");
  if (p.left_ms) words.push("about " + long(p.left_ms) + " left");
  return make("p", "progress", bar, words.join(", "));
}

/** @param {import("./types.js").Backlog} b @returns {Line} */
function backlogLine(b) {
  const noEnd = b.bytes_per_second === 0 ? ". The time left is unknown until records arrive." : ". That is not faster than the source grows.";
  return { severity: "INFO", text: "Copying: about " + bytes(b.bytes) + " to go, at " + rate(b.bytes_per_second) + (b.left_ms === null ? noEnd : ", for about " + long(b.left_ms) + ".") };
}

/** otherLinkLine says how to create the second half of a bidirectional link. @param {LinkPage} page @returns {Line[]} */
function otherLinkLine({ link, status }) {
  if (!bothWays(link) || !/NOT_FOUND/.test(link.remote_link_state || "")) return [];
  return [{ severity: "WARNING", text: "The other cluster has no link " + link.link_name + " yet. Create it in the console there, with the same name, both directions, and the brokers " +
    (status?.clusters?.here?.address || "of this cluster") + "." }];
}

/** taskLines names the failing tasks of a link whose status is good, because they do not endanger its purpose. @param {LinkPage} page @returns {Line[]} */
function taskLines({ link, status }) {
  if (status?.view?.mood !== "GOOD" || status.view.direction !== "HERE") return [];
  return (link.tasks || []).filter((task) => task.state === "IN_ERROR").map((task) => ({ severity: "WARNING", code: task.task_name,
    text: "The task " + task.task_name + " has an error. Topics are mirrored in spite of it.", actions: [{ name: "SHOW_SETTINGS", title: "Show the tasks" }] }));
}

/** @param {import("./types.js").Action} a */
const keyOf = (a) => JSON.stringify([a.name, a.title, a.names, a.configs]);

/** @param {LinkPage} page @param {Line} line @param {number} n @param {Set<string>} shown the actions that have a button already */
function drawLine(page, line, n, shown) {
  const [mood, word] = severities[line.severity] || severities.INFO, end = line.text.search(/\. [A-Z“]/) + 1 || line.text.length;
  const actions = page.panel.isOpen() ? [] : (line.actions || []).filter((a) => !shown.has(keyOf(a)) && shown.add(keyOf(a))).map((a) => actionButton(page, a, "small", (line.code || n) + " "));
  const code = line.severity === "INFO" ? "" : line.code;
  return make("li", "", make("span", "badge " + mood, word), make("span", "text", line.text.slice(0, end), make("span", "rest", line.text.slice(end) + (code ? " (" + code + ")" : "")), ...explanation(code, String(n))),
    make("span", "buttons", ...actions));
}

/** @param {LinkPage} page */
const reportButton = (page) => press("Download the outage report", "report",
  guarded(page, async () => save("outage-" + page.name + ".jws", (await ask(page.at + "/outage-report")).signed_report + "\n", "application/jose")), "", page.denied);

/** @param {LinkPage} page */
export function drawStatus(page) {
  const s = page.status, j = joined(page.link, s), { view } = j, title = make("h2", "verdict", view.title);
  title.tabIndex = -1;
  title.dataset.id = "state";
  // Above a plan, another action would look like the way to start it.
  const planning = page.panel.isOpen(), tasks = taskLines(page), lines = [...otherLinkLine(page), ...tasks, ...view.lines, ...s?.backlog && !view.target ? [backlogLine(s.backlog)] : []];
  const next = !planning && view.next && actionButton(page, view.next, "main large", "next ");
  const advice = !planning && view.advice && tasks.length === 0 ? make("b", "", view.advice) : null, shown = new Set(next ? [keyOf(view.next)] : []);
  const others = planning ? [] : [...view.offers.map((a) => actionButton(page, a, "")), ...s?.has_report ? [reportButton(page)] : []];
  const denied = planning || view.next?.denied ? "" : [...view.offers, ...lines.flatMap((line) => line.actions || [])].find((a) => a?.denied)?.denied;
  return make("section", "card status " + (moods[view.mood] || ""),
    make("div", "headline", make("div", "words", title, make("p", "", view.summary)), make("div", "act", next || advice ? make("span", "quiet", "Next step") : null, next || advice), next ? whyOff(view.next.denied) : null),
    drawCopy(page), make("div", "canvas", pair(j, false)),
    make("div", "padded", s?.steps && !planning ? stepList(s.steps) : null, s?.progress && s.switching ? drawProgress(s.progress) : null),
    make("ul", "findings", ...lines.map((line, n) => drawLine(page, line, n, shown))),
    make("div", "padded", s?.applications && !planning ? drawApplications(page.name, s.applications, (view.here.takes_writes ? j.here : view.target?.takes_writes ? targetOf(j) : j.other).name, page.draw) : null),
    make("div", "foot", ...others.length ? [make("span", "quiet", "Other actions"), ...others] : [], whyOff(denied)));
}
