// Asks the REST API every 2 s and shows the responses.
import { look } from "./api.js";
import { $ } from "./dom.js";
import { since } from "./figures.js";
import { every, past, recall, remember } from "./history.js";
import { draw } from "./links.js";
import { showPage } from "./pages.js";
import { state } from "./state.js";
import { loadSteps } from "./steps.js";

// announce writes a text only if it has changed, because a screen reader reads it aloud each time.
/** @param {string} id @param {string} text */
function announce(id, text) {
  if ($(id).textContent !== text) $(id).textContent = text;
}

export async function once() {
  try {
    const first = state.seen === null;
    state.seen = await look();
    if (first) {
      showPage();
      loadSteps(state.seen.cluster);
    }
    remember(state.seen);
    recall(); // the next refresh shows it
    state.answered = Date.now();
    $("pulse").className = "pulse";
    announce("pulse", "page up to date");
    $("logout").hidden = !state.login;
    $("login").hidden = true;
    $("trouble").hidden = state.seen.trouble === "";
    announce("trouble", state.seen.trouble);
    document.body.classList.remove("stale");
    const looks = JSON.stringify(state.seen) + JSON.stringify([...past.values()]);
    const marking = getSelection() && !getSelection().isCollapsed; // somebody copies a name: do not take it away
    const pressing = document.querySelector(":is(#links, #standby) :is(a, button, summary):active"); // the click would be lost if it were replaced now
    if (looks !== state.drawn && document.visibilityState === "visible" && !marking && !pressing) {
      state.drawn = looks;
      draw();
    }
  } catch (e) {
    $("pulse").className = "pulse lost";
    $("login").hidden = !e.login;
    if (e.login && state.login) $("login-says").textContent = e.message;
    $("pulse").textContent = e.login ? "not logged in" : (e.answered ? e.message : "no response (" + e.message + ")") + (state.answered ? "; this data is " + since(state.answered) + " old" : "");
    document.body.classList.add("stale");
  }
}

export async function refresh() {
  if ($("login").hidden) await once(); // else it waits for the person
  setTimeout(refresh, document.visibilityState === "visible" ? every : every * 5);
}
