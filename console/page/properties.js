// Reads the properties file of a Kafka client as configs of a link.

/** @param {string} text a value in the double quotes of a JAAS config */
export const quoted = (text) => '"' + text.replace(/[\\"]/g, "\\$&") + '"';

/** passwordLogin is the sasl.jaas.config for PLAIN or SCRAM. @param {string} mechanism @param {string} user @param {string} password */
export const passwordLogin = (mechanism, user, password) => "org.apache.kafka.common.security." + (mechanism === "PLAIN" ? "plain.PlainLoginModule" : "scram.ScramLoginModule") +
  " required username=" + quoted(user) + " password=" + quoted(password) + ";";

/** @type {Record<string, string>} */
const escapes = { t: "\t", n: "\n", r: "\r", f: "\f" };

/** @param {string} text */
const unescaped = (text) => text.replace(/\\(u[0-9a-fA-F]{4}|.)/g, (_, c) => c.length > 1 ? String.fromCharCode(parseInt(c.slice(1), 16)) : escapes[c] || c);

/** parse reads properties as Java does. @param {string} text */
function parse(text) {
  /** @type {Map<string, string>} */
  const set = new Map();
  const lines = text.split(/\r\n|\r|\n/).map((line) => line.trimStart());
  for (let i = 0; i < lines.length; i++) {
    let line = lines[i];
    if (line === "" || /^[#!]/.test(line)) continue;
    while (/(?<!\\)(\\\\)*\\$/.test(line)) line = line.slice(0, -1) + (lines[++i] || "");
    const [, name, value] = line.match(/^((?:\\.|[^\s=:\\])*)\s*[=:]?\s*(.*)$/s);
    set.set(unescaped(name), unescaped(value).trim());
  }
  return set;
}

// Configs of producers, consumers and serializers. The broker refuses other unknown names, because they can be typing errors.
const ofClients = new RegExp("^(acks|retries|batch\\.size|linger\\.ms|buffer\\.memory|compression\\.type|client\\.(id|rack)|isolation\\.level|interceptor\\.classes|application\\.id|" +
  "(session|delivery|transaction)\\.timeout\\.ms|heartbeat\\.interval\\.ms|transactional\\.id|enable\\.(idempotence|auto\\.commit)|auto\\.(offset\\.reset|commit\\.interval\\.ms)|" +
  "(key|value|group|fetch|partition|partitioner|schema\\.registry|basic\\.auth|max\\.(poll|partition|request|in\\.flight|block))\\..*)$");

/** clientConfigs returns the configs that a link can use, and the names of the others. @param {string} text in the format of Java or librdkafka */
export function clientConfigs(text) {
  const set = parse(text), left = [...set.keys()].filter((name) => ofClients.test(name));
  for (const name of left) set.delete(name);
  if (set.has("sasl.mechanisms")) set.set("sasl.mechanism", set.get("sasl.mechanisms"));
  if (set.has("sasl.username")) set.set("sasl.jaas.config", passwordLogin(set.get("sasl.mechanism"), set.get("sasl.username"), set.get("sasl.password") || ""));
  for (const name of ["sasl.mechanisms", "sasl.username", "sasl.password"]) set.delete(name);
  if (set.has("security.protocol")) set.set("security.protocol", set.get("security.protocol").toUpperCase());
  return { configs: Object.fromEntries(set), left };
}
