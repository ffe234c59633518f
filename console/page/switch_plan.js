// The plans of the actions for a whole link: protect, fail over, prepare, fail back, undo and cancel.
import { send } from "./api.js";
import { adminFields } from "./connection_form.js";
import { make } from "./dom.js";
import { explanation } from "./explain.js";
import { more, notices } from "./form.js";
import { isPair, sourceName, targetName } from "./standby.js";
import { decisions, failoverOptions, moveFailoverOptions, pairOptions, protectOptions, returnOptions } from "./switch_options.js";

/** @typedef {import("./types.js").SwitchPlan} SwitchPlan @typedef {import("./types.js").PlanLine} PlanLine @typedef {import("./types.js").LinkPage} LinkPage */

/** @type {Record<string, {path: string, go: string, grave?: boolean, asks?: object}>} */
const switches = {
  FAILOVER: { path: "failover", go: "Confirm: fail over", grave: true },
  EMERGENCY_FAILOVER: { path: "failover", go: "Confirm: fail over", grave: true, asks: { mode: "EMERGENCY" } },
  PREPARE: { path: "failback", go: "Confirm: prepare", asks: { prepare: true } },
  FAILBACK: { path: "failback", go: "Confirm: fail back", grave: true },
  EMERGENCY_FAILBACK: { path: "failback", go: "Confirm: fail back", grave: true, asks: { mode: "EMERGENCY" } },
  UNDO_FAILOVER: { path: "failback", go: "Confirm: undo", grave: true, asks: { false_alarm: true } },
  ACCEPT_CLUSTER: { path: "failback", go: "Confirm: make it the standby" },
  CANCEL: { path: "cancel", go: "Confirm: cancel" },
};

/** @param {string} name */
export const isSwitch = (name) => Object.hasOwn(switches, name);

/** @param {PlanLine} line */
const sentence = (line) => {
  const text = (line.view_text || line.text).replace(/\.?$/, ".");
  return line.verb && !line.view_text ? [make("b", "", line.verb), " " + text] : [text];
};

/** @param {string} tag @param {PlanLine[]} lines */
export const drawLines = (tag, lines) => make(tag, "steps-of-plan", ...lines.map((line) => make("li", "", ...sentence(line))));

/** duties has the place of the button among what the person must do. @param {import("./types.js").PlanParts} p @param {string} go */
function duties(p, go) {
  const at = p.duties_before || 0;
  return go && p.duties.length ? [...p.duties.slice(0, at), { verb: "Press", text: "“" + go + "” below" }, ...p.duties.slice(at)] : p.duties;
}

/** @param {SwitchPlan} plan @param {string} go the button that moves the writes, if the plan has one */
function drawParts(plan, go) {
  const p = plan.parts, each = [...(plan.topics || []).filter((t) => t.changes).map((t) => ({ verb: t.topic_name, text: t.changes.join(" ") })), ...plan.acls || []];
  const part = (/** @type {string} */ title, /** @type {string} */ tag, /** @type {PlanLine[]} */ lines, /** @type {string} */ classes) =>
    make("div", "part-of-plan " + (lines.length ? classes : ""), make("h3", "", title), lines.length ? drawLines(tag, lines) : make("p", "", "Nothing."));
  return [make("p", "", [p.title, p.summary].filter(Boolean).join(" ")),
    make("div", "parts-of-plan", part("What you can lose", "ul", p.losses, "loses"), part("What you must do, in order", "ol", duties(p, go), "")),
    make("details", "own", make("summary", "", make("b", "", "What hawser does: "), p.steps_summary + ". " + (p.changes_source ? "Some of that is written to the source cluster." : "Nothing is written to the source cluster.")),
      drawLines("ul", p.steps), each.length ? make("h3", "", "Each change on the source") : null, each.length ? drawLines("ul", each) : null), ...notices("wait", p.warnings)];
}

/** @param {SwitchPlan} plan @param {string} go */
function drawPlan(plan, go) {
  const blocked = plan.obstacles.length === 0 ? [] : [make("h3", "blocked", "Blocked. Nothing was changed"),
    ...notices("bad", plan.obstacles.map((o) => (o.view_text || o.message) + (o.passing ? " This usually ends by itself." : ""))),
    ...[...new Set(plan.obstacles.map((o) => o.code))].flatMap((code) => explanation(code, "plan"))];
  const rest = plan.parts ? drawParts(plan, blocked.length || plan.done ? "" : go) : [make("p", "", plan.summary), drawLines("ul", plan.lines), ...notices("wait", plan.warnings)];
  return blocked.length ? [...blocked, plan.parts ? make("details", "", make("summary", "", "The rest of the plan"), ...rest) : make("div", "", ...rest)] : rest;
}

/** @param {LinkPage} page @param {boolean} stores */
const credentials = (page, stores) => adminFields(page.at, page.status?.has_admin ? "The link has stored credentials. Enter others only to replace them." :
  "A fence and a failback need a user that may change ACLs and write on the source." + (stores ? " The link stores these credentials." : " Without one, the link's user is tried."));

