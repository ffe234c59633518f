// Shows the page that the address names after the #.
import { lacks } from "./api.js";
import { brokersPage } from "./brokers_page.js";
import { $, announce, make } from "./dom.js";
import { groupsPage } from "./groups_page.js";
import { linkPage } from "./link_page.js";
import { mapPage } from "./map_page.js";
import { newLinkPage } from "./new_link_page.js";
import { permissionsPage } from "./permissions_page.js";
import { state } from "./state.js";
import { topicsPage } from "./topics_page.js";
import { trendsPage } from "./trends_page.js";

/** @type {Record<string, (box: any, rest: string) => any>} */
const pages = { link: linkPage, new: newLinkPage, topics: topicsPage, groups: groupsPage, permissions: permissionsPage, brokers: brokersPage, trends: trendsPage };

/** isOffered says whether the user may see a page. Only topics and groups have ACLs of their own. @param {string} name */
const isOffered = (name) => name === "topics" || name === "groups" || !lacks("DESCRIBE");

export function offerPages() {
  for (const link of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("nav a"))) link.hidden = !isOffered(link.getAttribute("href").slice(1));
}

// showPage shows the page of the address. Before the first response of the broker it shows nothing.
export async function showPage() {
  const [name, ...rest] = location.hash.slice(1).split("/"), known = Object.hasOwn(pages, name);
  for (const link of document.querySelectorAll("nav a")) {
    if (link.getAttribute("href") === "#" + (known && name !== "link" && name !== "new" ? name : "")) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  state.follow = null;
  document.title = "hawser";
  announce("states", "");
  const box = make("div", "", state.seen ? make("p", "quiet", "Loading …") : null);
  $("page").replaceChildren(box); // a page that still loads writes to a box that is gone
  if (!state.seen) return;
  if (!isOffered(name)) {
    location.replace("#topics");
    return;
  }
  const open = async () => {
    state.follow = null;
    try {
      await (known ? pages[name] : mapPage)(box, decodeURIComponent(rest.join("/")));
    } catch (e) {
      if (box.textContent !== e.message) box.replaceChildren(make("p", "message bad", e.message));
      if (box.isConnected) state.follow = open; // each refresh tries again
    }
  };
  await open();
}
