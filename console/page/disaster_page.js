// The page for disasters. It leads to the actions for a whole link, and sends a command to all mirror topics of a link, first as a dry run, then with progress and a report.
import { ask, call } from "./api.js";
import { alsoLines, grave, sendCommand, trying } from "./commands.js";
import { make, save } from "./dom.js";
import { checkFailback, failbackOptions } from "./failback.js";
import { addLags, age, count, lagWords, seconds, totalLag } from "./figures.js";
import { button, card, field, focusTitle, message, select, table } from "./form.js";
import { recoveryOptions } from "./recovery.js";
import { actionLink } from "./standby.js";
import { state } from "./state.js";
import { topicBadge, bothWays } from "./status.js";

/** @typedef {import("./types.js").Outcome} Outcome */

// What a link can do. ends are the states in which a topic needs no more waiting.
const actions = [
  { verb: "failover", name: "Fail over", text: "Stop mirroring now and accept writes here. Use it if the source cluster is lost. Records that were not mirrored are lost.", ends: ["STOPPED"], done: "accept writes", both: false },
  { verb: "promote", name: "Promote", text: "Copy the remaining records, then accept writes here. Use it for a planned move. It needs the source cluster, and no data is lost.", ends: ["STOPPED"], done: "accept writes", both: false },
  { verb: "failback", name: "Fail back", text: "Write the records since the failover to the source cluster, and mirror it again. The source can be any Kafka.", ends: ["ACTIVE"], done: "mirror the source cluster", both: false },
  { verb: "reverse-and-start", name: "Reverse", text: "Accept writes here, and turn the source topics into mirror topics of this cluster. It needs both clusters, and no data is lost.", ends: ["STOPPED"], done: "accept writes", both: true },
  { verb: "truncate-and-restore", name: "Restore", text: "Turn topics of this cluster into mirror topics of the other cluster, to which they were failed over. Records that only this cluster has are moved to a separate topic.", ends: ["ACTIVE"], done: "mirror the other cluster", both: true },
  { verb: "pause", name: "Pause", text: "Stop mirroring until you resume it. The topics stay read-only.", ends: ["PAUSED"], done: "are paused", both: false },
  { verb: "resume", name: "Resume", text: "Continue mirroring where it stopped, also after an error.", ends: ["ACTIVE"], done: "mirror the source cluster", both: false },
];

/** @param {number} n @param {string} one @param {string} [many] */
const several = (n, one, many) => count(n) + " " + (n === 1 ? one : many || one + "s");

/** @param {any} box */
export function disasterPage(box) {
  const links = state.seen.links.filter((l) => !l.destination_cluster_id);
  if (links.length === 0) {
    const create = make("a", "", "Create a link");
    create.href = "#create";
    box.replaceChildren(make("div", "empty", "There are no links with mirror topics. ", create));
    return;
  }
  const choice = select(links.map((l) => [l.link_name, l.link_name])), list = make("div", "choices"), result = make("div");
  list.setAttribute("role", "radiogroup");
  list.setAttribute("aria-label", "Command");
  let action = actions[0];
  const options = failbackOptions(() => result.replaceChildren()), earlier = recoveryOptions(() => result.replaceChildren()), more = make("div");
  const chosen = () => {
    more.replaceChildren(...(action.verb === "failback" ? [options.of(choice.value)] : action.verb === "failover" ? [earlier.node] : []));
    result.replaceChildren();
  };
  const whole = make("div", "buttons");
  const draw = () => {
    whole.replaceChildren(...["failover", "prepare", "failback"].map((one) => actionLink(choice.value, one)));
    const both = bothWays(links.find((l) => l.link_name === choice.value));
    if (action.both && !both) action = actions[0];
    list.replaceChildren(...actions.map((one) => {
      const radio = make("input");
      Object.assign(radio, { type: "radio", name: "action", value: one.verb, checked: one === action, disabled: one.both && !both });
      radio.addEventListener("change", () => {
        action = one;
        chosen();
      });
      return make("label", "choice", radio, make("span", "", make("b", "", one.name), make("span", "quiet", one.text + (one.both && !both ? " Only for a link with the mode BIDIRECTIONAL." : ""))));
    }));
    chosen();
  };
  choice.addEventListener("change", draw);
  draw();
  const said = message();
  const check = button("Check what would happen", async () => {
    said.say("Checking with both clusters. Nothing is changed …");
    try {
      const link = choice.value, checked = action;
      if (checked.verb === "failback") {
        const asked = options.read(), shown = await checkFailback(result, link, asked);
        said.say("");
        if (link !== choice.value || checked !== action || JSON.stringify(asked) !== JSON.stringify(options.read())) return;
        result.replaceChildren(shown);
        focusTitle(shown);
        return;
      }
      const recovery = checked.verb === "failover" && earlier.read() || undefined;
      const would = await sendCommand(checked.verb, link, { mirror_topic_name_pattern: ".*", recovery }, trying);
      const groups = checked.ends.includes("STOPPED") ? await groupsLine(link) : null; // a line that came later would move the button
      said.say("");
      const same = checked.verb !== "failover" || JSON.stringify(recovery || null) === JSON.stringify(earlier.read());
      if (link === choice.value && checked === action && same) dryRun(result, link, { ...action, recovery }, would, groups); // otherwise it would look like a check of the new choice
    } catch (e) {
      said.say(e.message, "bad");
    }
  }, "main");
  const ready = button("Is the link ready?", async () => {
    said.say("Reading the source cluster …");
    try {
      const shown = await readiness(choice.value);
      said.say("");
      result.replaceChildren(shown);
      focusTitle(shown);
    } catch (e) {
      said.say(e.message, "bad");
    }
  });
  box.replaceChildren(card("Move the whole cluster", field("Link", choice), make("p", "quiet", "Topics, groups and ACLs move together. You see the plan before anything is changed."), whole),
    card("Send a command to each mirror topic", list, more, make("div", "buttons", check, ready), said.node), result);
}

