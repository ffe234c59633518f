// Requests to the REST API.
import { state } from "./state.js";

// RequestError is an error response. login reports that the request needs a user.
export class RequestError extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message);
    this.login = status === 401 || status === 403 && message.includes("User:ANONYMOUS");
    this.answered = true;
    this.status = status;
  }
}

// call asks the REST API. With a login of its own the browser's is not sent, and it does not ask for one.
/** @param {string} path @param {RequestInit} options @param {Record<string, string>} headers @param {number} limit ms @returns {Promise<any>} */
export async function call(path, options, headers, limit) {
  /** @type {RequestInit} */
  const own = state.login ? { credentials: "omit", headers: { Accept: "application/json", Authorization: state.login, ...headers } } : { headers: { Accept: "application/json", ...headers } };
  const answer = await fetch(path, { ...options, ...own, signal: AbortSignal.timeout(limit) });
  const now = Date.parse(answer.headers.get("date"));
  if (now) state.ahead = Math.abs(Date.now() - now) < 3000 ? 0 : Date.now() - now; // the header has no fractions of a second
  const text = await answer.text();
  if (answer.ok) return text ? JSON.parse(text) : undefined; // a response that broke off is an error, not an empty one
  let body = /** @type {any} */ (undefined);
  try {
    body = JSON.parse(text);
  } catch {
    // a proxy can respond with a page
  }
  throw new RequestError(answer.status, body && body.message ? body.message : "HTTP " + answer.status);
}

/** @param {string} path */
export const ask = (path) => call(path, {}, {}, 10000);

/** send sends a command. Its header tells the broker that the command is from this page.
 * @param {string} method @param {string} path @param {any} body @param {number} [limit] ms */
export const send = (method, path, body, limit) =>
  call(path, { method, body: JSON.stringify(body) }, { "Content-Type": "application/json", "X-Hawser-Console": "1" }, limit || 30000);

/** @param {string} name */
export const linkPath = (name) => state.seen.root + "/" + encodeURIComponent(name);

/** lacks says why the user may not do something with the cluster, or is empty. @param {string} operation */
export const lacks = (operation) => !state.seen.may || state.seen.may.includes(operation) ? "" : "Your user is not allowed to " + operation + " on the cluster. Ask for an ALLOW ACL for this operation.";

// statusOf reads which cluster of a link is live, and what to do next. A link that only hands out topics has no status, but one that pushes names its target.
/** @param {import("./types.js").Link} l @returns {Promise<any>} */
export async function statusOf(l) {
  if (l.destination_cluster_id) {
    /** @type {{name: string, value: string}[]} */
    const list = await ask(linkPath(l.link_name) + "/configs").then((all) => all.data, () => /** @type {any[]} */ ([]));
    const configs = Object.fromEntries(list.map((c) => [c.name, c.value || ""]));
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
  return { cluster: own.cluster_id, may: own.authorized_operations, root, links: (await ask(root)).data, trouble: await healthy };
}
