// The form that writes a record to a topic.
import { send } from "./api.js";
import { make } from "./dom.js";
import { count } from "./figures.js";
import { attempt, button, card, checkbox, field, formFor, input, message, Mistake, textArea, whyOff } from "./form.js";

/** @param {string} text */
const base64 = (text) => btoa(Array.from(new TextEncoder().encode(text), (b) => String.fromCharCode(b)).join(""));

/** produceCard writes text as it is typed, without a schema. @param {string} at the path of the topic @param {string} denied */
export function produceCard(at, denied) {
  const key = input("text"), partition = input("number"), value = textArea(3), headers = textArea(3), tombstone = checkbox("Write a tombstone, which has no value"), said = message();
  partition.min = "0";
  tombstone.box.addEventListener("change", () => value.disabled = tombstone.box.checked);
  const produce = button("Produce", () => attempt(said, async () => {
    if (!partition.validity.valid) throw new Mistake(partition, "Enter the partition as a whole number from 0 on.");
    const lines = /** @type {string} */ (headers.value).split("\n").filter((line) => line.trim());
    if (lines.some((line) => line.indexOf("=") < 1)) throw new Mistake(headers, "Write each header as name=value.");
    const got = await send("POST", at + "/records", { partition_id: partition.value === "" ? undefined : Number(partition.value),
      key: key.value ? { type: "STRING", data: key.value } : undefined, value: tombstone.box.checked ? undefined : { type: "STRING", data: value.value },
      headers: lines.map((line) => ({ name: line.slice(0, line.indexOf("=")).trim(), value: base64(line.slice(line.indexOf("=") + 1)) })) });
    if (got.error_code !== 200) throw new Error(got.message); // the response has a result for each record
    said.say("The record is in partition " + got.partition_id + " at offset " + count(got.offset) + ".", "good");
  }), "", denied);
  return card("Produce a record", formFor(produce, make("div", "fields", field("Key of the record", key, "Empty means no key."), field("Partition of the record", partition, "Empty means by the key.")),
    make("div", "fields", field("Value of the record", value, "Text, without a schema."), field("Headers", headers, "One name=value on each line.")),
    make("div", "field", tombstone.node), make("div", "buttons", produce)), whyOff(denied), said.node);
}
