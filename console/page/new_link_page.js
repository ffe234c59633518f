// Creates a link in steps: purpose, connection, the target of a move or standby, topics and summary. Nothing is created before the last one.
import { lacks, linkPath, look, send } from "./api.js";
import { some } from "./commands.js";
import { asList, connectionFields, otherUser } from "./connection_form.js";
import { sure } from "./dialog.js";
import { make } from "./dom.js";
import { allACLs, asConfig, filterOf, groupFiltersKey } from "./filters.js";
import { attempt, button, checkbox, field, focusTitle, formFor, input, message, Mistake, notices, radioGroup, select, stepList, whyOff } from "./form.js";
import { back } from "./list.js";
import { acknowledge, drawMove, targetStep } from "./new_move.js";
import { agreesToReplace, ownThings } from "./new_standby.js";
import { commands, yaml } from "./recipe.js";
import { drawStarts, startNamed, whereTheyRun } from "./starts.js";
import { state } from "./state.js";
import { purposes } from "./status.js";
import { createMirrors, topicChoice } from "./topic_choice.js";

const syncsGroups = { "consumer.offset.sync.enable": "true", [groupFiltersKey]: asConfig(groupFiltersKey, [filterOf("*")]) };

const syncsACLs = { "acl.sync.enable": "true", "acl.filters": allACLs };

/** @typedef {import("./starts.js").Start} Start */

/** @param {Start | undefined} start */
const titlesOf = (start) => ["Purpose", "Connection", ...start?.hasTarget ? ["Target"] : [], "Topics", "Summary"];

const usualQuestions = { source: "Connect to the source cluster", target: "Connect to the target cluster", topics: "Which topics do you want on this cluster?" };

/** @type {Record<string, typeof usualQuestions>} */
const questions = { move: { ...usualQuestions, topics: "Which topics move?" },
  pair: { source: "Connect to the source: the Kafka that is live", target: "Connect to the target: the Kafka that stands by", topics: "Which topics does the standby get?" } };

/** @type {Record<string, string>} */
const synced = { standby: "Group offsets, topic configs, and the ACLs and quotas that the link may read", migration: "Group offsets, topic configs, and the ACLs and quotas that the link may read" };

// connectionStep has the fields of the second step. Some are only for one purpose.
function connectionStep() {
  const name = input("text", "prod"), called = input("text"), prefix = input("text"), connection = connectionFields({});
  const direction = select([["", "From the source to this cluster"], ["both", "Both directions, to reverse and restore topics"]]);
  const groups = checkbox("Sync the committed offsets of all consumer groups"), acls = checkbox("Sync all ACLs");
  const admin = otherUser({ "security.protocol": "" }, "A fence and a failback need a user that may change ACLs and write on the source. The link stores these credentials. You can add them later.");
  const forSharing = make("div", "", make("div", "field", groups.node), make("div", "field", acls.node));
  name.autocomplete = called.autocomplete = prefix.autocomplete = "off";
  const options = make("details", "", make("summary", "", "More options"), make("div", "fields", field("Prefix for mirror topics", prefix, "With eu. the topic orders becomes eu.orders."),
    field("Direction", direction, "For both directions, the other cluster must be hawser too.")), forSharing);
  const forPair = make("p", "quiet", "After a failover, this Kafka becomes the standby, and hawser creates topics and ACLs there. Give it a user that no application has.");
  const node = make("div", "", forPair, make("div", "fields", field("Link name", name), field("Name of the source cluster", called, "Optional. The console shows it instead of the address.")), ...connection.nodes, connection.more, admin.node, options);
  /** @param {Start} start */
  const read = ({ purpose, hasTarget }) => {
    if (!name.value.trim()) throw new Mistake(name, "Enter a name for the link.");
    const chosen = { ...direction.value ? { "link.mode": "BIDIRECTIONAL" } : {}, ...prefix.value.trim() ? { "cluster.link.prefix": prefix.value.trim() } : {} };
    /** @type {Record<string, string>} */
    const configs = { "link.purpose": purpose, ...hasTarget ? {} : chosen,
      ...called.value.trim() ? { "remote.cluster.name": called.value.trim() } : {}, ...purpose === "sharing" && groups.box.checked ? syncsGroups : {},
      ...purpose === "sharing" && acls.box.checked ? syncsACLs : {}, ...connection.read() };
    return { name: String(name.value.trim()), configs, admin: purpose === "standby" ? admin.read(configs["security.protocol"]) : undefined };
  };
  /** @param {Start} start */
  const fit = ({ name, purpose, hasTarget }) => {
    forPair.hidden = name !== "pair";
    forSharing.hidden = purpose !== "sharing";
    admin.node.hidden = purpose !== "standby";
    options.hidden = Boolean(hasTarget);
    return node;
  };
  return { fit, read };
}

