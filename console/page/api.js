// Requests to the REST API.
import { byLink, live } from "./figures.js";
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

const statusesMax = 50; // requests in each refresh

// statusesOf reads which cluster of each link is live. If there are too many links, those with topics that are not mirrored come first.
/** @param {string} root @param {import("./types.js").Link[]} links @param {import("./types.js").Mirror[]} mirrors @returns {Promise<import("./types.js").LinkStatus[]>} */
async function statusesOf(root, links, mirrors) {
  const odd = new Set(mirrors.filter((m) => m.mirror_status !== "ACTIVE").map((m) => m.link_name));
  const names = links.filter((l) => !l.destination_cluster_id).map((l) => l.link_name).sort((a, b) => Number(odd.has(b)) - Number(odd.has(a)));
  const all = await Promise.all(names.slice(0, statusesMax).map((name) => ask(root + "/" + encodeURIComponent(name) + "/status").catch((e) =>
    e.status === 404 || e.status === 400 ? null : { link_name: name, state: "UNKNOWN", live: "", summary: "The status cannot be read: " + e.message, causes: /** @type {any[]} */ ([]) })));
  return all.filter(Boolean);
}

// addFailbacks gives stopped mirror topics their running failbacks.
/** @param {string} root @param {import("./types.js").Mirror[]} mirrors */
async function addFailbacks(root, mirrors) {
  const stopped = [...byLink(mirrors.filter((m) => !live(m)))].slice(0, statusesMax);
  await Promise.all(stopped.map(async ([link, topics]) => {
    /** @type {any[]} */
    const pushes = await ask(root + "/" + encodeURIComponent(link) + "/pushes").then((list) => list.data || [], () => /** @type {any[]} */ ([]));
    const running = new Map(pushes.filter((p) => p.type === "FAILBACK" && !["COMPLETE", "CANCELED", "FAILED"].includes(p.state)).map((p) => [p.topic_name, p]));
    for (const m of topics) m.failback = running.get(m.mirror_topic_name);
  }));
}

// look reads all that the page about links shows.
/** @returns {Promise<import("./types.js").Seen>} */
export async function look() {
  const clusters = await ask("/kafka/v3/clusters");
  const cluster = clusters.data[0].cluster_id;
  const root = "/kafka/v3/clusters/" + encodeURIComponent(cluster) + "/links";
  const happened = (/** @type {string} */ query) => ask("/kafka/v3/clusters/" + encodeURIComponent(cluster) + "/events?limit=30" + query).then((list) => list.data, () => /** @type {any[]} */ ([]));
  const failing = "The bucket or etcd of this broker does not work. Producers and mirror topics wait. ";
  const healthy = ask("/health/ready").then((health) => [health.message && failing + health.message, health.restore].filter(Boolean).join(" "), () => "");
  const [links, mirrors, parts, wide, trouble] = await Promise.all([ask(root), ask(root + "/-/mirrors"), happened(""), happened("&partitions=false"), healthy]);
  // A source that fails has an event for each partition. They must not push out the one of the link.
  const events = [...new Map([...parts, ...wide].map((e) => [e.sequence, e])).values()].sort((a, b) => a.sequence - b.sequence);
  const statuses = statusesOf(root, links.data, mirrors.data), failbacks = addFailbacks(root, mirrors.data);
  const detailed = await Promise.all(links.data.map((/** @type {import("./types.js").Link} */ l, /** @type {number} */ i) =>
    i < 20 ? ask(root + "/" + encodeURIComponent(l.link_name) + "?include_tasks=true").catch(() => l) : l));
  await failbacks;
  return { cluster, root, links: detailed, statuses: await statuses, mirrors: mirrors.data, events, trouble };
}
