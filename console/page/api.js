// Requests to the REST API.
import { state } from "./state.js";

// RequestError is an error response. login reports that the request needs a user, and unconfirmed that it would do more than the person has seen.
export class RequestError extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message);
    this.login = status === 401 || status === 403 && message.includes("User:ANONYMOUS");
    this.unconfirmed = status === 412;
    this.answered = true;
    this.status = status;
  }
}

/** @typedef {{body: any, unchanged: Record<string, string>, warnings: string[]}} Answer with the headers unchanged, a command runs only if the answer is still true */

// exchange asks the REST API. Its header tells the broker that the request is from this page, which has its own form for a login.
/** @param {string} method @param {string} path @param {any} [body] @param {Record<string, string>} [headers] @param {number} [limit] ms @returns {Promise<Answer>} */
export async function exchange(method, path, body, headers, limit = 30000) {
  const all = { Accept: "application/json", "X-Hawser-Console": "1", ...method === "GET" ? {} : { "Content-Type": "application/json" }, ...state.login ? { Authorization: state.login } : {}, ...headers };
  const answer = await fetch(path, { method, body: JSON.stringify(body), headers: all, credentials: state.login ? "omit" : "same-origin", signal: AbortSignal.timeout(limit) });
  const now = Date.parse(answer.headers.get("date"));
  if (now) state.ahead = Math.abs(Date.now() - now) < 3000 ? 0 : Date.now() - now; // the header has no fractions of a second
  const text = await answer.text();
  if (!answer.ok) throw new RequestError(answer.status, messageOf(text) || "HTTP " + answer.status);
  const version = answer.headers.get("etag"), warnings = answer.headers.get("warning")?.match(/"(?:[^"\\]|\\.)*"/g) || [];
  return { body: text ? JSON.parse(text) : undefined, // a response that broke off is an error, not an empty one
    unchanged: version ? { "If-Match": version } : {}, warnings: warnings.map((quoted) => quoted.slice(1, -1).replace(/\\(["\\])/g, "$1")) };
}

/** @param {string} text the body of an error */
function messageOf(text) {
  try {
    return JSON.parse(text).message;
  } catch {
    return ""; // a proxy can respond with a page
  }
}

/** @param {string} path @param {number} [limit] ms @returns {Promise<any>} */
export const ask = async (path, limit = 10000) => (await exchange("GET", path, undefined, {}, limit)).body;

/** send sends a command. @param {string} method @param {string} path @param {any} body @param {number} [limit] ms @returns {Promise<any>} */
export const send = async (method, path, body, limit) => (await exchange(method, path, body, {}, limit)).body;

/** readConfigs reads the configs below a path. values has those that are no secrets. @param {string} at */
export async function readConfigs(at) {
  const { body, unchanged } = await exchange("GET", at + "/configs");
  /** @type {import("./types.js").Config[]} */
  const list = body.data;
  return { list, unchanged, values: Object.fromEntries(list.filter((c) => !c.is_sensitive).map((c) => [c.name, c.value || ""])) };
}

/** alterLink changes configs of a link. A value of null resets one.
 * @param {string} at @param {{name: string, value: string | null}[]} configs @param {Record<string, string>} unchanged @param {boolean} [dry] */
export const alterLink = (at, configs, unchanged, dry) =>
  exchange("PUT", at + "/configs:alter", { validate_only: dry, data: configs.map((c) => c.value === null ? { name: c.name, operation: "DELETE" } : c) }, unchanged);

/** @param {string} name */
export const linkPath = (name) => state.seen.root + "/" + encodeURIComponent(name);

/** lacksOn says why the user may not do something, or is empty. @param {string[] | undefined} may @param {string} operation @param {string} resource */
export const lacksOn = (may, operation, resource) => !may || may.includes(operation) ? "" : "Your user is not allowed to " + operation + " on " + resource + ". Ask for an ALLOW ACL for this operation.";

/** @param {string} operation */
export const lacks = (operation) => lacksOn(state.seen.may, operation, "the cluster");

/** allMirrors reads the mirror topics of all links, by name. It returns null for a user who may not see links. @returns {Promise<Map<string, import("./types.js").Mirror> | null>} */
export async function allMirrors() {
  if (lacks("DESCRIBE")) return null;
  return new Map((await ask(state.seen.root + "/-/mirrors")).data.map((/** @type {import("./types.js").Mirror} */ m) => [m.mirror_topic_name, m]));
}

// statusOf reads which cluster of a link is live, and what to do next. A link that only hands out topics has no status, but one that pushes names its target.
/** @param {import("./types.js").Link} l @returns {Promise<any>} */
export async function statusOf(l) {
  if (l.destination_cluster_id) {
    const configs = await readConfigs(linkPath(l.link_name)).then((read) => read.values, () => /** @type {Record<string, string>} */ ({}));
    return configs["link.mode"] === "PUSH" ? { pushes: true, clusters: { source: { name: configs["remote.cluster.name"], address: configs["bootstrap.servers"] } } } : undefined;
  }
  return ask(linkPath(l.link_name) + "/status").catch((e) => ({ summary: "The status cannot be read: " + e.message }));
}

/** eventsOf reads the latest events of a link, or with "" of the cluster. @param {string} link @returns {Promise<import("./types.js").Event[]>} */
export async function eventsOf(link) {
  const path = "/kafka/v3/clusters/" + encodeURIComponent(state.seen.cluster) + "/events?limit=30" + (link ? "&link_name=" + encodeURIComponent(link) : "");
  // A source that fails has an event for each partition. They must not push out the one of the link.
  const lists = await Promise.all([path, path + "&partitions=false"].map((one) => ask(one).then((list) => list.data, () => /** @type {any[]} */ ([]))));
  return [...new Map(lists.flat().map((e) => [e.sequence, e])).values()].sort((a, b) => a.sequence - b.sequence);
}

// look reads what every page needs.
/** @returns {Promise<import("./types.js").Seen>} */
export async function look() {
  const failing = "The bucket or etcd of this broker does not work. Producers and mirror topics wait. ";
  const healthy = ask("/health/ready").then((health) => [health.message && failing + health.message, health.restore].filter(Boolean).join(" "), () => "");
  const [own] = (await ask("/kafka/v3/clusters?include_authorized_operations=true")).data, root = "/kafka/v3/clusters/" + encodeURIComponent(own.cluster_id) + "/links";
  // A user without DESCRIBE on the cluster still has topics and groups. Somebody who has not logged in gets the form instead.
  const links = await ask(root).then((list) => list.data, (e) => e.status === 403 && !e.login ? /** @type {any[]} */ ([]) : Promise.reject(e));
  return { cluster: own.cluster_id, may: own.authorized_operations, createsTopics: Boolean(own.creates_topics), root, links, trouble: await healthy };
}
