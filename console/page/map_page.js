// The first page: all links as a map, or as a table if there are many.
import { eventsOf, lacks, statusOf } from "./api.js";
import { announce, make, patch } from "./dom.js";
import { drawEvents } from "./events.js";
import { count, several } from "./figures.js";
import { card, input, press, table, whyOff } from "./form.js";
import { follow, pageLink, pager } from "./list.js";
import { figures, joined, map, targetOf, verdict, withoutTargets } from "./map.js";
import { drawStarts, whereTheyRun } from "./starts.js";
import { state } from "./state.js";
import { mood } from "./status.js";

/** @typedef {import("./map.js").Joined} Joined */

const mapMax = 10; // links
const pageRows = 50; // links in the table. Each takes a request in every refresh

/** @param {string} title @param {string} purpose @param {string} classes */
function start(title, purpose, classes) {
  return press(title, "new " + purpose, () => location.hash = "#new" + (purpose ? "/" + purpose : ""), classes, lacks("ALTER"));
}

const empty = () => make("section", "card welcome", make("h2", "", "No cluster links yet"),
  make("p", "quiet", "A link copies the topics of your Kafka, with the same offsets. " + whereTheyRun),
  drawStarts((s) => make("div", "start", start(s.title, s.name, "large"), make("p", "", s.text))), whyOff(lacks("ALTER")));

/** @param {Joined} j */
function row(j) {
  const now = figures(j), live = [[j.other, j.view.source], [j.here, j.view.here], [targetOf(j), j.view.target]].filter(([, side]) => /** @type {any} */ (side)?.takes_writes);
  const open = pageLink("link", j.link.link_name);
  open.dataset.id = "link " + j.link.link_name;
  return [open, verdict(j.view), j.other.name, live.map(([c]) => /** @type {any} */ (c).name).join(" and ") || (j.view.source.down || !j.status?.view ? "unknown" : "neither"), now.rate, now.lag.replace(/^lag /, "")];
}

/** @param {any} box */
export async function mapPage(box) {
  const top = make("div"), rest = make("div"), filter = input("search");
  let first = 0;
  filter.placeholder = "Search links";
  filter.setAttribute("aria-label", "Search links");
  const load = async (/** @type {() => boolean} */ current) => {
    const all = state.seen.links, many = all.length > mapMax, failing = (/** @type {import("./types.js").Link} */ l) => Number(mood(l.link_state) === "bad");
    const fits = !many ? all : all.filter((l) => l.link_name.toLowerCase().includes(filter.value.trim().toLowerCase())).sort((a, b) => failing(b) - failing(a));
    if (first >= fits.length) first = 0;
    const [events, ...read] = await Promise.all([eventsOf(""), ...fits.slice(first, first + pageRows).map(async (l) => joined(l, await statusOf(l)))]);
    if (!current()) return;
    const shown = withoutTargets(read), bad = shown.filter((j) => j.view.mood === "BAD").length;
    document.title = (bad > 0 ? "(" + count(bad) + ") " : "") + "hawser";
    announce("states", many ? "" : shown.map((j) => "Link " + j.link.link_name + ": " + j.view.title + ".").join(" "));
    filter.hidden = !many;
    const turn = (/** @type {number} */ to) => {
      first = to;
      return state.follow();
    };
    const links = !many ? map(shown) : make("div", "", table("Links", ["Link", "State", "Other cluster", "Takes writes", "#Throughput", "#Lag"], shown.map(row)), pager(first, pageRows, fits.length, turn));
    const drawn = all.length - (read.length - shown.length);
    const says = bad > 0 ? make("span", "badge bad", count(bad) + (bad === 1 ? " link needs" : " links need") + " attention") : null;
    patch(top, all.length === 0 ? null : make("div", "title", make("h2", "", several(drawn, "link")), says, start("New link", "", "end")), all.length ? whyOff(lacks("ALTER")) : null);
    patch(rest, all.length === 0 ? empty() : make("section", many ? "links" : "card canvas", links), events.length > 0 ? card("Events", drawEvents(events)) : null);
    if (!top.isConnected) box.replaceChildren(top, filter, rest);
  };
  filter.addEventListener("input", () => state.follow().catch(() => {})); // the top of the page says that the broker does not respond
  await follow(box, load);
}
