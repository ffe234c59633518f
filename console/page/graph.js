// Draws a graph. Unknown values are gaps in its line.
import { make, svgNode } from "./dom.js";

const width = 600, height = 56; // of the drawing, which is stretched to the space there is

/** @typedef {{at: number, value: number | null}} Point at is in ms, and a value of null is unknown */

/**
 * @typedef {{title: string, points: Point[], from: number, words: (value: number | null) => string, least: number, span: string, time?: (at: number) => string}} Graph
 * from is the time at the left, in ms. The last point is at the right. least is what the scale reaches at least, so that a quiet link does not
 * look like mountains. span says how long the time is. With time, the person can point at a value to read it.
 */

/** runs are the points without the gaps between them. @param {Point[]} points */
function runs(points) {
  /** @type {Point[][]} */
  const list = [[]];
  for (const p of points) {
    if (p.value !== null) list[list.length - 1].push(p);
    else if (list[list.length - 1].length > 0) list.push([]);
  }
  return list.filter((run) => run.length > 0);
}

/** @param {Graph} of */
export function graph(of) {
  const last = of.points[of.points.length - 1], known = of.points.filter((p) => p.value !== null), most = known.reduce((n, p) => Math.max(n, p.value), 0);
  const highest = known.length ? of.words(most) : "unknown", now = of.words(last.value);
  const x = (/** @type {number} */ at) => last.at <= of.from ? width : Math.max(0, width * (at - of.from) / (last.at - of.from));
  const y = (/** @type {number} */ v) => height - 1 - (v / Math.max(most, of.least)) * (height - 3);
  const svg = svgNode("svg", { viewBox: "0 0 " + width + " " + height, preserveAspectRatio: "none", role: "img",
    "aria-label": of.title + " over the last " + of.span + ": now " + now + ", at most " + highest });
  for (const run of runs(of.points)) {
    const at = (/** @type {Point} */ p) => x(p.at).toFixed(1) + "," + y(p.value).toFixed(1), line = run.map(at).join(" ");
    svg.append(svgNode("polygon", { points: x(run[0].at).toFixed(1) + "," + height + " " + line + " " + x(run[run.length - 1].at).toFixed(1) + "," + height, class: "area" }),
      svgNode("polyline", { points: run.length > 1 ? line : line + " " + line, class: x(run[run.length - 1].at) - x(run[0].at) < 3 ? "line dot" : "line" })); // a very short line is a dot
  }
  const value = make("b", "", now), left = make("span", "", of.span + " ago");
  if (of.time) point(svg, of, x, value, left);
  return make("div", "plot", make("div", "words", make("span", "", of.title), value), svg, make("div", "words faint", left, make("span", "", known.length ? "max " + highest : "")));
}

/** point shows the value that a person points at. @param {any} svg @param {Graph} of @param {(at: number) => number} x @param {any} value @param {any} left */
function point(svg, of, x, value, left) {
  const before = [value.textContent, left.textContent], cursor = svgNode("line", { y1: 0, y2: height, class: "cursor", visibility: "hidden" });
  svg.append(cursor);
  svg.addEventListener("pointermove", (/** @type {PointerEvent} */ e) => {
    const box = svg.getBoundingClientRect(), wanted = width * (e.clientX - box.left) / box.width;
    const nearest = of.points.reduce((best, p) => Math.abs(x(p.at) - wanted) < Math.abs(x(best.at) - wanted) ? p : best);
    for (const end of ["x1", "x2"]) cursor.setAttribute(end, String(x(nearest.at)));
    cursor.setAttribute("visibility", "visible");
    value.textContent = of.words(nearest.value);
    left.textContent = of.time(nearest.at);
  });
  svg.addEventListener("pointerleave", () => {
    cursor.setAttribute("visibility", "hidden");
    [value.textContent, left.textContent] = before;
  });
}
