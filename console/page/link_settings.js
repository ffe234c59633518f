// The settings of a link: its tasks, its connection and configs, and its deletion. They are read when they are opened.
import { actionButton } from "./actions.js";
import { linkPath, readConfigs, send } from "./api.js";
import { configsCard } from "./configs.js";
import { asList, connectionFields } from "./connection_form.js";
import { make, patch, refocus } from "./dom.js";
import { attempt, button, checkbox, formFor, message, named, whyOff } from "./form.js";
import { pageLink } from "./list.js";
import { hasSwitched, isPair, sourceName, targetName, targetSide } from "./standby.js";
import { state } from "./state.js";
import { badge, purposes } from "./status.js";
import { nextStep } from "./steps.js";

/** @typedef {import("./types.js").LinkPage} LinkPage */

/** drawState has no next step for the link to a standby, because those steps are meant for a source. @param {import("./types.js").Link} link */
const drawState = (link) => ["Connection ", badge(link.link_state), link.link_error_message ? make("span", "why", link.link_error_message) : null,
  ...link.link_error_message && !link.destination_cluster_id ? nextStep(link.link_error, link.link_error_message) : []];

/** @param {LinkPage} page */
function drawTasks({ link, status }) {
  // After a failover, the advice of a task is wrong: it would delete a live topic to mirror the old one.
  const failedOver = hasSwitched(status) || status?.live === "HERE" && status.topics_here > 0, tasks = link.tasks || [], off = tasks.filter((one) => one.state === "NOT_CONFIGURED");
  const item = (/** @type {import("./types.js").Task} */ task) => make("li", "", task.task_name + " ", badge(task.state), ...task.state.startsWith("LINK_") || failedOver ? [] :
    task.errors.slice(0, 5).flatMap((e) => [make("span", "why", e.error_code + ": " + e.error_message), ...nextStep(e.error_code, e.error_message)]));
  return make("ul", "tasks", isPair(status) ? null : make("li", "", ...drawState(link)),
    ...tasks.filter((one) => !off.includes(one)).map(item), off.length ? make("li", "quiet", "Not configured: " + off.map((one) => one.task_name).join(", ")) : null);
}

/** @param {LinkPage} page */
function drawChanges(page) {
  const denied = page.denied, other = Object.keys(purposes).filter((one) => one !== page.status?.purpose && one !== "standby" && !isPair(page.status));
  const actions = page.link.destination_cluster_id ? [] : [{ name: "PROTECT", title: page.status?.protects || isPair(page.status) ? "Change the protection" : "Make it a standby", denied },
    { name: "CHANGE_SYNC", title: "Change what is copied", denied },
    ...other.map((one) => ({ name: "CONFIGURE", title: "Use it for " + one, configs: [{ name: "link.purpose", value: one }], denied }))];
  return make("div", "buttons", ...actions.map((a) => actionButton(page, a, "", "settings " + a.title)), actionButton(page, { name: "DELETE_LINK", title: "Delete this link", denied }, "grave", "settings "), whyOff(denied));
}

// A pair is stored as two links, and the configs of each stay with the Kafka that was typed for it. But the state of the page's link is always
// that of the live Kafka. kafkaOf returns the Kafka whose configs a link has, with its present role and state.
/** @param {LinkPage} page @param {string} link */
function kafkaOf({ name, link: own, status: s }, link) {
  const isSource = (link === name) !== Boolean(s.clusters.reversed);
  if (isSource) return { name: sourceName(s), role: s.view?.source.role, link: own };
  return { name: targetName(s), role: targetSide(s)?.role, link: state.seen.links.find((l) => l.link_name === s.clusters.target_link) };
}

/** connectionPart has the connection and the configs of the page's link, or of its link to a standby. @param {LinkPage} page @param {string} link */
async function connectionPart(page, link) {
  const at = linkPath(link), head = make("div"), form = make("div"), said = message(), pair = isPair(page.status);
  let isTyped = false;
  /** @param {boolean} [keepsInput] the person can also click into the form, or begin to type, while the configs are read */
  const drawForm = async (keepsInput) => {
    const now = (await readConfigs(at)).values;
    const isInUse = isTyped || form.contains(document.activeElement);
    if (keepsInput && isInUse) return;
    const fields = connectionFields(now, pair ? "Kafka" : "Source"), blind = checkbox("Save without a test, for a cluster that is down");
    /** @param {boolean} only test the connection only */
    const request = (only) => () => attempt(said, async () => {
      const data = asList(fields.read()).filter((c) => c.value !== now[c.name]);
      said.say("Connecting to every broker …");
      await send("PUT", at + "/configs:alter?validate_link=" + (only || !blind.box.checked), { data, validate_only: only });
      if (!only) await Promise.all([drawForm(), configs.refresh()]).then(() => refocus(save.dataset.id));
      said.say(only ? "The connection works. Nothing was saved." : "The connection is saved.", "good");
    });
    const act = (/** @type {string} */ title, /** @type {boolean} */ only) => named(button(title, request(only), "", page.denied), title + (pair ? " to " + kafkaOf(page, link).name : ""));
    const accepts = now["connection.mode"] === "INBOUND", save = act("Save connection", false), target = !pair && page.status?.clusters?.target_link;
    const how = accepts ? "The other cluster opens the connections." : "Connects to " + now["bootstrap.servers"] + " with " + now["security.protocol"] + ".";
    isTyped = false;
    form.replaceChildren(make("p", "quiet", how + " Passwords, keys and certificates are never shown. Leave their fields empty to keep them."),
      target ? make("p", "quiet", "The connection to the other Kafka is in the settings of ", pageLink("link", target), ".") : "",
      formFor(save, ...fields.nodes, make("div", "field", blind.node), fields.more, make("div", "buttons last", save, accepts ? null : act("Test connection", true))));
  };
  form.addEventListener("input", () => isTyped = true);
  const [configs] = await Promise.all([configsCard(pair ? "Configs of link " + link : "Configs", at, page.denied, () => drawForm(true)), drawForm()]);
  const draw = () => {
    const kafka = pair && isPair(page.status) && kafkaOf(page, link);
    patch(head, make("h3", "", kafka ? "Kafka " + kafka.name : "Connection"), kafka && kafka.link ? make("p", "", make("b", "", kafka.role + ". "), ...drawState(kafka.link)) : null);
  };
  return { node: make("section", "", head, form, said.node), configs, draw };
}

/** @param {LinkPage} page */
export function settingsCard(page) {
  const current = make("div"), below = make("div"), said = message(), title = make("summary", "", "Settings");
  const node = make("details", "card settings", title, make("div", "inside", current, said.node, below));
  /** @type {Awaited<ReturnType<typeof connectionPart>>[]} */
  let parts = [];
  const draw = () => {
    if (!node.open) return;
    patch(current, drawTasks(page), drawChanges(page));
    for (const part of parts) part.draw();
  };
  title.dataset.id = "settings";
  node.addEventListener("toggle", () => {
    draw();
    if (!node.open) return;
    attempt(said, async () => {
      parts = await Promise.all([page.name, ...isPair(page.status) ? [page.status.clusters.target_link] : []].map((link) => connectionPart(page, link)));
      below.replaceChildren(...parts.map((part) => part.node), ...parts.map((part) => make("div", "nested", part.configs.node)));
      said.say("");
      draw();
    });
  });
  return { node, draw, refresh: () => Promise.all(node.open ? parts.map((part) => part.configs.refresh()) : []) };
}
