// Asks the REST API every 2 s and shows the responses.
import { look } from "./api.js";
import { $, announce } from "./dom.js";
import { long } from "./figures.js";
import { showPage } from "./pages.js";
import { state } from "./state.js";
import { loadEntries } from "./explain.js";
import { loadSteps } from "./steps.js";

const every = 2000; // ms between two looks

export async function once() {
  try {
    const first = state.seen === null;
    state.seen = await look();
    if (first) loadSteps(state.seen.cluster);
    if (first) loadEntries();
    await (first ? showPage() : state.follow?.());
    state.answered = Date.now();
    $("pulse").className = "pulse";
    announce("pulse", "page up to date");
    $("logout").hidden = !state.login;
    $("login").hidden = true;
    $("trouble").hidden = state.seen.trouble === "";
    announce("trouble", state.seen.trouble);
    document.body.classList.remove("stale");
  } catch (e) {
    $("pulse").className = "pulse lost";
    $("login").hidden = !e.login;
    if (e.login && state.login) $("login-says").textContent = e.message;
    $("pulse").textContent = e.login ? "not logged in" : state.answered ? "data is " + long(Date.now() - state.answered) + " old" : "no data";
    $("trouble").hidden = Boolean(e.login);
    announce("trouble", (e.answered ? "The broker answers with an error: " + e.message : "This console has lost its broker (" + e.message + "), and keeps trying.") +
      (state.answered ? " What you see below is out of date." : ""));
    document.body.classList.add("stale");
  }
}

export async function refresh() {
  if ($("login").hidden) await once(); // else it waits for the person
  setTimeout(refresh, document.visibilityState === "visible" ? every : every * 5);
}
