// A new link as commands and as YAML. Secrets are left out: both read them from a file.

/** @typedef {{name: string, configs: Record<string, string>, secrets: string[], topics: import("./topic_choice.js").SourceTopic[], admin: boolean}} Draft */

/** @param {string} word */
const quoted = (word) => /^[\w@%+=:,./-]+$/.test(word) ? word : "'" + word.replaceAll("'", "'\\''") + "'";

/** pair keeps a value whole. The command line would begin another config at a comma before NAME=. @param {string} name @param {string} value */
const pair = (name, value) => name + "=" + value.replace(/,(?=\s*[A-Za-z][\w-]*(\.[\w-]+)+=)/g, "\\,");

/** @param {Draft} d */
export function commands(d) {
  const { "bootstrap.servers": address, "link.purpose": purpose, "link.mode": mode, ...rest } = d.configs, both = mode === "BIDIRECTIONAL";
  const configs = Object.entries({ ...mode && !both ? { "link.mode": mode } : {}, ...rest }).filter(([name]) => !d.secrets.includes(name));
  const flags = [...address ? ["--" + (both ? "remote" : "source") + "-bootstrap-server " + quoted(address)] : [], "--purpose " + quoted(purpose),
    ...configs.map(([name, value]) => "--config " + quoted(pair(name, value))), ...d.secrets.length ? ["--config secrets.properties"] : [], ...d.admin ? ["--admin-config admin.properties"] : []];
  const mirror = (/** @type {Draft["topics"][0]} */ t) => "hawser mirror create --link=" + quoted(d.name) +
    (t.source_topic_name === t.mirror_topic_name ? "" : " --source-topic=" + quoted(t.source_topic_name)) + (t.mirror_topic_name.startsWith("-") ? " -- " : " ") + quoted(t.mirror_topic_name);
  return [(d.name.startsWith("-") ? ["hawser link create", ...flags, "-- " + quoted(d.name)] : ["hawser link create " + quoted(d.name), ...flags]).join(" \\\n  "), ...d.topics.map(mirror)].join("\n");
}

/** @param {string} text */
const scalar = (text) => /^[a-z_][\w.-]*$/i.test(text) && !/^(null|true|false|yes|no|on|off|y|n)$/i.test(text) ? text : text.includes('"') && !/['\n]/.test(text) ? "'" + text + "'" : JSON.stringify(text);

/** literal keeps hawser apply from taking a part of a value for a reference. @param {string} value */
const literal = (value) => value.replace(/\$(?=\{(env:|file:|dollar\}))/g, () => "${dollar}");

/** @param {Draft} d */
export function yaml(d) {
  const { "link.purpose": purpose, ...configs } = d.configs;
  const config = (/** @type {[string, string]} */ [name, value]) => "      " + scalar(name) + ": " + (d.secrets.includes(name) ? "${file:secrets.properties:" + name + "}" : scalar(literal(value)));
  return ["links:", "  - name: " + scalar(d.name), "    purpose: " + scalar(purpose), "    configs:", ...Object.entries(configs).map(config),
    ...d.topics.length ? ["mirrors:"] : [], ...d.topics.flatMap((t) => ["  - topic: " + scalar(t.mirror_topic_name), "    link: " + scalar(d.name)])].join("\n");
}
