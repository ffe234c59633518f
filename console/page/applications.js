// Where the applications of a link are, during an outage and shortly after it.
import { make } from "./dom.js";
import { count } from "./figures.js";
import { press, table } from "./form.js";
import { opened } from "./state.js";

const urgentMax = 5; // rows that are shown without a click

/** @type {Record<string, string>} */
const kinds = { GROUP: "Group", PRODUCER: "Producer", CLIENT: "Client", TOPIC_PRODUCERS: "Producers of topic" };

/** @type {Record<string, string>} */
const moods = { ARRIVED: "good", MISSING: "wait" };

/** @param {string} link @param {import("./types.js").Applications} apps @param {string} at the live cluster @param {() => void} redraw */
export function drawApplications(link, apps, at, redraw) {
  const id = "applications " + link, all = opened.has(id);
  const numbers = [count(apps.arrived) + " arrived on " + at, count(apps.refused) + " refused"];
  if (apps.source_known || apps.left_behind > 0) numbers.push(count(apps.left_behind) + " left behind");
  if (apps.missing > 0) numbers.push(count(apps.missing) + " missing");
  const limits = (apps.source_known ? "" : " The groups on the source are unknown.") + (apps.incomplete ? " The list is incomplete." : "");
  const line = make("p", "", make("b", "", "Applications: "), (apps.data.length > 0 ? numbers.join(", ") : "none seen yet") + "." + limits + " ");
  const urgent = apps.data.filter((a) => a.place !== "ARRIVED").slice(0, urgentMax);
  if (urgent.length < apps.data.length) {
    const toggle = press(all ? "Show fewer" : "List applications", id, () => {
      if (!opened.delete(id)) opened.add(id);
      redraw();
    }, "small");
    toggle.setAttribute("aria-expanded", String(all));
    line.append(toggle);
  }
  const rows = (all ? apps.data : urgent).map((a) =>
    [(kinds[a.kind] || a.kind) + " " + a.name, make("span", "badge " + (moods[a.place] || "bad"), a.place.replaceAll("_", " ").toLowerCase()), a.detail || ""]);
  if (rows.length === 0) return line;
  const list = table("Applications of link " + link, ["Application", "Where", "Details"], rows);
  list.dataset.id = "list of " + id;
  return make("div", "", line, list);
}