/** @param {string} title @param {string} text */
function code(title, text) {
  const block = make("pre", "command", text);
  block.tabIndex = 0; // so that the keyboard scrolls it
  return make("div", "", make("h3", "", title), block);
}

/** @param {import("./recipe.js").Draft} d @param {string} topics @param {string[]} warnings @param {import("./types.js").MovePlan} [move] */
function summary(d, topics, warnings, move) {
  const c = d.configs, purpose = c["link.purpose"], also = [c["consumer.offset.sync.enable"] === "true" && "group offsets", c["acl.sync.enable"] === "true" && "ACLs"].filter(Boolean);
  const cluster = (/** @type {Record<string, string>} */ set) => [set["remote.cluster.name"], set["bootstrap.servers"], set["security.protocol"]].filter(Boolean).join(" · ");
  const rows = [["Link", d.name], ["Purpose", purposes[purpose]], ["Source", cluster(c)], ...d.target ? [["Target", cluster(d.target.configs)]] : [],
    ["Topics", topics + (move?.refused.length ? " No copy of " + some(move.refused).join(", ") + ", for the reasons above." : "")], ["Also synced", synced[purpose] || ["Topic configs", ...also].join(", ")],
    ["Changes on the source", purpose === "standby" && d.target ? "None until a failover, which denies writes there, and makes it the standby." : "None. The link only reads."]];
  return [...move ? drawMove(move) : [], make("dl", "plan", ...rows.flatMap(([term, text]) => [make("dt", "", term), make("dd", "", text)])), ...notices("wait", warnings),
    make("div", "fields", code("The same as a command", commands(d)), code("The same as YAML, for hawser apply", yaml(d))),
    d.secrets.length ? make("p", "quiet", "Secrets are not shown. Put " + d.secrets.join(", ") + " into the file secrets.properties.") : "",
    d.target?.secrets.length ? make("p", "quiet", "Put the target's " + d.target.secrets.join(", ") + " into the file target-secrets.properties.") : ""];
}

/** stepsInHistory gives each step an entry in the browser's history, so that its Back button keeps the input. @param {any} box */
function stepsInHistory(box) {
  /** @type {(() => void)[]} */
  const draws = [];
  let at = Infinity;
  const returned = (/** @type {PopStateEvent} */ e) => {
    if (!box.isConnected) removeEventListener("popstate", returned);
    else if (e.state?.step < at && draws[e.state.step]) draws[at = e.state.step](); // a later step needs the checks of its button again
  };
  addEventListener("popstate", returned);
  /** @param {number} step @param {() => void} draw */
  const show = (step, draw) => {
    if (!box.isConnected) return;
    history[step > at ? "pushState" : "replaceState"]({ step }, "");
    draws[at = step] = draw;
    draw();
  };
  return { show };
}

