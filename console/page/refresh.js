// Asks the REST API every 2 s and shows the responses.
import { look } from "./api.js";
import { $, announce } from "./dom.js";
import { long } from "./figures.js";
import { offerPages, showPage } from "./pages.js";
import { state } from "./state.js";
import { loadEntries } from "./explain.js";
import { loadSteps } from "./steps.js";

const every = 2000; // ms between two looks

/** followPage reads the present page again. If its topic or group is gone or hidden now, the page must say so instead of its old figures. */
const followPage = () => state.follow?.().catch((e) => [403, 404].includes(e.status) && !e.login ? showPage() : Promise.reject(e));

/** askForLogin removes all that the last user has seen, because the next one can be somebody else. @param {Error} e */
function askForLogin(e) {
  if (state.login) $("login-says").textContent = e.message;
  Object.assign(state, { login: "", seen: null, answered: 0 });
  showPage();
  $("logout").hidden = $("trouble").hidden = true;
  $("pulse").textContent = "not logged in";
}

export async function once() {
  try {
    const first = state.seen === null;
    state.seen = await look();
    if (first) loadSteps(state.seen.cluster);
    if (first) loadEntries();
    offerPages();
    $("logout").hidden = !state.login;
    $("login").hidden = true;
    $("login-says").textContent = "";
    await (first ? showPage() : followPage());
    state.answered = Date.now();
    $("pulse").className = "pulse";
    announce("pulse", "page up to date");
    $("trouble").hidden = state.seen.trouble === "";
    announce("trouble", state.seen.trouble);
    document.body.classList.remove("stale");
  } catch (e) {
    $("pulse").className = "pulse lost";
    $("login").hidden = !e.login;
    if (e.login) return askForLogin(e);
    $("pulse").textContent = state.answered ? "data is " + long(Date.now() - state.answered) + " old" : "no data";
    $("trouble").hidden = false;
    announce("trouble", (e.answered ? "The broker answers with an error: " + e.message : "This console has lost its broker (" + e.message + "), and keeps trying.") +
      (state.answered ? " What you see below is out of date." : ""));
    document.body.classList.add("stale");
  }
}

export async function refresh() {
  if ($("login").hidden) await once(); // else it waits for the person
  setTimeout(refresh, document.visibilityState === "visible" ? every : every * 5);
}
