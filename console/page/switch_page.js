// The page of one action for a whole link: protect, fail over, prepare, fail back or cancel. It shows the plan, asks, and sends the command.
import { send } from "./api.js";
import { adminFields } from "./connection_form.js";
import { sure } from "./dialog.js";
import { make } from "./dom.js";
import { attempt, button, card, focusTitle, message } from "./form.js";
import { back } from "./list.js";
import { repairPage } from "./repair.js";
import { actionNames, drawStandby, statusOf } from "./standby.js";
import { state } from "./state.js";
import { decisions, failoverOptions, protectOptions, returnOptions } from "./switch_options.js";

/** @typedef {import("./types.js").SwitchPlan} SwitchPlan */

/** @type {Record<string, {title: string, path: string, go: string, sent: string}>} */
const actions = {
  protect: { title: "Protect the source of link ", path: "protection", go: "Protect the source", sent: "The link has the configs of a standby. The status above says what is still missing." },
  failover: { title: "Fail over link ", path: "switchover:failover", go: "Start the failover", sent: "The failover was started. The status above shows its progress and its result." },
  prepare: { title: "Prepare the failback of link ", path: "switchover:failback", go: "Start copying", sent: "The copy was started. This cluster stays live until you fail back." },
  failback: { title: "Fail back link ", path: "switchover:failback", go: "Start the failback", sent: "The failback was started. The status above shows its progress and its result." },
  cancel: { title: "Cancel the switch of link ", path: "switchover:cancel", go: "Cancel the switch", sent: "The switch was canceled." },
};

/** asPlan gives the response to protect the form of the others. @param {{set: string[], not_set: string[], warnings: string[]}} p @returns {SwitchPlan} */
function asPlan(p) {
  const lines = [...p.set.map((text) => ({ verb: "Set", text })), ...p.not_set.map((text) => ({ verb: "Not set", text }))];
  return { done: false, summary: "With these configs, this cluster is the standby of the whole source.", lines, warnings: p.warnings, obstacles: [] };
}

/** @param {SwitchPlan["lines"]} lines */
const drawLines = (lines) => make("dl", "plan", ...lines.flatMap((line) => [make("dt", "", line.verb), make("dd", "", line.text)]));

/** @param {SwitchPlan} plan */
function drawPlan(plan) {
  const nodes = plan.summary ? [make("p", "summary", plan.summary)] : [];
  if (plan.lines.length > 0) nodes.push(drawLines(plan.lines));
  const each = [...(plan.topics || []).filter((t) => t.changes).map((t) => ({ verb: t.topic_name, text: t.changes.join(" ") })), ...plan.acls || []];
  if (each.length > 0) nodes.push(make("details", "", make("summary", "", "Each change on the source"), drawLines(each)));
  if (plan.warnings.length > 0) nodes.push(make("ul", "notice wait", ...plan.warnings.map((text) => make("li", "", text))));
  if (plan.obstacles.length > 0) {
    nodes.push(make("h3", "", "Blocked. Nothing was changed"),
      make("ul", "notice bad", ...plan.obstacles.map((o) => make("li", "", o.message + (o.passing ? " This usually ends by itself." : "")))));
  }
  return nodes;
}

/** question is what the person confirms. @param {string} action @param {SwitchPlan} plan @param {any} request */
function question(action, plan, request) {
  const lines = [plan.summary];
  const planned = "This is a planned failover. " + (plan.risks?.some((risk) => risk.code === "LOSS") ? "Some topics can lose records." : "No records are lost.");
  if (action === "failover") lines.push(plan.mode === "EMERGENCY" ? "This is an emergency failover. Records that were not mirrored are lost." : planned);
  if (action === "failback") lines.push("After the copy, all topics become read-only here, and applications must move to the source.");
  const deleted = [...request.recreate || [], ...request.delete || []];
  if (deleted.length > 0) lines.push("These topics are deleted on the source: " + deleted.join(", ") + ".");
  return lines;
}

/** @param {any} box @param {string} rest the action and the link */
export async function switchPage(box, rest) {
  const [name, ...parts] = rest.split("/"), link = parts.join("/"), returns = name === "prepare" || name === "failback";
  if (name === "repair") {
    await repairPage(box, link);
    return;
  }
  if (!Object.hasOwn(actions, name)) throw new Error("The console has no action " + name + ".");
  const action = actions[name], at = state.seen.root + "/" + encodeURIComponent(link);
  const options = name === "failover" ? failoverOptions() : returns ? returnOptions() : name === "protect" ? protectOptions() : null, decided = decisions();
  const admin = name === "cancel" ? null : await adminFields(at, statusOf(link)?.has_admin ? "The link has stored credentials. Enter others only to replace them." :
    "A fence and a failback need a user that may change ACLs and write on the source." + (name === "protect" ? " The link stores these credentials." : " Without one, the link's user is tried."));
  const said = message(), shown = make("div"), go = make("span");
  const form = make("div", "", decided.node, admin?.node, options && make("details", "", make("summary", "", "More options"), ...options.nodes));
  const read = () => ({ ...options?.read(), ...returns ? { prepare: name === "prepare", ...decided.read() } : {}, admin_configs: admin?.read() });
  /** @param {any} request @param {boolean} dry @returns {Promise<SwitchPlan>} */
  const post = async (request, dry) => {
    const answer = await send("POST", at + "/" + action.path + "?validate_only=" + dry, name === "cancel" ? undefined : request, 180000);
    return name === "protect" ? asPlan(answer) : answer;
  };
  /** @param {SwitchPlan} plan */
  const show = (plan) => {
    shown.replaceChildren(...drawPlan(plan));
    decided.add(plan.obstacles);
    if (plan.obstacles.some((o) => o.code === "NEEDS_CREDENTIALS")) admin.node.open = true;
  };
  /** @param {SwitchPlan} plan @param {any} request */
  const start = (plan, request) => attempt(said, async () => {
    const grave = name === "failover" || name === "failback" || request.recreate?.length > 0 || request.delete?.length > 0;
    if (grave && !await sure(action.title + link + "?", question(name, plan, request), actionNames[name])) return;
    said.say("Sending the command …");
    // With the mode that was shown, a planned failover is refused if the source has gone meanwhile.
    const result = await post(name === "failover" ? { ...request, mode: plan.mode, confirmed: plan.risks } : { ...request, confirmed: plan.risks }, false);
    go.replaceChildren();
    show(result);
    focusTitle(whole);
    if (result.obstacles.length > 0) {
      said.say("The command was refused. Nothing was changed.", "bad");
      return;
    }
    form.remove();
    buttons.remove();
    said.say(action.sent);
    state.planning = false;
  });
  const check = () => attempt(said, async () => {
    go.replaceChildren();
    const request = read();
    said.say("Checking with both clusters. Nothing is changed …");
    const plan = await post(request, true);
    if (JSON.stringify(request) !== JSON.stringify(read())) return; // it would look like the plan of the new options
    said.say("");
    show(plan);
    if (plan.obstacles.length === 0 && !plan.done) go.append(button(action.go, () => start(plan, request), name === "failover" || name === "failback" ? "grave main" : "main"));
  });
  form.addEventListener("input", () => {
    go.replaceChildren();
    said.say("The options have changed. Check again to see their plan.");
  });
  const buttons = make("div", "buttons last", go, button("Check again", check)), whole = card(action.title + link, shown, form, buttons, said.node);
  box.replaceChildren(back("", "All links"), whole);
  if (!box.isConnected) return;
  state.planning = true;
  drawStandby();
  focusTitle(whole);
  await check();
}
