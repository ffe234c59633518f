// A new link as commands and as YAML. Secrets are left out: both read them from a file.

/** @typedef {{name: string, configs: Record<string, string>, secrets: string[], topics: import("./topic_choice.js").SourceTopic[], admin: boolean, target?: Target, replaced?: string[]}} Draft */
/** @typedef {{name: string, configs: Record<string, string>, secrets: string[]}} Target the link to the target of a move */

/** @param {string} word */
const quoted = (word) => /^[\w@%+=:,./-]+$/.test(word) ? word : "'" + word.replaceAll("'", "'\\''") + "'";

/** pair keeps a value whole. The command line would begin another config at a comma before NAME=. @param {string} name @param {string} value */
const pair = (name, value) => name + "=" + value.replace(/,(?=\s*[A-Za-z][\w-]*(\.[\w-]+)+=)/g, "\\,");

/** @param {Target} t */
function targetFlags(t) {
  const configs = Object.entries(t.configs).filter(([name]) => !["bootstrap.servers", "link.mode", ...t.secrets].includes(name));
  return ["--target-bootstrap-server " + quoted(t.configs["bootstrap.servers"]), ...configs.map(([name, value]) => "--target-config " + quoted(pair(name, value))),
    ...t.secrets.length ? ["--target-config target-secrets.properties"] : []];
}

/** @param {Draft} d */
export function commands(d) {
  const { "bootstrap.servers": address, "link.purpose": purpose, "link.mode": mode, ...rest } = d.configs, both = mode === "BIDIRECTIONAL";
  const configs = Object.entries({ ...mode && !both ? { "link.mode": mode } : {}, ...rest }).filter(([name]) => !d.secrets.includes(name));
  const flags = [...address ? ["--" + (both ? "remote" : "source") + "-bootstrap-server " + quoted(address)] : [], "--purpose " + quoted(purpose),
    ...configs.map(([name, value]) => "--config " + quoted(pair(name, value))), ...d.secrets.length ? ["--config secrets.properties"] : [], ...d.admin ? ["--admin-config admin.properties"] : [],
    ...d.target ? targetFlags(d.target) : [], ...d.replaced ? ["--replace-copies"] : []];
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
  /** @param {Record<string, string>} set @param {string[]} secrets @param {string} file */
  const lines = (set, secrets, file) => ["    configs:", ...Object.entries(set).map(([name, value]) =>
    "      " + scalar(name) + ": " + (secrets.includes(name) ? "${file:" + file + ":" + name + "}" : scalar(literal(value))))];
  const t = d.target, target = t ? ["  - name: " + scalar(t.name), ...lines(t.configs, t.secrets, "target-secrets.properties")] : [];
  return ["links:", ...target, "  - name: " + scalar(d.name), "    purpose: " + scalar(purpose), ...lines({ ...configs, ...t ? { "target.link": t.name } : {} }, d.secrets, "secrets.properties"),
    ...d.topics.length ? ["mirrors:"] : [], ...d.topics.flatMap((t) => ["  - topic: " + scalar(t.mirror_topic_name), "    link: " + scalar(d.name)])].join("\n");
}
