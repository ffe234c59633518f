// The login of the page. It is kept in memory, and handed over to the next page in a reload.
import { state } from "./state.js";

const name = "hawser-login", reloadSeconds = 30;

/** @param {string} text @param {string} pad */
const masked = (text, pad) => [...text].map((c, i) => String.fromCharCode(c.charCodeAt(0) ^ pad.charCodeAt(i))).join("");

/** @param {string} cookie @param {string} value @param {number} seconds */
function setCookie(cookie, value, seconds) {
  document.cookie = cookie + "=" + value + "; Max-Age=" + seconds + "; SameSite=Strict";
}

// A browser keeps the storage of a closed tab on disk. So the login there is masked with random bytes, whose cookie expires.
export function handOver() {
  if (!state.login) return;
  const pad = String.fromCharCode(...crypto.getRandomValues(new Uint8Array(state.login.length)));
  const cookie = name + "-" + crypto.getRandomValues(new Uint32Array(1))[0]; // other tabs have their own
  setCookie(cookie, btoa(pad), reloadSeconds);
  sessionStorage.setItem(name, cookie + " " + btoa(masked(state.login, pad)));
}

export function takeOver() {
  try {
    const [cookie, login] = (sessionStorage.getItem(name) || "").split(" ");
    sessionStorage.removeItem(name);
    const found = login && document.cookie.split("; ").find((one) => one.startsWith(cookie + "="));
    if (!found) return;
    setCookie(cookie, "", 0);
    state.login = masked(atob(login), atob(found.slice(cookie.length + 1)));
  } catch {
    // the browser forbids storage, so the person logs in again
  }
}

/** logIn makes the Authorization header of all requests. No other module knows its scheme. @param {string} user @param {string} password */
export function logIn(user, password) {
  state.login = "Basic " + btoa(String.fromCharCode(...new TextEncoder().encode(user + ":" + password)));
}

// takeToken logs in with the token in the URL that hawser prints, and removes it from the address bar.
export function takeToken() {
  const token = location.hash.startsWith("#token=") && new URLSearchParams(location.hash.slice(1)).get("token");
  if (!token) return false;
  logIn("", token); // the broker accepts it as the password of any name
  history.replaceState(null, "", location.pathname);
  return true;
}

export function logOut() {
  takeOver(); // removes what an earlier visit of another page has left
  state.login = "";
  history.replaceState(null, "", location.pathname); // the address can name a topic that the next user may not see
  location.reload();
}
