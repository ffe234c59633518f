// The cards of the links.
import { $, focused, make, refocus } from "./dom.js";
import { drawEvents } from "./events.js";
import { byLink, count, live, seconds } from "./figures.js";
import { looksOf, plot } from "./history.js";
import { pageLink } from "./list.js";
import { drawMirror, sorts, title } from "./mirrors.js";
import { advisesFailover, drawStandby, leftSource, statusOf } from "./standby.js";
import { linksMax, rowsMax, rowsMore, state, unfolded } from "./state.js";
import { badge, bothWays, mood, remote } from "./status.js";
import { nextStep } from "./steps.js";
import { drawTiles } from "./summary.js";

/** @param {import("./types.js").Link} l */
export function drawTasks(l) {
  if (!l.tasks || l.tasks.length === 0) return null;
  const list = make("ul", "tasks"), status = statusOf(l.link_name), failedOver = leftSource(status) && status.live === "HERE";
  for (const task of l.tasks.filter((one) => one.state !== "NOT_CONFIGURED")) {
    const item = make("li", "", task.task_name + " ", badge(task.state));
    // The link's note says why. After a failover, the advice of a task is wrong: it would delete a live topic to mirror the old one.
    if (task.state.startsWith("LINK_") || failedOver) {
      list.append(item);
      continue;
    }
    for (const e of task.errors.slice(0, 5)) item.append(make("span", "why", e.error_code + ": " + e.error_message), ...nextStep(e.error_code, e.error_message));
    list.append(item);
  }
  const off = l.tasks.filter((one) => one.state === "NOT_CONFIGURED").map((one) => one.task_name);
  if (off.length > 0) list.append(make("li", "quiet", "Not configured: " + off.join(", ")));
  return list;
}

/** @param {import("./types.js").Link} l @param {import("./types.js").Mirror[]} mirrors */
export function drawLink(l, mirrors) {
  const card = make("article", "link");
  const head = make("div", "head", make("h2", "", l.link_name), badge(l.link_state), make("span", "quiet", remote(l)));
  if (bothWays(l)) {
    const button = make("button", "button", "Restore a topic …");
    button.type = "button";
    button.title = "Mirror a topic from the other cluster, where it was failed over";
    button.dataset.restore = l.link_name;
    button.dataset.id = "restore " + l.link_name;
    head.append(button);
  }
  const settings = pageLink("link", l.link_name, "Settings");
  settings.className = "settings";
  settings.setAttribute("aria-label", "Settings of link " + l.link_name);
  settings.dataset.id = "settings " + l.link_name;
  head.append(settings);
  card.append(head);
  const step = advisesFailover(l.link_name) ? [] : nextStep(l.link_error, l.link_error_message);
  if (l.link_error !== "NO_ERROR") card.append(make("p", "note", l.link_error + (l.link_error_message ? ": " + l.link_error_message : ""), ...step));
  const looks = looksOf(l.link_name);
  if (mirrors.some(live) && looks) { // with only stopped topics, an RPO of 0 would look like good news
    card.append(make("div", "plots", plot("Lag in records", looks, (o) => o.lag.unknown ? null : o.lag.records, (n) => n === null ? "unknown" : count(n), 10), plot("Highest RPO of a mirror topic", looks, (o) => o.age, seconds, 1000)));
  }
  const tasks = drawTasks(l);
  if (tasks) card.append(tasks);
  if (mirrors.length === 0) {
    // A link from another cluster waits for its first topic; one that only hands out topics has none.
    if (!l.destination_cluster_id) card.append(make("p", "quiet first", "No mirror topics yet: ", make("code", "", "hawser mirror create TOPIC --link " + l.link_name)));
    return card;
  }
  const titles = make("tr", "", title(l.link_name, "Mirror topic", "name", ""), title(l.link_name, "Status", "trouble", ""), make("th", "n wide", "Since"), make("th", "n wide", "Partitions"),
    make("th", "n wide", "Max partition lag"), title(l.link_name, "Lag", "lag", "n"), title(l.link_name, "RPO", "rpo", "n"));
  const body = make("tbody");
  const shown = mirrors.slice(0, unfolded.get(l.link_name) || rowsMax);
  for (const m of shown) body.append(...drawMirror(m, l.link_error !== "NO_ERROR" ? l.link_error_message || "" : ""));
  card.append(make("div", "scroll", make("table", "", make("thead", "", titles), body)));
  if (shown.length < mirrors.length) card.append(more(l.link_name, shown.length, mirrors.length));
  return card;
}

// more is a button that shows more mirror topics of a link, or more links if link is empty.
/** @param {string} link @param {number} shown @param {number} all */
function more(link, shown, all) {
  const next = Math.min(all, shown + rowsMore), button = make("button", "", "Show " + count(next - shown) + " more of " + count(all));
  button.type = "button";
  button.dataset.unfold = link;
  button.dataset.rows = String(next);
  button.dataset.id = "unfold " + link;
  return make("div", "more", button);
}

/** @param {import("./types.js").Mirror} m */
export function fits(m) {
  const words = $("words").value.trim().toLowerCase(), status = $("status").value;
  if (status && m.mirror_status !== status) return false;
  return !words || [m.link_name, m.mirror_topic_name, m.source_topic_name].some((name) => name.toLowerCase().includes(words));
}

export function draw() {
  if (!state.seen) return;
  $("cluster").textContent = "cluster " + state.seen.cluster;
  drawStandby();
  drawTiles(state.seen);
  const filtering = $("words").value.trim() !== "" || $("status").value !== "";
  const focus = focused();
  const cards = [];
  $("filter").hidden = state.seen.mirrors.length === 0;
  const links = [...state.seen.links].sort((a, b) => Number(mood(b.link_state) === "bad") - Number(mood(a.link_state) === "bad"));
  const fitting = byLink(state.seen.mirrors.filter(fits));
  const shown = links.filter((l) => !filtering || fitting.has(l.link_name)), most = unfolded.get("") || linksMax;
  for (const l of shown.slice(0, most)) cards.push(drawLink(l, (fitting.get(l.link_name) || []).sort(sorts[state.sorting])));
  if (shown.length > most) cards.push(more("", most, shown.length));
  if (cards.length === 0) {
    const empty = make("div", "empty", filtering ? "Nothing matches the filter." : "No cluster links yet. To mirror topics of another cluster, open Create mirror topics above, or use the command line:");
    if (!filtering) {
      const url = location.origin === "http://127.0.0.1:8090" ? "" : "export HAWSER_REST_URL=" + location.origin + "\n";
      empty.append(make("pre", "", url + "hawser link create from-prod --source-bootstrap-server HOST:PORT\nhawser mirror create TOPIC --link from-prod"));
    }
    cards.push(empty);
  }
  if (state.busy) cards.unshift(make("p", "note loose", state.busy));
  const events = filtering ? null : drawEvents(state.seen);
  if (events) cards.push(events);
  const read = document.querySelector(".events"), scrolled = read ? read.scrollTop : 0;
  $("links").replaceChildren(...cards);
  if (scrolled) document.querySelector(".events").scrollTop = scrolled;
  if (!refocus(focus.id) && focus.of) refocus("mirror " + focus.of); // a command can remove its own button
}
