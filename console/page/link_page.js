// The page of one link. All that happens to the link happens here.
import { ask, eventsOf, lacks, linkPath, statusOf } from "./api.js";
import { announce, make, patch, refocus } from "./dom.js";
import { drawEvents } from "./events.js";
import { count, live } from "./figures.js";
import { card, table } from "./form.js";
import { history } from "./history.js";
import { settingsCard } from "./link_settings.js";
import { drawStatus } from "./link_status.js";
import { topicsCard } from "./link_topics.js";
import { back, follow } from "./list.js";
import { drawMovingGroups } from "./move.js";
import { panel } from "./panel.js";
import { isPair, sourceName } from "./standby.js";
import { state } from "./state.js";
import { purposes, viewOf } from "./status.js";
import { drawGroups, drawGroupsOfPair, groupLags } from "./topic_groups.js";

/** @typedef {import("./types.js").Mirror} Mirror */

const pushesMax = 100; // rows
const groupsEvery = 5000; // ms: the broker reads the lag of every group for this

/** mirrorsOf reads the mirror topics of a link. Stopped ones get their running failbacks. @param {string} at @returns {Promise<Mirror[]>} */
async function mirrorsOf(at) {
  /** @type {Mirror[]} */
  const mirrors = (await ask(at + "/mirrors")).data;
  if (mirrors.every(live)) return mirrors;
  /** @type {any[]} */
  const pushes = await ask(at + "/pushes").then((list) => list.data || [], () => /** @type {any[]} */ ([]));
  const running = new Map(pushes.filter((p) => p.type === "FAILBACK" && !["COMPLETE", "CANCELED", "FAILED"].includes(p.state)).map((p) => [p.topic_name, p]));
  return mirrors.map((m) => ({ ...m, failback: running.get(m.mirror_topic_name) }));
}

/** drawPushes shows what a link with the mode PUSH copies. @param {any[]} pushes */
function drawPushes(pushes) {
  const problem = (/** @type {any} */ p) => (p.error || p.waiting_for)?.error_message || "";
  const rows = [...pushes].sort((a, b) => Number(Boolean(problem(b))) - Number(Boolean(problem(a)))).slice(0, pushesMax)
    .map((p) => [p.topic_name, p.state, problem(p), p.state === "COMPLETE" ? "–" : p.lag < 0 ? "unknown" : count(p.lag)]);
  return [rows.length ? table("Pushes", ["Topic", "State", "Problem", "#Lag"], rows) : null,
    make("p", "quiet", (pushes.length > pushesMax ? "These are " + pushesMax + " of " + count(pushes.length) + " pushes. " : "") +
      "If this link leads to the target of a move or standby, the page of that link has the actions. Other pushes need the command line.")];
}

/** pairOver returns the link whose standby another link leads to, or undefined. @param {string} name */
async function pairOver(name) {
  const all = state.seen.links;
  if (!all.find((l) => l.link_name === name)?.destination_cluster_id) return undefined;
  const owners = all.filter((l) => l.source_cluster_id), statuses = await Promise.all(owners.map(statusOf));
  return owners.find((_, i) => isPair(statuses[i]) && statuses[i].clusters.target_link === name)?.link_name;
}

