// How the key and the value of a record are shown.
import { make } from "./dom.js";
import { bytes } from "./figures.js";

const shortText = 160; // letters of a value in the table

/** @typedef {{type: string, data: string, size: number, decoded?: {schema_id: number, schema_guid?: string, type_name?: string, schema_type: string, json: string, truncated?: boolean}, decode_error?: string}} Data */
/** @typedef {{partition: number, offset: number, timestamp_ms: number, headers: {name: string, value: Data | null}[], key: Data | null, value: Data | null, aborted?: boolean}} Found */

/** visible writes control characters as escapes. A browser shows all of them as the same box. @param {string} raw */
const visible = (raw) => raw.replace(/(?![\t\n\r])\p{Cc}/gu, (c) => "\\x" + c.charCodeAt(0).toString(16).padStart(2, "0"));

/** @param {Data | null} data */
const text = (data) => data === null ? "null" : data.size === 0 ? "empty" : data.decoded ? data.decoded.json : data.type === "BINARY" ? "base64 " + data.data : visible(data.data);

/** @param {Data | null} data */
export function short(data) {
  const all = text(data);
  return make("span", data && data.size ? "" : "quiet", all.length > shortText ? all.slice(0, shortText) + "…" : all);
}

/** @type {Record<string, string>} */
const formats = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };

/** @param {string} part @param {Data | null} data */
const schemaOf = (part, data) => data?.decoded ? part + ": " + formats[data.decoded.schema_type] + ", schema " +
  (data.decoded.schema_guid || data.decoded.schema_id) + (data.decoded.type_name ? ", " + data.decoded.type_name : "") :
  data?.decode_error ? part + " not decoded: " + data.decode_error : "";

// value is the value of a record. If there is more to see, it can be opened.
/** @param {Found} r */
export function value(r) {
  const about = [schemaOf("Key", r.key), schemaOf("Value", r.value)].filter(Boolean);
  if (r.headers.length === 0 && about.length === 0 && text(r.value).length <= shortText) return short(r.value);
  const all = make("details", "record", make("summary", "", short(r.value)));
  all.addEventListener("toggle", () => {
    if (all.childElementCount > 1) return;
    for (const line of about) all.append(make("p", "quiet", line));
    for (const h of r.headers) all.append(make("p", "quiet", "Header " + h.name + ": " + text(h.value)));
    all.append(make("pre", "", pretty(r.value)));
    if (r.value && (r.value.decoded ? r.value.decoded.truncated : r.value.size > 65536)) all.append(make("p", "quiet", "These are the first 64 KiB. The value has " + bytes(r.value.size) + "."));
  });
  return all;
}

/** pretty indents JSON. It keeps every number as it is written. @param {Data | null} data */
function pretty(data) {
  const raw = text(data);
  if (!data || data.type !== "STRING" && !data.decoded || !/^\s*[[{]/.test(raw)) return raw;
  try {
    JSON.parse(raw);
  } catch {
    return raw; // it only begins like JSON
  }
  let depth = 0;
  const line = () => "\n" + "  ".repeat(depth);
  return raw.replace(/"(?:[^"\\]|\\.)*"|\s+|[[{](\s*[\]}])?|[\]}]|[,:]/g, (token, empty) => {
    if (token[0] === '"' || empty) return token;
    if (/^\s/.test(token)) return "";
    if (token === ":") return ": ";
    if (token === ",") return "," + line();
    depth += token === "{" || token === "[" ? 1 : -1;
    return token === "{" || token === "[" ? token + line() : line() + token;
  });
}
