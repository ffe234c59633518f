// The form for a new link: address, authentication and TLS, with a connection test.
import { send } from "./api.js";
import { make } from "./dom.js";
import { button, checkbox, field, input, message, select } from "./form.js";
import { state } from "./state.js";

/** @param {string} text a value in the double quotes of a JAAS config */
const quoted = (text) => '"' + text.replace(/[\\"]/g, "\\$&") + '"';

/**
 * linkConfigs are the configs of a new link.
 * @param {{address: string, mechanism: string, user: string, password: string, tls: boolean, ca: string, prefix: string, groups: boolean, both: boolean}} form
 */
export function linkConfigs(form) {
  /** @type {Record<string, string>} */
  const set = { "bootstrap.servers": form.address, "security.protocol": (form.mechanism ? "SASL_" : "") + (form.tls ? "SSL" : "PLAINTEXT") };
  if (set["security.protocol"] === "SASL_PLAINTEXT" || form.mechanism) {
    const login = form.mechanism === "PLAIN" ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
    set["sasl.mechanism"] = form.mechanism;
    set["sasl.jaas.config"] = "org.apache.kafka.common.security." + login + " required username=" + quoted(form.user) + " password=" + quoted(form.password) + ";";
  }
  if (form.tls && form.ca) Object.assign(set, { "ssl.truststore.type": "PEM", "ssl.truststore.certificates": form.ca });
  if (form.both) set["link.mode"] = "BIDIRECTIONAL";
  if (form.prefix) set["cluster.link.prefix"] = form.prefix;
  if (form.groups) {
    set["consumer.offset.sync.enable"] = "true";
    set["consumer.offset.group.filters"] = JSON.stringify({ groupFilters: [{ name: "*", patternType: "LITERAL", filterType: "INCLUDE" }] });
  }
  return Object.entries(set).map(([name, value]) => ({ name, value }));
}

/**
 * linkForm creates the form. created is called with the name of the new link.
 * @param {(name: string) => any} created
 */
export function linkForm(created) {
  const name = input("text", "source"), address = input("text"), user = input("text"), password = input("password"), ca = make("textarea"), prefix = input("text");
  const mechanism = select([["", "None"], ["PLAIN", "SASL/PLAIN"], ["SCRAM-SHA-256", "SASL/SCRAM-SHA-256"], ["SCRAM-SHA-512", "SASL/SCRAM-SHA-512"]]);
  const direction = select([["", "From the source cluster to this cluster"], ["both", "Both directions, to reverse and restore topics"]]);
  const tls = checkbox("Use TLS"), groups = checkbox("Sync the committed offsets of all consumer groups", true);
  address.placeholder = "broker1:9092,broker2:9092";
  address.autocomplete = name.autocomplete = user.autocomplete = prefix.autocomplete = "off";
  password.autocomplete = "new-password";
  ca.rows = 3;
  const login = make("div", "fields", field("User", user), field("Password", password));
  const authority = field("CA certificate", ca, "PEM text. Leave it empty if the system trusts the certificate.");
  const adapt = () => {
    login.hidden = !mechanism.value;
    authority.hidden = !tls.box.checked;
  };
  mechanism.addEventListener("change", adapt);
  tls.box.addEventListener("change", adapt);
  adapt();
  const said = message();
  /** @param {boolean} only test the connection only */
  const request = async (only) => {
    const missing = !name.value.trim() ? name : !address.value.trim() ? address : null;
    if (missing) {
      missing.focus();
      said.say(missing === name ? "Enter a name for the link." : "Enter the address of at least one source broker, as HOST:PORT.", "bad");
      return;
    }
    said.say("Connecting to every source broker …");
    const configs = linkConfigs({ address: address.value.trim(), mechanism: mechanism.value, user: user.value, password: password.value,
      tls: tls.box.checked, ca: ca.value.trim(), prefix: prefix.value.trim(), groups: groups.box.checked, both: direction.value === "both" });
    try {
      await send("POST", state.seen.root + "?link_name=" + encodeURIComponent(name.value.trim()) + "&validate_only=" + only, { configs });
      said.say(only ? "The connection works. All source brokers can be reached." : "Link " + name.value.trim() + " created.", "good");
      if (!only) await created(name.value.trim());
    } catch (e) {
      said.say(e.message, "bad");
    }
  };
  const form = make("form", "", make("div", "fields", field("Link name", name), field("Source brokers", address, "Bootstrap addresses, separated by commas.")),
    make("div", "fields", field("Direction", direction, "For both directions, the other cluster must be hawser too."), field("Authentication", mechanism)),
    make("div", "fields", field("Prefix for mirror topics", prefix, "Optional. With eu. the topic orders becomes eu.orders.")),
    login, make("div", "field", tls.node), authority, make("div", "field", groups.node),
    make("div", "buttons", button("Test connection", () => request(true)), button("Create link", () => request(false), "main")), said.node);
  form.addEventListener("submit", (/** @type {Event} */ e) => {
    e.preventDefault();
    request(true);
  });
  return form;
}