/** @param {any} box @param {string} name */
export async function linkPage(box, name) {
  const pair = await pairOver(name);
  if (!box.isConnected) return;
  if (pair) { // an error has sent the person here, to repair the connection
    state.left = { link: pair, text: "", part: "settings" };
    location.replace("#link/" + encodeURIComponent(pair));
    return;
  }
  const title = make("div", "title"), top = make("div"), groups = make("div"), events = make("div");
  let plots = history(name);
  /** @type {import("./types.js").LinkPage} */
  const page = { name, at: linkPath(name), link: null, status: undefined, mirrors: [], selected: new Set(), denied: "",
    panel: panel(() => {
      page.draw();
      return state.follow?.() ?? Promise.resolve();
    }),
    draw() {
      if (!box.isConnected) return;
      const view = viewOf(page.link, page.status);
      document.title = (view.mood === "BAD" ? "(!) " : "") + name + " · hawser";
      announce("states", "Link " + name + ": " + view.title + "."); // only the state, because the other lines change with every refresh
      patch(title, make("h2", "", "Link " + name), purposes[page.status?.purpose] ? make("span", "tag", "Purpose: " + page.status.purpose) : null);
      patch(top, drawStatus(page));
      topics.draw();
      settings.draw();
    },
    reveal(part) {
      if (part === "settings") settings.node.open = true;
      refocus(part, true);
    } };
  const topics = topicsCard(page), settings = settingsCard(page), groupsCard = card("Consumer groups", groups), pushes = make("div"), pushesCard = card("Pushes", pushes);
  let groupsAt = 0, groupsIn = "";
  /** @type {import("./types.js").GroupLags | null} */
  let lags = null;
  const namesOf = (/** @type {Mirror[]} */ list) => new Set(list.map((m) => m.mirror_topic_name));
  const showGroups = () => {
    const s = page.status, mirrored = namesOf(page.mirrors);
    if (s?.migration?.topic_rows) patch(groups, drawMovingGroups(s, lags));
    else if (lags && isPair(s)) patch(groups, drawGroupsOfPair(lags, mirrored, sourceName(s)));
    else if (lags) patch(groups, drawGroups(lags, mirrored, s?.migration?.groups_on_source || [], namesOf(page.mirrors.filter((m) => !live(m)))));
  };
  // Groups and events come when they are ready. The state does not wait for them.
  const loadRest = () => {
    if (page.status?.pushes) ask(page.at + "/pushes").then((list) => patch(pushes, ...drawPushes(list.data || [])), (e) => patch(pushes, make("p", "quiet", e.message)));
    eventsOf(name).then((list) => patch(events, list.length ? drawEvents(list) : make("p", "quiet", "No events yet.")));
    showGroups(); // with the same status as the top of the page
    const now = viewOf(page.link, page.status).title;
    if (Date.now() - groupsAt < groupsEvery && now === groupsIn) return;
    groupsAt = Date.now();
    groupsIn = now;
    groupLags().then((all) => {
      lags = all;
      showGroups();
    });
  };
  await follow(box, async (current) => {
    const listed = state.seen.links.find((l) => l.link_name === name);
    if (!listed) {
      box.replaceChildren(back("", "All links"), make("p", "empty", "This cluster has no link " + name + "."));
      return;
    }
    const [link, status, mirrors] = await Promise.all([ask(page.at + "?include_tasks=true").catch((e) => e.status === 404 ? listed : Promise.reject(e)), statusOf(listed),
      listed.destination_cluster_id ? [] : mirrorsOf(page.at).catch((e) => e.status === 404 ? page.mirrors : Promise.reject(e))]);
    if (!current()) return;
    const released = viewOf(link, status).lines.some((line) => line.code === "SOURCE_RELEASED") && !status.view.here.takes_writes;
    const before = page.status, moved = before && status && (before.state !== status.state || before.view?.source.down !== status.view?.source.down);
    if (before?.clusters?.reversed !== status?.clusters?.reversed) plots = history(name); // the old curves are of the other direction
    if (moved) page.panel.outdate();
    Object.assign(page, { link, status, mirrors: released ? mirrors.map((m) => ({ ...m, released })) : mirrors, denied: lacks("ALTER") });
    topics.node.hidden = Boolean(link.destination_cluster_id);
    groupsCard.hidden = topics.node.hidden;
    pushesCard.hidden = !status?.pushes;
    patch(topics.plots, status?.view && mirrors.some(live) ? plots(status) : null); // with only stopped topics, an RPO of 0 would look like good news
    page.draw();
    if (!top.isConnected) box.replaceChildren(back("", "All links"), title, page.panel.told, top, page.panel.node, topics.node, groupsCard, pushesCard, card("Events", events), settings.node);
    loadRest();
    await settings.refresh();
  });
  if (state.left?.link === name && state.left.part) page.reveal(state.left.part);
  if (state.left?.link === name && state.left.text) page.panel.tell(state.left.text, "bad");
  state.left = null;
}
