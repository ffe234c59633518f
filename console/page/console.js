// The start of the console: what keys and the login do.
import { $ } from "./dom.js";
import { handOver, logIn, logOut, takeOver, takeToken } from "./login.js";
import { showPage } from "./pages.js";
import { once, refresh } from "./refresh.js";

$("login").addEventListener("submit", (/** @type {Event} */ e) => {
  e.preventDefault();
  logIn($("user").value, $("password").value);
  $("password").value = "";
  once();
});
document.addEventListener("keydown", (/** @type {any} */ e) => {
  const typing = e.target.closest("input, select, textarea, dialog"), search = /** @type {HTMLElement} */ (document.querySelector("input[type=search]"));
  if (e.key !== "/" || typing || !search || e.ctrlKey || e.metaKey || e.altKey) return;
  e.preventDefault();
  search.focus();
});
addEventListener("hashchange", () => {
  if (takeToken()) location.reload(); // the page may show what another user has seen
  showPage();
  scrollTo(0, 0);
  $("page").focus({ preventScroll: true }); // the link that had the focus may be gone
});
$("logout").addEventListener("click", logOut);
addEventListener("pagehide", handOver);
takeOver();
takeToken();
showPage();
refresh();
