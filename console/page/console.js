// The start of the console: what clicks and keys do.
import { $, make } from "./dom.js";
import { key } from "./figures.js";
import { draw } from "./links.js";
import { handOver, logOut, takeOver } from "./login.js";
import { showPage } from "./pages.js";
import { once, refresh } from "./refresh.js";
import { give, restore } from "./run_command.js";
import { opened, state, unfolded } from "./state.js";
import { statuses } from "./status.js";

for (const s of statuses) {
  const option = make("option", "", s === "STOPPED" ? "writable (stopped)" : s.replaceAll("_", " ").toLowerCase());
  option.value = s;
  $("status").append(option);
}
$("words").addEventListener("input", draw);
$("status").addEventListener("change", draw);
$("filter").addEventListener("submit", (/** @type {Event} */ e) => e.preventDefault());
$("links").addEventListener("click", (/** @type {any} */ e) => {
  const button = e.target.closest("button");
  if (!button) return;
  if (button.dataset.unfold !== undefined) unfolded.set(button.dataset.unfold, Number(button.dataset.rows));
  if (button.dataset.sort) state.sorting = button.dataset.sort;
  if (button.dataset.command) {
    const m = state.seen.mirrors.find((one) => key(one) === button.dataset.of);
    if (m) give(button.dataset.command, m.link_name, m.mirror_topic_name);
    return;
  }
  if (button.dataset.restore) {
    restore(button.dataset.restore);
    return;
  }
  const mirror = button.dataset.mirror;
  if (mirror && !opened.delete(mirror)) opened.add(mirror);
  draw();
});
$("standby").addEventListener("click", (/** @type {any} */ e) => {
  if (e.target.closest("a")?.hash === location.hash) showPage(); // the same action again changes no address
});
$("login").addEventListener("submit", (/** @type {Event} */ e) => {
  e.preventDefault();
  state.login = "Basic " + btoa(String.fromCharCode(...new TextEncoder().encode($("user").value + ":" + $("password").value)));
  $("password").value = "";
  once();
});
document.addEventListener("keydown", (/** @type {any} */ e) => {
  const typing = e.target.closest("input, select, textarea, dialog");
  if (e.key !== "/" || typing || e.ctrlKey || e.metaKey || e.altKey) return;
  e.preventDefault();
  $("words").focus();
});
addEventListener("hashchange", () => {
  showPage();
  scrollTo(0, 0);
});
$("logout").addEventListener("click", logOut);
addEventListener("pagehide", handOver);
takeOver();
showPage();
refresh();
