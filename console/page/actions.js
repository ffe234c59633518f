// What the buttons of a link do. The broker says which to show.
import { alterLink, ask, exchange, lacks, readConfigs, send } from "./api.js";
import { some } from "./commands.js";
import { adminFields, asList } from "./connection_form.js";
import { make } from "./dom.js";
import { explanation } from "./explain.js";
import { failBackTopics } from "./failback.js";
import { count, live, several } from "./figures.js";
import { filtersIn, topicFiltersKey } from "./filters.js";
import { more, notices, press, table, whyOff } from "./form.js";
import { deleteLink } from "./link_deletion.js";
import { syncFields } from "./link_sync.js";
import { repair } from "./repair.js";
import { principalOption } from "./switch_options.js";
import { drawLines, isSwitch, protect, switchLink } from "./switch_plan.js";
import { addFilters, createMirrors, topicChoice } from "./topic_choice.js";
import { commandTopics } from "./topic_commands.js";

/** @typedef {import("./types.js").LinkPage} LinkPage @typedef {import("./types.js").Action} Action */

const findingsMax = 100;

// No acknowledgement makes a link ready while one of its clusters does not answer.
const unacceptable = ["SOURCE_NOT_READ", "TARGET_DOWN"];

/** planConfigs is the plan of a change. @param {LinkPage} page @param {Action["configs"]} configs @param {Record<string, string>} [before] the values from which a form has started */
async function planConfigs(page, configs, before) {
  if (configs.length === 0) return { nodes: [make("p", "", "Change something below, and check again to see the plan.")] };
  const { values, unchanged } = await readConfigs(page.at);
  await alterLink(page.at, configs, unchanged, true);
  const overwritten = configs.filter((c) => before && before[c.name] !== values[c.name]).map((c) => "Since you opened this form, " + c.name + " has become " + values[c.name] + ". This plan replaces that.");
  return { nodes: [drawLines("ul", configs.map((c) => c.value === null ? { verb: "Remove", text: c.name } : { verb: "Set", text: c.name + "=" + c.value })), ...notices("bad", overwritten)],
    go: [{ title: "Confirm: apply", run: async () => ["The configs of the link are changed.", ...(await alterLink(page.at, configs, unchanged)).warnings].join("\n") }] };
}

/** @param {LinkPage} page @param {Action} a */
const configure = (page, a) => page.panel.open({ title: a.title, fixed: true, check: () => planConfigs(page, a.configs) });

/** @param {LinkPage} page @param {Action} a */
async function changeSync(page, a) {
  const fields = await syncFields(page.at);
  await page.panel.open({ title: a.title, form: fields.nodes, check: async () => planConfigs(page, fields.read(), fields.before) });
}

/** @param {LinkPage} page @param {Action} a */
const acknowledge = (page, a) => page.panel.open({ title: "Accept a finding", fixed: true, check: async () => ({
  nodes: [make("p", "", "The link no longer counts this as a problem: " + a.names.join(", ") + ". To undo that, edit its config check.acknowledged.")],
  go: [{ title: "Confirm: accept", run: async () => {
    const { values, unchanged } = await readConfigs(page.at), all = new Set([...values["check.acknowledged"].split(",").filter(Boolean), ...a.names]);
    await alterLink(page.at, [{ name: "check.acknowledged", value: [...all].join(",") }], unchanged);
    return "The finding is accepted.";
  } }] }) });

/** @param {LinkPage} page */
const check = (page) => page.panel.open({ title: "Check of link " + page.name, check: async () => {
  const report = await ask(page.at + "/readiness?refresh=true", 60000), open = report.findings.filter((/** @type {any} */ f) => !f.acknowledged), denied = lacks("ALTER");
  const row = (/** @type {any} */ f) => {
    const accept = !unacceptable.includes(f.code) && { name: "ACKNOWLEDGE", title: "Accept", names: [f.acknowledgement], denied }, fix = f.action && f.action.name !== "CHECK" && { ...f.action, denied };
    return [make("span", "badge " + (f.severity === "ERROR" ? "bad" : "wait"), f.severity.toLowerCase()),
      make("span", "", f.subject ? make("b", "", f.subject + ": ") : null, f.message, fix ? null : make("span", "line quiet", f.fix), ...explanation(f.code, f.subject)),
      make("div", "buttons", ...[fix, accept].filter(Boolean).map((one) => actionButton(page, one, "small")))];
  };
  return { nodes: [make("p", "", "The link is " + (report.ready ? "" : "not ") + "ready for " + (report.ready_for || "a failover") + "." + (open.length > findingsMax ? " These are the first " + findingsMax + " of " + count(open.length) + " findings." : "")),
    open.length ? table("Findings", ["Severity", "Finding", "Action"], open.slice(0, findingsMax).map(row)) : null, open.length ? whyOff(denied) : null] };
} });

/** @param {LinkPage} page @param {Action} a */
const follow = (page, a) => page.panel.open({ title: a.title, check: async () => {
  const plan = await send("POST", page.at + "/source:follow?validate_only=true", { topics: a.names }, 120000);
  if (plan.lines.length === 0) return { nodes: [make("p", "", "The link keeps nothing that the source has lost.")] };
  return { nodes: [make("p", "", "This cluster gives up what only it still has. This cannot be undone."), drawLines("ul", plan.lines)],
    go: [{ title: "Confirm: give up", classes: "main grave", run: () => send("POST", page.at + "/source:follow", { topics: a.names, plan_id: plan.id }, 120000).then(() => "The link follows its source again.") }] };
} });