/** readiness checks a link, and returns a card with the first findings. @param {string} link */
async function readiness(link) {
  const report = await call(state.seen.root + "/" + encodeURIComponent(link) + "/readiness?refresh=true", {}, {}, 60000), said = message(), most = 100;
  const open = report.findings.filter((/** @type {any} */ f) => !f.acknowledged);
  said.say((report.ready ? "The link is ready for a failover." : "The link is not ready for a failover.") + (open.length > most ? " For all " + count(open.length) + " findings, run hawser link check." : ""), report.ready ? "good" : "bad");
  const rows = open.slice(0, most).map((/** @type {any} */ f) => [f.severity.toLowerCase(), f.subject || "", f.message, f.fix]);
  return card("Readiness of " + link, said.node, ...(rows.length > 0 ? [table("Findings", ["Severity", "Subject", "Finding", "Fix"], rows)] : []));
}

/** @param {Outcome} one @param {boolean} restores */
function loss(one, restores) {
  if (restores) return one.messages_truncated === null ? "unknown" : count(one.messages_truncated);
  return one.mirror_lags.length === 0 ? "unknown" : lagWords(totalLag(one));
}

// sums says in a few sentences what the command would do to all topics.
/** @param {Outcome[]} list @param {boolean} restores */
function sums(list, restores) {
  const lag = restores ?
    { records: list.reduce((n, one) => n + (one.messages_truncated || 0), 0), unknown: list.some((one) => one.messages_truncated === null) } :
    addLags(list.map((one) => one.mirror_lags.length ? totalLag(one) : { records: 0, unknown: true }));
  const groups = new Set(list.flatMap((one) => (one.group_offsets_lowered || []).map((g) => g.group_id))).size;
  const open = list.reduce((n, one) => n + (one.open_transactions || []).length, 0);
  const ages = list.map(age), worst = ages.includes(null) ? null : Math.max(0, .../** @type {number[]} */ (ages));
  return [[lagWords(lag), (lag.records === 1 ? "record" : "records") + (restores ? " removed here" : " not mirrored")],
    restores ? [count(groups), groups === 1 ? "consumer group whose offsets are lowered" : "consumer groups whose offsets are lowered"] : [seconds(worst), "highest RPO of a topic"],
    [count(open), open === 1 ? "open transaction, which is aborted" : "open transactions, which are aborted"]];
}

/** groupsLine says where consumer groups continue once the topics accept writes. @param {string} link */
async function groupsLine(link) {
  const said = message();
  await ask(state.seen.root + "/" + encodeURIComponent(link) + "?include_tasks=true").then((/** @type {import("./types.js").Link} */ l) => {
    const sync = l.tasks.find((task) => task.task_name === "ConsumerOffsetSync").state;
    if (sync === "ACTIVE") said.say("Consumer groups that the link syncs continue at their synced offsets.");
    else if (sync === "NOT_CONFIGURED") said.say("Consumer groups are not synced by this link. Without committed offsets on this cluster, they start as configured by auto.offset.reset.", "bad");
    else said.say("Consumer groups that the link syncs continue at their last synced offsets, and may read records again. The offset sync is " + sync + ".");
  }).catch((e) => said.say("The state of the offset sync is unknown: " + e.message, "bad"));
  return said.node;
}

