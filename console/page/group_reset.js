// The form that resets the committed offsets of a consumer group, with a preview.
import { exchange } from "./api.js";
import { make } from "./dom.js";
import { count, several } from "./figures.js";
import { attempt, button, field, formFor, input, message, select, table, timeInput, whyOff } from "./form.js";

/** @typedef {{topic_name: string, partition_id: number, current_offset: number | null, new_offset: number | null, note: string | null, synced_by_link: string | null, error_message: string | null}} Changed */

const shownMost = 200;

/** @param {number | null} offset */
const offsetWords = (offset) => offset === null ? "none" : count(offset);

/**
 * resetForm is the form. lags has the current offsets, and changed is called after a reset.
 * @param {string} at the path of the group @param {() => import("./types.js").GroupLag[]} lags @param {string} denied @param {() => Promise<void>} changed
 */
export function resetForm(at, lags, denied, changed) {
  const to = select([["EARLIEST", "Earliest record"], ["LATEST", "Latest record"], ["OFFSET", "Offset"], ["TIMESTAMP", "Time"], ["SHIFT", "Shift by a number of records"]]);
  const topic = select([["", "All topics of the group"], ...[...new Set(lags().map((l) => l.topic_name))].map((name) => /** @type {[string, string]} */ ([name, name]))]);
  const partition = input("text"), number = input("number"), time = timeInput(), result = make("div"), said = message();
  const numberField = field("Offset", number), timeField = field("Time (UTC)", time.node, "The group starts at the first record that is not older."), partitionField = field("Partitions", partition, "Separated by commas. Empty means all partitions.");
  const adapt = () => {
    numberField.hidden = to.value !== "OFFSET" && to.value !== "SHIFT";
    numberField.firstChild.textContent = to.value === "SHIFT" ? "Number of records" : "Offset";
    timeField.hidden = to.value !== "TIMESTAMP";
    partitionField.hidden = !topic.value;
    result.replaceChildren();
    said.say("");
  };
  for (const one of [to, topic, partition, number, time.node]) one.addEventListener("input", adapt);
  const plan = () => {
    /** @type {any} */
    const body = { to: to.value, validate_only: true };
    if (to.value === "OFFSET" || to.value === "SHIFT") {
      if (number.value === "") throw new Error(to.value === "OFFSET" ? "Enter an offset." : "Enter a number of records. A negative number moves the group back.");
      body.value = Number(number.value);
    }
    if (to.value === "TIMESTAMP") body.value = time.read();
    if (topic.value) {
      const parts = partition.value.split(",").map((/** @type {string} */ one) => one.trim()).filter(Boolean);
      if (parts.some((/** @type {string} */ one) => !/^\d+$/.test(one))) throw new Error("Enter the partitions as numbers, separated by commas, such as 0,3.");
      body.topics = [{ topic_name: topic.value, partitions: parts.length ? parts.map(Number) : undefined }];
    } else if (lags().every((l) => l.current_offset < 0)) { // without committed offsets, the broker needs the names
      body.topics = [...new Set(lags().map((l) => l.topic_name))].map((name) => ({ topic_name: name }));
    }
    return exchange("POST", at + "/offsets:reset", body);
  };
  // The reset gets the offsets of its preview. "Latest record" or a shift would give other ones by now.
  /** @param {Changed[]} planned @param {Record<string, string>} unchanged */
  const apply = (planned, unchanged) => attempt(said, async () => {
    const offsets = planned.map((one) => ({ topic_name: one.topic_name, partition_id: one.partition_id, offset: one.new_offset }));
    const answer = await exchange("POST", at + "/offsets:reset", { offsets }, unchanged).catch((e) => e.unconfirmed ? null : Promise.reject(e));
    if (!answer) {
      await showPreview();
      said.say("Nothing was reset, because the offsets of the group have changed meanwhile. This is the new preview.", "bad");
      return;
    }
    const done = /** @type {Changed[]} */ (answer.body.data), failed = done.filter((one) => one.error_message);
    await changed();
    result.replaceChildren();
    said.say("The offsets of " + count(done.length - failed.length) + " of " + several(done.length, "partition") + " are reset. " + failed.slice(0, 5).map((one) => one.error_message).join(" "), failed.length ? "bad" : "good");
  });
  /** @returns {Promise<void>} */
  const showPreview = async () => {
    adapt();
    const { body, unchanged } = await plan(), would = /** @type {Changed[]} */ (body.data), links = [...new Set(would.map((one) => one.synced_by_link).filter(Boolean))];
    const rows = would.slice(0, shownMost).map((one) => [one.topic_name, String(one.partition_id), offsetWords(one.current_offset), offsetWords(one.new_offset), one.error_message || one.note || ""]);
    const planned = would.filter((one) => !one.error_message && one.new_offset !== null);
    result.replaceChildren(table("Preview", ["Topic", "#Partition", "#Current offset", "#New offset", "Note"], rows), would.length > shownMost ? make("p", "quiet", "Showing " + shownMost + " of " + count(would.length) + " partitions.") : "",
      links.length ? make("p", "why", "Link " + links.join(", ") + " syncs this group and will replace the new offsets if the group runs or commits on the source cluster.") : "",
      planned.length ? make("div", "buttons", button("Reset the offsets of " + several(planned.length, "partition"), () => apply(planned, unchanged), "grave main")) : "");
  };
  const preview = button("Preview the reset", () => attempt(said, showPreview), "main", denied);
  adapt();
  return formFor(preview, make("p", "quiet", "The preview changes nothing."), make("div", "fields", field("Move the group to", to), numberField, timeField), make("div", "fields", field("Topics", topic), partitionField),
    make("div", "buttons", preview), whyOff(denied), said.node, result);
}
