// The page of a repair. It shows the plan, asks, and repeats the request until it needs no more time.
import { send } from "./api.js";
import { adminFields } from "./connection_form.js";
import { sure } from "./dialog.js";
import { make } from "./dom.js";
import { count } from "./figures.js";
import { attempt, button, card, focusTitle, message } from "./form.js";
import { back } from "./list.js";
import { drawStandby } from "./standby.js";
import { state } from "./state.js";
import { repairOptions } from "./switch_options.js";

/** @typedef {{lines: {verb: string, text: string}[], warnings: string[], errors: string[], written: number, held: number, more?: boolean, plan_id?: string, choices?: Choice[]}} Repair */
/** @typedef {{topic_name: string, quarantine_topic_names?: string[], records: number, unread: number, lack?: Counts, twice?: Counts, maybe_twice?: Counts, unknown_readers?: boolean, older_keys?: number}} Choice */
/** @typedef {Record<string, number>} Counts */

/** @param {string} mood @param {string[]} texts */
const notices = (mood, texts) => texts.length > 0 ? [make("ul", "notice " + mood, ...texts.map((text) => make("li", "", text)))] : [];

/** @param {Repair} r */
const drawRepair = (r) => [make("dl", "plan", ...r.lines.flatMap((line) => [make("dt", "", line.verb), make("dd", "", line.text)])),
  ...notices("wait", r.warnings), ...notices("bad", r.errors)];

/** @param {string} label @param {Counts | undefined} counts */
const groups = (label, counts) => counts ? [make("dt", "", label), make("dd", "", Object.entries(counts).map(([name, n]) => name + " " + count(n)).join(", "))] : [];

/** @param {Choice} c @param {(field: string, what: string) => unknown} choose */
const drawChoice = (c, choose) => make("section", "", make("h3", "", "Choose for " + c.topic_name),
  make("dl", "plan", make("dt", "", "Held back"), make("dd", "", count(c.records) + ", of which " + count(c.unread) + " are unread"),
    ...groups("Lack them", c.lack), ...groups("Would get them twice", c.twice), ...groups("May get them twice", c.maybe_twice),
    ...c.unknown_readers ? [make("dt", "", "Other readers"), make("dd", "", "unknown")] : [],
    make("dt", "", "Keys that would get an older value"), make("dd", "", c.older_keys === undefined ? "unknown" : count(c.older_keys)),
    ...c.quarantine_topic_names ? [make("dt", "", "Kept in"), make("dd", "", c.quarantine_topic_names.join(", "))] : []),
  ...c.quarantine_topic_names ? [make("div", "buttons", button("Deliver unread", () => choose("deliver_unread", "Deliver the unread records")),
    button("Deliver all", () => choose("deliver_all", "Deliver all records")), button("Discard", () => choose("discard", "Discard the records")))] : []);

/** @param {Repair} a @param {Repair} b @returns {Repair} */
const sum = (a, b) => ({ ...b, lines: [...a.lines, ...b.lines], warnings: [...new Set([...a.warnings, ...b.warnings])], written: a.written + b.written, held: a.held + b.held });

/** @param {any} box @param {string} link */
export async function repairPage(box, link) {
  const at = state.seen.root + "/" + encodeURIComponent(link), options = repairOptions();
  const admin = await adminFields(at, "A repair of the source needs a user that may write there. Without one, the link's stored credentials are used.");
  const said = message(), shown = make("div"), go = make("span");
  const form = make("div", "", admin.node, make("details", "", make("summary", "", "More options"), ...options.nodes));
  const read = () => ({ advised: true, ...options.read(), admin_configs: admin.read() });
  /** @param {any} request @param {boolean} dry @returns {Promise<Repair>} */
  const post = (request, dry) => send("POST", at + "/repairs?validate_only=" + dry, request, 300000);
  /** @param {Repair} r @returns {void} */
  const show = (r) => shown.replaceChildren(...drawRepair(r), ...(r.choices || []).map((c) => drawChoice(c, (field, what) => attempt(said, async () => {
    const request = { [field]: [c.topic_name], admin_configs: admin.read() }, plan = await post(request, true);
    await start({ ...request, plan_id: plan.plan_id }, what + " of " + c.topic_name + "?", plan.lines.map((line) => line.verb + " " + line.text + "."));
  }))));
  /** @param {any} request @param {string} question @param {string[]} lines @returns {Promise<unknown>} */
  const start = (request, question = "Repair link " + link + "?", lines = []) => attempt(said, async () => {
    if (!await sure(question, [...lines, "The plan changes the live cluster. Records that it writes cannot be taken back."], "Repair")) return;
    go.replaceChildren();
    said.say("Repairing. Keep this page open …");
    let done = await post(request, false);
    while (done.more && whole.isConnected) {
      said.say("Records written so far: " + count(done.written) + ". Keep this page open …");
      done = sum(done, await post(request, false));
    }
    show(done);
    focusTitle(whole);
    const result = "Records written: " + count(done.written) + ". Held back: " + count(done.held) + ".";
    if (done.errors.length > 0) said.say(result + " Correct the errors, and check again.", "bad");
    else said.say("The repair is complete. " + result);
  });
  const check = () => attempt(said, async () => {
    go.replaceChildren();
    const request = read();
    said.say("Reading what the live cluster lacks. Nothing is changed …");
    const plan = await post(request, true);
    if (JSON.stringify(request) !== JSON.stringify(read())) return; // it would look like the plan of the new options
    show(plan);
    const nothing = plan.choices?.length ? "Held-back records wait for your choice." : plan.warnings.length > 0 ? "Nothing can be repaired now. See the warnings." : "There is nothing to repair.";
    said.say(plan.more ? "There are more records than the plan could read in its time." : plan.lines.length + plan.errors.length === 0 ? nothing : "");
    if (plan.lines.length > 0) go.append(button("Start the repair", () => start({ ...request, plan_id: plan.plan_id }), "main"));
  });
  form.addEventListener("input", () => {
    go.replaceChildren();
    said.say("The options have changed. Check again to see their plan.");
  });
  const whole = card("Repair link " + link, shown, form, make("div", "buttons last", go, button("Check again", check)), said.node);
  box.replaceChildren(back("", "All links"), whole);
  if (!box.isConnected) return;
  state.planning = true;
  drawStandby();
  focusTitle(whole);
  await check();
}
