// The settings of a link: its tasks, its connection and configs, and its deletion. They are read when they are opened.
import { actionButton } from "./actions.js";
import { ask, send } from "./api.js";
import { configsCard } from "./configs.js";
import { asList, connectionFields } from "./connection_form.js";
import { make, patch, refocus } from "./dom.js";
import { attempt, checkbox, message, press, whyOff } from "./form.js";
import { pageLink } from "./list.js";
import { hasSwitched, isPair, sourceName, targetName } from "./standby.js";
import { badge, purposes } from "./status.js";
import { nextStep } from "./steps.js";

/** @typedef {import("./types.js").LinkPage} LinkPage */

/** @param {LinkPage} page */
function drawTasks({ link, status }) {
  // After a failover, the advice of a task is wrong: it would delete a live topic to mirror the old one.
  const failedOver = hasSwitched(status) || status?.live === "HERE" && status.topics_here > 0, tasks = link.tasks || [], off = tasks.filter((one) => one.state === "NOT_CONFIGURED");
  const item = (/** @type {import("./types.js").Task} */ task) => make("li", "", task.task_name + " ", badge(task.state), ...task.state.startsWith("LINK_") || failedOver ? [] :
    task.errors.slice(0, 5).flatMap((e) => [make("span", "why", e.error_code + ": " + e.error_message), ...nextStep(e.error_code, e.error_message)]));
  return make("ul", "tasks", make("li", "", "Connection ", badge(link.link_state), ...link.link_error_message ? [make("span", "why", link.link_error_message), ...nextStep(link.link_error, link.link_error_message)] : []),
    ...tasks.filter((one) => !off.includes(one)).map(item), off.length ? make("li", "quiet", "Not configured: " + off.map((one) => one.task_name).join(", ")) : null);
}

/** drawReversal says that the states belong to one Kafka, and the fields of the connection to the other. @param {LinkPage} page */
function drawReversal({ status }) {
  if (!status?.clusters?.reversed) return null;
  return make("p", "", "These states are those of the connection to " + sourceName(status) + ". To change that connection, open the settings of ",
    pageLink("link", status.clusters.target_link), ". The fields below are for " + targetName(status) + ".");
}

/** @param {LinkPage} page */
function drawChanges(page) {
  const denied = page.denied, other = Object.keys(purposes).filter((one) => one !== page.status?.purpose && one !== "standby" && !isPair(page.status));
  const actions = page.link.destination_cluster_id ? [] : [{ name: "PROTECT", title: page.status?.protects || isPair(page.status) ? "Change the protection" : "Make it a standby", denied },
    ...other.map((one) => ({ name: "CONFIGURE", title: "Use it for " + one, configs: [{ name: "link.purpose", value: one }], denied }))];
  return make("div", "buttons", ...actions.map((a) => actionButton(page, a, "", "settings " + a.title)), actionButton(page, { name: "DELETE_LINK", title: "Delete this link", denied }, "grave", "settings "), whyOff(denied));
}

/** @param {LinkPage} page @param {Record<string, string>} now @param {ReturnType<typeof message>} said @param {() => Promise<void>} saved */
function connectionForm(page, now, said, saved) {
  const fields = connectionFields(now), blind = checkbox("Save without a test, for a cluster that is down");
  /** @param {boolean} only test the connection only */
  const request = (only) => () => attempt(said, async () => {
    const data = asList(fields.read()).filter((c) => c.value !== now[c.name]);
    if (data.length === 0) data.push({ name: "security.protocol", value: now["security.protocol"] }); // a request needs a config
    said.say("Connecting to every source broker …");
    await send("PUT", page.at + "/configs:alter?validate_link=" + (only || !blind.box.checked), { data, validate_only: only });
    if (!only) await saved();
    said.say(only ? "The connection works. Nothing was saved." : "The connection is saved.", "good");
  });
  const target = page.status?.clusters?.target_link;
  const how = now["connection.mode"] === "INBOUND" ? "The other cluster opens the connections." : "Connects to " + now["bootstrap.servers"] + " with " + now["security.protocol"] + ".";
  return [make("h3", "", "Connection"), make("p", "quiet", how + " Passwords, keys and certificates are never shown. Leave their fields empty to keep them."),
    target ? make("p", "quiet", "The connection to the other Kafka is in the settings of ", pageLink("link", target), ".") : "", ...fields.nodes, make("div", "field", blind.node), fields.more,
    make("div", "buttons last", press("Save connection", "save connection", request(false), "", page.denied), press("Test connection", "test connection", request(true), "", page.denied))];
}

/** @param {LinkPage} page */
export function settingsCard(page) {
  const current = make("div"), connection = make("div"), configs = make("div", "nested"), said = message(), title = make("summary", "", "Settings");
  const node = make("details", "card settings", title, make("div", "inside", current, connection, said.node, configs));
  // Each of the two parts shows what the other one changes.
  const drawConfigs = async () => configs.replaceChildren(await configsCard("Configs", page.at, drawConnection, page.denied));
  const drawConnection = async () => {
    const now = Object.fromEntries((await ask(page.at + "/configs")).data.filter((/** @type {any} */ c) => !c.is_sensitive).map((/** @type {any} */ c) => [c.name, c.value]));
    connection.replaceChildren(...connectionForm(page, now, said, async () => {
      await Promise.all([drawConnection(), drawConfigs()]);
      refocus("save connection");
    }));
  };
  const draw = () => node.open && patch(current, drawTasks(page), drawReversal(page), drawChanges(page));
  title.dataset.id = "settings";
  node.addEventListener("toggle", () => {
    draw();
    if (node.open) attempt(said, async () => void await Promise.all([drawConnection(), drawConfigs()]));
  });
  return { node, draw };
}