/** @param {any} result @param {string} link @param {typeof actions[0] & {recovery?: object}} action @param {Outcome[]} would @param {Node | null} groups */
function dryRun(result, link, action, would, groups) {
  const restores = action.verb === "truncate-and-restore";
  const can = would.filter((one) => !one.error_message), cannot = would.filter((one) => one.error_message && !one.already_stopped);
  const rows = can.map((one) => [one.mirror_topic_name, loss(one, restores), ...(restores ? [] : [seconds(age(one))]), make("span", "", ...alsoLines(one).map((line) => make("span", "line", line)))]);
  const parts = [];
  if (can.length > 0) {
    parts.push(make("div", "tiles three", ...sums(can, restores).map(([number, words]) => make("div", "tile", make("b", "", number), make("span", "quiet", words)))),
      table("Dry run", ["Topic", restores ? "#Records removed" : "#Lag", ...(restores ? [] : ["#RPO"]), "Notes"], rows));
    if (groups) parts.push(groups);
    parts.push(make("div", "buttons", button(action.name + " " + several(can.length, "topic"), () => run(result, link, action, would, can.map((one) => one.mirror_topic_name)), grave(action.verb) ? "grave main" : "main")));
  } else {
    parts.push(make("p", "message", "No topic of this link can be changed with this command now."));
  }
  if (cannot.length > 0) parts.push(make("h3", "", "Not possible for " + several(cannot.length, "topic")), ...cannot.slice(0, 20).map((one) => make("p", "why", one.error_message)));
  const shown = card("Dry run: " + action.name.toLowerCase() + " " + link, ...parts);
  result.replaceChildren(shown);
  focusTitle(shown);
}

/** @param {any} result @param {string} link @param {typeof actions[0] & {recovery?: object}} action @param {Outcome[]} would @param {string[]} topics */
async function run(result, link, action, would, topics) {
  const report = { cluster_id: state.seen.cluster, link_name: link, command: action.verb, started: new Date().toISOString(), finished: "", dry_run: would, result: /** @type {Outcome[]} */ ([]), mirror_topics: /** @type {any[]} */ ([]) };
  const said = message(), rows = make("div"), done = make("div", "buttons");
  const shown = card(action.name + " " + link, said.node, rows, done);
  result.replaceChildren(shown);
  focusTitle(shown);
  said.say("Sending the command …");
  try {
    report.result = await sendCommand(action.verb, link, { mirror_topic_names: topics, recovery: action.recovery }, "?include_partition_level_truncation_data=true");
  } catch (e) {
    said.say(e.message + " The command may have reached some topics. Check again before you repeat it.", "bad");
    return;
  }
  const failed = new Map(report.result.filter((one) => one.error_message).map((one) => [one.mirror_topic_name, one.error_message]));
  done.append(button("Download the report", () => download(report), "main"));
  while (shown.isConnected) {
    try {
      const mirrors = (await ask(state.seen.root + "/" + encodeURIComponent(link) + "/mirrors")).data.filter((/** @type {any} */ m) => topics.includes(m.mirror_topic_name));
      report.mirror_topics = mirrors;
      const ready = mirrors.filter((/** @type {any} */ m) => action.ends.includes(m.mirror_status)).length;
      rows.replaceChildren(table("Progress", ["Topic", "Status", "#Lag"], topics.map((name) => {
        const m = mirrors.find((/** @type {any} */ one) => one.mirror_topic_name === name);
        return [name, failed.has(name) ? make("span", "why", failed.get(name)) : m ? topicBadge(m) : "unknown", m ? lagWords(totalLag(m)) : "unknown"];
      })));
      const words = count(ready) + " of " + several(topics.length, "topic") + " " + action.done + ".";
      if (ready + failed.size >= topics.length) {
        report.finished = new Date().toISOString();
        said.say(words + (failed.size ? " " + several(failed.size, "topic") + " failed." : " Done."), failed.size ? "bad" : "good");
        return;
      }
      said.say(words);
    } catch (e) {
      said.say("The progress is unknown: " + e.message, "bad");
    }
    await new Promise((go) => setTimeout(go, 1000));
  }
}

/** @param {any} report */
const download = (report) => save(report.command + "-" + report.link_name + "-" + report.started.replaceAll(":", "") + ".json", JSON.stringify(report, null, 2) + "\n", "application/json");