/** @param {any} box @param {string} wanted the name of a start */
export function newLinkPage(box, wanted) {
  const known = Boolean(startNamed(wanted)), connection = connectionStep(), target = targetStep(), own = ownThings(), said = message(), denied = lacks("ALTER");
  const starts = radioGroup("Purpose", known ? wanted : "", () => said.say("")), purpose = starts.around(drawStarts((s) => starts.option(s.name, s.title, s.text)));
  const start = () => startNamed(purpose.read()), question = () => questions[purpose.read()] || usualQuestions;
  /** @type {ReturnType<typeof topicChoice>} */
  let choice, chosenFor = "", unanswered = "";
  const steps = stepsInHistory(box);
  /** @param {string} step @param {string} asks @param {any[]} nodes @param {string} go @param {() => Promise<void>} next @param {() => void} [previous] */
  const show = (step, asks, nodes, go, next, previous) => {
    const run = button(go, () => attempt(said, next), "main", denied), titles = titlesOf(start());
    steps.show(titles.indexOf(step), () => {
      const form = formFor(run, stepList(titles.map((title) => ({ title, current: title === step }))), make("h2", "", asks), ...nodes,
        make("div", "buttons last", run, previous ? button("Back", previous) : null), whyOff(denied), said.node);
      form.className = "card padded";
      said.say("");
      box.replaceChildren(back("", "All links"), make("div", "title", make("h2", "", "New link")), form);
      focusTitle(form);
    });
  };
  const askPurpose = () => show("Purpose", whereTheyRun, [purpose.node], "Next: connection", async () => {
    if (!purpose.read()) throw new Error("Choose what the link is for.");
    askConnection();
  });
  const moves = () => purpose.read() === "move", isPair = () => purpose.read() === "pair", hasTarget = () => start().hasTarget;
  /** @param {string} name @param {object} body */
  const preview = (name, body) => send("POST", state.seen.root + "?validate_only=true&preview=true&link_name=" + encodeURIComponent(name), body, 120000);
  /** @param {import("./recipe.js").Draft} d */
  const request = (d) => ({ configs: asList(d.configs), replace_copies: d.replaced, target: d.target && { configs: asList(d.target.configs) } });
  /** @typedef {ReturnType<typeof connection.read> & {target?: import("./recipe.js").Target}} Connected @typedef {{secret_configs: string[], warnings: string[]}} Found */
  /** @returns {void} */
  const askConnection = () => show("Connection", question().source, [connection.fit(start())], hasTarget() ? "Next: target" : "Next: topics", async () => {
    const link = connection.read(start());
    said.say("Connecting to every source broker …");
    const found = await preview(link.name, { configs: asList(link.configs) });
    const asked = JSON.stringify([purpose.read(), found.source_topics]);
    if (asked !== chosenFor) choice = topicChoice(found.source_topics, purpose.read(), purpose.read() === "sharing" ? "hand" : "all", new Set());
    chosenFor = asked;
    (hasTarget() ? askTarget : askTopics)(link, found);
  }, askPurpose);
  /** @param {Connected} link @param {Found} found @returns {void} */
  const askTarget = (link, found) => show("Target", question().target, [target.node], "Next: topics", async () => {
    const name = link.name + "-target", configs = target.read();
    said.say("Connecting to every target broker …");
    askTopics({ ...link, target: { name, configs, secrets: (await preview(name, { configs: asList(configs) })).secret_configs } }, found);
  }, askConnection);
  /** @param {Connected} link @param {Found} found @returns {void} */
  const askTopics = (link, found) => show("Topics", question().topics,
    [make("p", "quiet", "The connection works. All source brokers can be reached."), choice.node, moves() ? target.translated : "", isPair() ? own.node : ""], "Next: summary", async () => {
      const chosen = isPair() ? own.leaveOut(choice.read()) : choice.read(), configs = { ...link.configs, ...chosen.configs, ...moves() ? target.translation() : {} };
      /** @type {import("./recipe.js").Draft} */
      const draft = { name: link.name, configs, secrets: found.secret_configs, topics: chosen.topics, admin: Boolean(link.admin), target: link.target };
      said.say(hasTarget() ? "Reading both clusters. Nothing is changed …" : "");
      const planned = hasTarget() ? await preview(link.name, request(draft)) : found;
      acknowledge(draft.configs, planned.move);
      draft.replaced = planned.move?.foreign_copies;
      const copiesNothing = planned.move?.topics === 0 && planned.move.refused.length > 0;
      const confirm = async () => {
        if (copiesNothing && !await sure("Create a link that copies no topic?", ["None of the selected topics can be copied now. The summary says why."], "Create it anyway")) return;
        if (draft.replaced && !await agreesToReplace(draft.replaced)) return;
        await create(draft, link.admin);
      };
      show("Summary", "Check, and create the link", summary(draft, copiesNothing ? "None." : chosen.words, planned.warnings || [], planned.move), "Create link", confirm, () => askTopics(link, found));
    }, hasTarget() ? () => askTarget(link, found) : askConnection);
  /** @param {import("./recipe.js").Draft} d @param {object[] | undefined} admin */
  const create = async (d, admin) => {
    said.say("Creating the link …");
    const sent = JSON.stringify([d.name, request(d)]);
    await send("POST", state.seen.root + "?link_name=" + encodeURIComponent(d.name), request(d)).catch((e) => {
      if (e.status === 409 && sent === unanswered) return; // the last attempt has created it, and its topics are still missing
      if (e.answered && e.status < 500) throw e;
      unanswered = sent;
      throw new Error(e.message + ". The link may exist already, but without its topics. Press the button again.");
    });
    const failed = await createMirrors(linkPath(d.name), d.topics, said.say);
    if (admin) await send("POST", linkPath(d.name) + "/protection", { only_admin: true, admin_configs: admin }).catch((e) => failed.unshift("The credentials for a failback were not stored: " + e.message));
    state.left = { link: d.name, text: some(failed).join("\n") };
    state.seen = await look().catch(() => state.seen);
    location.hash = "#link/" + encodeURIComponent(d.name);
  };
  if (known) askConnection();
  else askPurpose();
}
