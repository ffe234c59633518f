// The summary above the links.
import { $, make } from "./dom.js";
import { addLags, count, lagOf, lagWords, live, seconds, totalLag, worstAge } from "./figures.js";
import { leftSource, matters, troubled } from "./standby.js";
import { mood, writable } from "./status.js";

/** @param {string} number @param {string} words @param {boolean} [bad] */
export function tile(number, words, bad) {
  return make("div", "tile" + (bad ? " bad" : ""), make("b", "", number), make("span", "quiet", words));
}

/** @param {import("./types.js").Seen} now */
export function drawTiles(now) {
  const failing = now.mirrors.filter((m) => mood(m.mirror_status) === "bad").length;
  const badLinks = now.links.filter((l) => mood(l.link_state) === "bad").map((l) => l.link_name);
  const mirrors = now.mirrors.filter(live), worst = worstAge(mirrors);
  const banners = now.statuses.filter(matters), exposed = banners.filter(troubled), alone = exposed.some((s) => leftSource(s) && !s.not_a_standby);
  drawVerdict(mirrors, failing, badLinks, worst, banners.length === now.links.length, exposed.length > 0);
  const troubles = new Set([...badLinks, ...exposed.map((s) => s.link_name)]).size + failing;
  document.title = (troubles > 0 ? "(" + count(troubles) + ") " : "") + "hawser";
  const here = now.mirrors.filter(writable).length, returning = now.mirrors.filter((m) => m.failback);
  drawRole(banners.filter((s) => !s.not_a_standby));
  $("tiles").hidden = now.links.length === 0;
  $("tiles").replaceChildren(
    tile(count(now.links.length), now.links.length === 1 ? badLinks.length ? "link, with errors" : "link" : badLinks.length ? "links, " + badLinks.length + " with errors" : "links", badLinks.length > 0),
    mirrors.length === 0 && here > 0 ? tile(count(here), here === 1 ? "topic accepts writes here" : "topics accept writes here") :
      tile(count(mirrors.length), mirrors.length === 1 ? "mirror topic" : "mirror topics"),
    tile(count(failing), failing === 1 ? "mirror topic with errors" : "mirror topics with errors", failing > 0),
    returning.length > 0 ? tile(lagWords(addLags(returning.map((m) => lagOf(m.failback)))), "offsets to copy back") :
      tile(mirrors.length ? lagWords(addLags(mirrors.map(totalLag))) : "–", "lag in records"),
    alone ? tile("no standby", "for the topics that accept writes here", true) :
      tile(mirrors.length ? seconds(worst) : "–", "highest RPO: data that a failover now could lose", mirrors.length > 0 && (worst === null || worst > 60000)));
}

// drawRole names this cluster by what it does for its links, on every page.
/** @param {import("./types.js").LinkStatus[]} statuses */
function drawRole(statuses) {
  const role = (/** @type {string} */ words, /** @type {string} */ side) => {
    const names = statuses.filter((s) => s.live === side).map((s) => s.link_name);
    return names.length === 0 ? [] : [words + (names.length > 2 ? count(names.length) + " links" : names.join(" and "))];
  };
  $("role").textContent = [...role("live cluster for ", "HERE"), ...role("standby for ", "SOURCE")].join(", ");
  $("role").hidden = $("role").textContent === "";
}

// drawVerdict says in a sentence whether there is something to do.
/** @param {import("./types.js").Mirror[]} live @param {number} failing @param {string[]} badLinks @param {number | null} worst
 * @param {boolean} said every link has a banner @param {boolean} exposed a live cluster has no standby, so good news would mislead */
export function drawVerdict(live, failing, badLinks, worst, said, exposed) {
  let words = "", good = false;
  const are = (/** @type {number} */ n, /** @type {string} */ what) => count(n) + " " + what + (n === 1 ? " is" : "s are");
  if (badLinks.length > 0) words = (badLinks.length === 1 ? "Link " : "Links ") + badLinks.slice(0, 3).join(", ") + (badLinks.length > 3 ? " …" : "") + " cannot reach the other cluster." + (failing ? " " + are(failing, "mirror topic") + " not mirrored now." : "");
  else if (failing > 0) words = are(failing, "mirror topic") + " failing.";
  else if (live.length > 0) {
    const resting = live.filter((m) => mood(m.mirror_status) === "wait").length, follow = live.length - resting;
    good = resting === 0 && worst !== null && worst <= 10000;
    if (follow > 0 && worst === null) words = "The RPO of some mirror topics is unknown. They have not caught up yet.";
    else if (follow > 0 && worst > 10000) words = "The highest RPO of a mirror topic is " + seconds(worst) + ".";
    else if (follow > 0) words = (resting === 0 && follow > 1 ? "All " : "") + count(follow) + (follow === 1 ? " mirror topic is up to date." : " mirror topics are up to date.");
    if (resting > 0) words += (words ? " " : "") + are(resting, "mirror topic") + " paused or changing state.";
  }
  $("verdict").hidden = words === "" || said || good && exposed;
  $("verdict").className = "verdict " + (good ? "good" : badLinks.length + failing > 0 ? "bad" : "wait");
  if ($("verdict").textContent !== words) $("verdict").textContent = words; // read aloud when it changes
}
