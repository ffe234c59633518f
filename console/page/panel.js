// The place on the page of a link where an action shows its plan. Nothing is changed before its button is pressed.
import { make, refocus } from "./dom.js";
import { attempt, button, focusTitle, formFor, message } from "./form.js";

/** @typedef {{title: string, classes?: string, run: (say: (text: string) => void) => Promise<string | Plan>}} Go run returns what was done, or what is left */
/** @typedef {{nodes: any[], go?: Go[], blocked?: boolean, waits?: boolean}} Plan waits says that its obstacles usually end by themselves */
/** @typedef {{title: string, form?: any[], fixed?: boolean, followsState?: boolean, check: (run: (go: Go) => Promise<void>) => Promise<Plan>}} Question
 *   a fixed one cannot be checked again. One that follows the state is checked again when that changes */

const againAfter = 3000; // ms
const toldFor = 30000; // ms for which the page says what was done

/** @param {() => Promise<void>} changed is called when a plan has opened or closed */
export function panel(changed) {
  const node = make("div"), told = message();
  let forget = 0, outdate = () => {};
  told.node.classList.add("told");
  /** @param {string} text @param {"bad" | ""} [mood] */
  const tell = (text, mood) => {
    clearTimeout(forget);
    told.say(text, mood);
    told.node.classList.add("told");
    if (!mood) forget = setTimeout(() => told.node.textContent = "", toldFor);
  };
  /** @param {Question} q */
  const open = async (q) => {
    const opener = /** @type {HTMLElement} */ (document.activeElement)?.dataset?.id, said = message(), shown = make("div"), gos = make("span", "gos");
    const again = button("Check again", () => check()), form = formFor(again, ...(q.form || []).filter(Boolean)); // Enter never confirms a plan
    let asked = 0, running = false;
    /** @param {string} [done] */
    const close = async (done) => {
      if (done !== undefined) tell(done);
      if (!whole.isConnected) return;
      node.replaceChildren();
      await changed().catch(() => {}); // the top of the page says that the broker does not respond
      if (node.firstChild || done === undefined && refocus(opener, true)) return;
      refocus("state", true);
    };
    /** @param {Go} go */
    const run = (go) => attempt(said, async () => {
      if (running) return;
      running = true;
      asked++;
      said.say("Sending the command …");
      // The person can close the plan meanwhile.
      const result = await go.run(said.say).finally(() => running = false).catch(/** @returns {null} */ (e) => {
        if (!whole.isConnected) tell(q.title + ": " + e.message, "bad");
        else if (e.unconfirmed) return null;
        throw e;
      });
      if (result === null) return check("Nothing was changed, because the link has changed since the plan. This is the new plan.");
      if (typeof result === "string") return close(result);
      if (!whole.isConnected) return tell(q.title + ": something is left to do. Open the plan again to see what.", "bad");
      show(result);
      focusTitle(whole);
    });
    /** @param {Plan} plan */
    const show = (plan) => {
      const mine = asked;
      said.say("");
      shown.replaceChildren(...plan.nodes.filter(Boolean));
      gos.replaceChildren(...(plan.go || []).map((go) => button(go.title, () => run(go), go.classes ?? "main")));
      again.classList.toggle("main", Boolean(plan.blocked));
      if (plan.waits) setTimeout(() => mine === asked && whole.isConnected && check(), againAfter);
    };
    /** @param {string} [why] @returns {Promise<void>} */
    const check = (why) => attempt(said, async () => {
      if (running) return;
      const mine = ++asked;
      gos.replaceChildren();
      said.say("Checking. Nothing is changed …");
      const plan = await q.check(run);
      if (mine !== asked) return; // it would look like the plan of the new options
      show(plan);
      if (why) said.say(why);
    });
    form.addEventListener("input", (/** @type {any} */ e) => {
      asked++;
      gos.replaceChildren();
      again.classList.add("main");
      if (e.target.type !== "checkbox") said.say("The options have changed. Check again to see their plan.");
    });
    form.addEventListener("change", (/** @type {any} */ e) => e.target.type === "checkbox" && check());
    const whole = make("section", "card padded panel", make("h2", "", q.title), shown, form,
      make("div", "buttons last", gos, q.fixed ? null : again, button("Close", () => close())), said.node);
    whole.addEventListener("keydown", (/** @type {KeyboardEvent} */ e) => e.key === "Escape" && close());
    outdate = () => q.followsState && whole.isConnected && check("The state of the link has changed. This is the new plan.");
    tell("");
    node.replaceChildren(whole);
    focusTitle(whole);
    changed().catch(() => {});
    await check();
    if (whole.isConnected && whole.offsetHeight < innerHeight) whole.scrollIntoView({ block: "nearest" }); // with its button
  };
  return { node, told: told.node, tell, open, outdate: () => outdate(), isOpen: () => node.firstChild !== null };
}