/** @param {LinkPage} page @param {Action} a */
async function fence(page, a) {
  const lifts = a.name === "UNFENCE", admin = await adminFields(page.at, "This needs a user that may change ACLs on the source. Without one, the link's stored credentials are used.");
  const principal = principalOption();
  await page.panel.open({ title: a.title, form: [admin.node, more([principal.node])], check: async () => {
    const request = { topic_names: a.names, configs: admin.read(), principal: principal.read() }, path = page.at + "/fences:" + (lifts ? "delete" : "create");
    const { body, unchanged } = await exchange("POST", path + "?validate_only=true", request, {}, 120000);
    /** @type {{source_topic_name: string, locked_out: string[], warnings?: string[]}[]} */
    const fences = body.data;
    if (fences.length === 0) return { nodes: [make("p", "", lifts ? "The link has no fence." : "No topic can be fenced now.")] };
    return { nodes: [make("p", "", lifts ? "This removes hawser's ACLs from the source. Producers can then write to these topics there again:" : "This adds ACLs on the source that deny writes to these topics:"),
      make("p", "", some(fences.map((f) => f.source_topic_name)).join(", ")), ...notices("wait", [...new Set(fences.flatMap((f) => f.warnings || []))])],
    go: [{ title: lifts ? "Confirm: lift the fence" : "Confirm: fence", run: () => exchange("POST", path, request, unchanged, 120000).then(() => lifts ? "The fence is being lifted." : "The source is being fenced.") }] };
  } });
}

/** @param {Record<string, string>} configs */
const createsMirrors = (configs) => configs["auto.create.mirror.topics.enable"].trim().toLowerCase() === "true";

/** mirrorByFilters asks first if the link would mirror less afterwards. @param {LinkPage} page @param {Record<string, string>} chosen */
async function mirrorByFilters(page, chosen) {
  const { values, unchanged } = await readConfigs(page.at);
  const { configs, narrows, excluded } = addFilters(chosen, filtersIn(values, topicFiltersKey), createsMirrors(values));
  const run = async () => {
    await alterLink(page.at, asList(configs), unchanged);
    return "The link now creates these mirror topics, and finds new ones by itself." + (excluded.length ? " Its filters still exclude " + some(excluded).join(", ") + "." : "");
  };
  return narrows.length === 0 ? run() : { go: [{ title: "Confirm: exclude", classes: "main grave", run }],
    nodes: notices("bad", ["An exception applies to all filters of the link. It will no longer mirror new topics that start with " + narrows.join(", ") + ", and they will have no copy on this cluster."]) };
}

/** @param {LinkPage} page */
const addTopics = (page) => page.panel.open({ title: "Add topics", fixed: true, check: async () => {
  const [list, { values }] = await Promise.all([ask(page.at + "/source-topics", 30000), readConfigs(page.at)]);
  const choice = topicChoice(list.data, "", "hand", new Set(page.mirrors.filter(live).map((m) => m.source_topic_name)), filtersIn(values, topicFiltersKey));
  const run = async (/** @type {(text: string) => void} */ say) => {
    const { configs, topics } = choice.read();
    if (Object.keys(configs).length > 0) return mirrorByFilters(page, configs);
    if (topics.length === 0) throw new Error("Select at least one source topic.");
    const failed = await createMirrors(page.at, topics, say), says = "Created " + count(topics.length - failed.length) + " of " + several(topics.length, "mirror topic") + ".";
    return failed.length ? { nodes: [make("p", "", says), ...notices("bad", some(failed))] } : says;
  };
  return { nodes: [choice.node, createsMirrors(values) ? make("p", "quiet", "The link has filters for new topics. All topics and Topics by prefix add to them.") : null], go: [{ title: "Mirror these topics", run }] };
} });

/** @type {Record<string, (page: LinkPage, a: Action, offer: (other: Action) => any) => any>} */
const runs = {
  PROTECT: protect, REPAIR: repair, CHOOSE: repair, FOLLOW: follow, FENCE: fence, UNFENCE: fence, CONFIGURE: configure, CHANGE_SYNC: changeSync, ACKNOWLEDGE: acknowledge, CHECK: check,
  ADD_TOPICS: addTopics, DELETE_LINK: deleteLink, MIRROR_AGAIN: (page, a) => failBackTopics(page, a.names || [], true),
  PROMOTE: (page, a) => commandTopics(page, "promote", a.names), RESUME: (page, a) => commandTopics(page, "resume", a.names || []),
  SHOW_TOPICS: (page) => page.reveal("topics"), SHOW_SETTINGS: (page) => page.reveal("settings"),
};

/** guarded shows the error of an action that fails before it has a plan. @param {LinkPage} page @param {() => any} act */
export const guarded = (page, act) => async () => {
  try {
    await act();
  } catch (e) {
    page.panel.tell(e.message, "bad");
  }
};

/** @param {LinkPage} page @param {Action} a @param {string} classes @param {string} [place] tells two buttons of one action apart */
export function actionButton(page, a, classes, place) {
  const run = isSwitch(a.name) ? switchLink : runs[a.name];
  return run ? press(a.title, (place || "") + a.name, guarded(page, () => run(page, a, (other) => actionButton(page, other, "", "plan "))), classes, a.denied) : null; // a newer broker may know more actions
}