/** optionsOf is null for a command without options. @param {LinkPage} page @param {string} action @param {boolean} ofMove */
function optionsOf({ status }, action, ofMove) {
  if (["CANCEL", "UNDO_FAILOVER", "ACCEPT_CLUSTER"].includes(action)) return null;
  if (isPair(status)) return pairOptions(sourceName(status));
  if (switches[action].path === "failback") return returnOptions();
  return ofMove ? moveFailoverOptions() : failoverOptions();
}

/** @param {LinkPage} page @param {import("./types.js").Action} action @param {(other: import("./types.js").Action) => any} offer makes the button of another action */
export async function switchLink(page, action, offer) {
  const of = switches[action.name], returns = action.name === "PREPARE" || action.name === "FAILBACK", decided = decisions();
  const ofMove = of.path === "failover" && Boolean(page.status?.migration && page.status.clusters?.target_link); // it sets no fence, so it needs no login
  const options = optionsOf(page, action.name, ofMove), admin = of.path === "cancel" || ofMove ? null : await credentials(page, false);
  const accepted = action.name === "ACCEPT_CLUSTER" ? { new_cluster_id: action.names[0] } : {};
  const hasModes = of.path === "failover" || isPair(page.status) && Boolean(options); // between two Kafkas, a failback is the same switch
  /** @param {object} request @param {boolean} dry @returns {Promise<SwitchPlan>} */
  const post = (request, dry) => send("POST", page.at + "/switchover:" + of.path + "?validate_only=" + dry, of.path === "cancel" ? undefined : request, 180000);
  /** @param {SwitchPlan} plan */
  const shown = (plan) => {
    decided.add(plan.obstacles);
    if (admin && plan.obstacles.some((o) => o.code === "NEEDS_CREDENTIALS")) admin.node.open = true;
    const remedies = new Map(plan.obstacles.flatMap((o) => o.actions || []).filter((a) => a.name !== action.name).map((a) => [JSON.stringify(a), a]));
    return [...drawPlan(plan, of.grave ? of.go : ""), remedies.size ? make("div", "buttons last", ...[...remedies.values()].map(offer)) : null];
  };
  /** @param {any} request @param {SwitchPlan} plan @param {string[]} changes why it replaces an earlier one @returns {import("./panel.js").Plan} */
  const offered = (request, plan, changes) => {
    const nodes = [...notices("wait", changes), ...shown(plan)];
    if (plan.obstacles.length > 0 || plan.done) return { nodes, blocked: !plan.done, waits: !plan.done && plan.obstacles.every((o) => o.passing) };
    const deleted = [...request.recreate || [], ...request.delete || []];
    if (deleted.length > 0) nodes.push(...notices("bad", ["These topics are deleted on the source: " + deleted.join(", ") + "."]));
    const run = async () => {
      // With the mode and the risks that were shown, a failover is refused if the source has gone or returned meanwhile.
      const mode = hasModes ? { confirmed_mode: plan.mode, ...plan.mode === "PLANNED" ? { mode: plan.mode } : {} } : {};
      const result = await post({ ...request, ...mode, confirmed: plan.risks }, false), [first, ...others] = result.obstacles;
      if (first?.code === "PLAN_CHANGED") return offered(request, { ...result, obstacles: others }, ["Nothing was changed, because the plan is another one now. Read it again."]);
      return first ? { nodes: shown(result), blocked: true } : "";
    };
    const loses = of.grave && (!plan.parts || plan.parts.losses.length > 0);
    return { nodes, go: [{ title: of.go, classes: loses || deleted.length > 0 ? "main grave" : "main", run }] };
  };
  await page.panel.open({ title: action.title, form: [decided.node, admin?.node, options && more(options.nodes)], followsState: true, check: async () => {
    const request = { ...returns ? decided.read() : {}, ...options?.read(), ...of.asks, ...accepted, admin_configs: admin?.read() };
    return offered(request, await post(request, true), []);
  } });
}

/** @param {LinkPage} page @param {import("./types.js").Action} action */
export async function protect(page, action) {
  const options = protectOptions(), admin = await credentials(page, true);
  await page.panel.open({ title: action.title, form: [admin.node, more(options.nodes)], check: async () => {
    const request = { ...options.read(), admin_configs: admin.read() }, plan = await send("POST", page.at + "/protection?validate_only=true", request, 180000);
    const lines = (/** @type {string} */ verb, /** @type {string[]} */ texts) => texts.map((text) => ({ verb, text }));
    const run = () => send("POST", page.at + "/protection", request, 180000).then(() => request.only_admin ? "The credentials are stored." : "The link has the configs of a standby.");
    return { nodes: [make("p", "", request.only_admin ? "The configs of the link stay as they are." :
      "With these configs, " + (isPair(page.status) ? targetName(page.status) : "this cluster") + " is the standby of the whole source."),
      drawLines("ul", [...lines("", plan.set), ...lines("Not set:", plan.not_set)]), ...notices("wait", plan.warnings)], go: [{ title: "Confirm: apply", run }] };
  } });
}
