// What to do about the errors of links, mirror topics and tasks.
import { ask } from "./api.js";
import { make } from "./dom.js";
import { explanation } from "./explain.js";

/** @type {Map<string, string>} */
const steps = new Map(); // by error code

/** loadSteps reads the list once. Without it, errors are shown without the next step. @param {string} cluster */
export async function loadSteps(cluster) {
  const codes = await ask("/kafka/v3/clusters/" + encodeURIComponent(cluster) + "/link-error-codes").then((list) => list.data, () => /** @type {any[]} */ ([]));
  for (const one of codes) steps.set(one.error_code, one.next_step);
}

/** nextStep is a line with the next step, unless the message has it, and the entry of the code. @param {string} code @param {string} [message] */
export function nextStep(code, message) {
  const step = steps.get(code);
  const isNews = step && code !== "NO_ERROR" && !(message || "").includes(step);
  return [...isNews ? [make("span", "step", "Next step: " + step)] : [], ...explanation(code)];
}
