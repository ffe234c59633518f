// The pages about brokers.
import { ask, lacks, send } from "./api.js";
import { configsCard } from "./configs.js";
import { sure } from "./dialog.js";
import { button, card, message, whyOff } from "./form.js";
import { again, back, figuresEvery, listed, number, pageLink, root, words } from "./list.js";

/** @param {any} box @param {string} id */
export async function brokersPage(box, id) {
  if (id) {
    const configs = await configsCard("Configs of broker " + id, root() + "/brokers/" + encodeURIComponent(id), lacks("ALTER_CONFIGS"));
    box.replaceChildren(back("brokers", "All brokers"), configs.node);
    again(box, figuresEvery, configs.refresh);
    return;
  }
  const brokers = await readBrokers(), said = message(), several = brokers.length > 1 || brokers.some(drains), denied = lacks("ALTER_CONFIGS");
  /** @returns {Promise<void>} */
  const refresh = async () => list.update(await readBrokers());
  const action = (/** @type {any} */ b) => button((drains(b) ? "Undrain" : "Drain") + " broker " + b.broker_id, async () => {
    if (!drains(b) && !await sure("Drain broker " + b.broker_id + "?", ["Its partitions move to the other brokers. It gets none until you undrain it."], "Move partitions", true)) return;
    try {
      await send(drains(b) ? "DELETE" : "POST", root() + "/brokers/" + b.broker_id + "/drain", undefined);
      said.say("Partitions move " + (drains(b) ? "back to" : "away from") + " broker " + b.broker_id + ".");
      await refresh();
    } catch (error) {
      said.say(error.message, "bad");
    }
  }, "", denied);
  const list = listed({ title: "Brokers", columns: ["Broker", "State", "Partitions", "Address", "Rack", "Version", ...several ? ["Action"] : []], items: brokers, name: (b) => String(b.broker_id),
    row: (b) => [pageLink("brokers", String(b.broker_id)), words(b.state || "unknown"), number(b.partitions), b.host ? b.host + ":" + b.port : "unknown", b.rack || "none", b.version || "unknown",
      ...several ? [action(b)] : []] });
  box.replaceChildren(card("Brokers", list.node, several ? whyOff(denied) : null, said.node));
  again(box, 0, refresh);
}

/** @param {any} broker */
const drains = (broker) => broker.state === "DRAINING" || broker.state === "DRAINED";

async function readBrokers() {
  /** @type {any[]} */
  const brokers = (await ask(root() + "/brokers")).data;
  return brokers.sort((a, b) => a.broker_id - b.broker_id);
}
