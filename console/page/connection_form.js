// The fields for the connection of a link: address, authentication, TLS and other configs.
import { readConfigs } from "./api.js";
import { make } from "./dom.js";
import { checkbox, field, input, Mistake, select, textArea } from "./form.js";
import { clientConfigs, passwordLogin, quoted } from "./properties.js";

/** @typedef {Record<string, string>} Configs */

/** @param {string} [value] */
function text(value) {
  const node = input("text", value || "");
  node.autocomplete = "off";
  return node;
}

function secret() {
  const node = input("password");
  node.autocomplete = "new-password";
  return node;
}

const oauth = { url: "sasl.oauthbearer.token.endpoint.url", id: "sasl.oauthbearer.client.credentials.client.id", secret: "sasl.oauthbearer.client.credentials.client.secret", scope: "sasl.oauthbearer.scope" };

/** loginFields has the SASL mechanism and its credentials. Empty credentials keep those of the link. @param {Configs} now */
function loginFields(now) {
  const mechanism = select([["", "None"], ["PLAIN", "SASL/PLAIN, also for API keys"], ["SCRAM-SHA-256", "SASL/SCRAM-SHA-256"], ["SCRAM-SHA-512", "SASL/SCRAM-SHA-512"],
    ["OAUTHBEARER", "OAuth with client credentials"], ["AWS_MSK_IAM", "AWS IAM for Amazon MSK"]]);
  const before = mechanism.value = now["security.protocol"]?.startsWith("SASL") ? now["sasl.mechanism"] : "";
  const user = text(), password = secret(), url = text(now[oauth.url]), id = text(now[oauth.id]), clientSecret = secret(), scope = text(now[oauth.scope]), profile = text();
  const boxes = {
    password: make("div", "fields", field("User", user), field("Password", password)),
    OAUTHBEARER: make("div", "fields", field("Token URL", url), field("Client ID", id), field("Client secret", clientSecret), field("Scope", scope, "Optional.")),
    AWS_MSK_IAM: field("AWS profile", profile, "Optional. Without it, the link uses the AWS credentials or the role of the broker."),
  };
  const kind = () => /^(PLAIN|SCRAM)/.test(mechanism.value) ? "password" : mechanism.value;
  const adapt = () => Object.entries(boxes).forEach(([name, box]) => box.hidden = name !== kind());
  mechanism.addEventListener("change", adapt);
  adapt();
  /** @param {Configs} pasted @returns {Configs} */
  const read = (pasted) => {
    const changed = mechanism.value !== before, set = /** @type {Configs} */ (mechanism.value ? { "sasl.mechanism": mechanism.value } : {});
    if (kind() === "password" && (changed || user.value || password.value) && !pasted["sasl.jaas.config"]) {
      if (!user.value || !password.value) throw new Mistake(user.value ? password : user, "Enter both the user and the password.");
      set["sasl.jaas.config"] = passwordLogin(mechanism.value, user.value, password.value);
    }
    if (kind() === "OAUTHBEARER") {
      for (const [name, node] of [[oauth.url, url], [oauth.id, id], [oauth.secret, clientSecret], [oauth.scope, scope]]) {
        if (node.value.trim() !== (now[name] || "")) set[name] = node.value.trim();
      }
      if (changed) set["sasl.jaas.config"] = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;";
    }
    if (kind() === "AWS_MSK_IAM" && (changed || profile.value.trim())) {
      set["sasl.jaas.config"] = "software.amazon.msk.auth.iam.IAMLoginModule required" + (profile.value.trim() ? " awsProfileName=" + quoted(profile.value.trim()) : "") + ";";
    }
    return set;
  };
  return { mechanism, nodes: Object.values(boxes), read };
}

/** tlsFields has the certificates. Empty fields keep those of the link. @param {Configs} now */
function tlsFields(now) {
  const on = checkbox("Use TLS", now["security.protocol"]?.endsWith("SSL")), ca = textArea(3), chain = textArea(3), key = textArea(3), password = secret();
  const box = make("div", "", field("CA certificate", ca, "PEM text. Not needed if the system trusts the certificate."),
    make("div", "fields", field("Client certificate", chain, "PEM text. Only if the other cluster asks for one."), field("Client key", key, "PEM text."), field("Password of the key", password, "Only for an encrypted key.")));
  const adapt = () => box.hidden = !on.box.checked;
  on.box.addEventListener("change", adapt);
  adapt();
  const read = () => {
    /** @type {Configs} */
    const set = {};
    if (!on.box.checked) return set;
    if (Boolean(chain.value.trim()) !== Boolean(key.value.trim())) throw new Mistake(key.value.trim() ? chain : key, "Enter both the client certificate and its key.");
    if (ca.value.trim()) Object.assign(set, { "ssl.truststore.type": "PEM", "ssl.truststore.certificates": ca.value.trim() });
    if (key.value.trim()) Object.assign(set, { "ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": chain.value.trim(), "ssl.keystore.key": key.value.trim() });
    if (password.value) set["ssl.key.password"] = password.value;
    return set;
  };
  return { on: on.box, nodes: [make("div", "field", on.node), box], read };
}

/** connectionFields creates the fields. read returns the configs to set, or throws a Mistake. @param {Configs} now those of the link, without secrets @param {string} [side] */
export function connectionFields(now, side = "Source") {
  const address = text(now["bootstrap.servers"]), login = loginFields(now), tls = tlsFields(now), file = textArea(6), summary = make("p", "quiet");
  address.placeholder = "broker1:9092,broker2:9092";
  file.placeholder = "bootstrap.servers=broker1:9093\nsecurity.protocol=SASL_SSL";
  file.addEventListener("input", () => {
    const { configs, left } = clientConfigs(file.value), names = Object.keys(configs);
    summary.textContent = (names.length ? "Sets " + names.join(", ") + ". " : "") + (left.length ? "A link does not need " + left.join(", ") + "." : "");
  });
  const more = make("details", "", make("summary", "", "Paste a client properties file, or set other configs"),
    field("Properties", file, "They override the fields above. Files that they name must be on every broker."), summary);
  /** @returns {Configs} */
  const read = () => {
    const pasted = clientConfigs(file.value).configs, accepts = now["connection.mode"] === "INBOUND" || pasted["connection.mode"] === "INBOUND";
    if (!address.value.trim() && !pasted["bootstrap.servers"] && !accepts) throw new Mistake(address, "Enter the address of at least one " + side.toLowerCase() + " broker, as HOST:PORT.");
    return { ...address.value.trim() ? { "bootstrap.servers": address.value.trim() } : {}, ...login.read(pasted), ...tls.read(),
      "security.protocol": (login.mechanism.value ? "SASL_" : "") + (tls.on.checked ? "SSL" : "PLAINTEXT"), ...pasted };
  };
  const first = make("div", "fields", field(side + " brokers", address, "Bootstrap addresses, separated by commas."), field("Authentication", login.mechanism));
  return { nodes: [first, ...login.nodes, ...tls.nodes], more, read };
}

/**
 * otherUser asks for another user of a link's source. read returns the configs, or undefined if no credentials were entered.
 * @param {Configs} now those of the link, without secrets @param {string} hint
 */
export function otherUser(now, hint) {
  const login = loginFields(now), file = textArea(3);
  const node = make("details", "", make("summary", "", "Credentials that may change the source (--admin-config)"), make("p", "quiet", hint), field("Authentication", login.mechanism), ...login.nodes,
    field("Properties", file, "Optional. A client properties file, such as one with a client certificate. It overrides the fields above."));
  const read = (protocol = now["security.protocol"]) => {
    const pasted = clientConfigs(file.value).configs, typed = login.read(pasted);
    if (Object.keys({ ...typed, ...pasted }).every((name) => name === "sasl.mechanism")) return undefined;
    if (login.mechanism.value && !protocol.startsWith("SASL")) typed["security.protocol"] = "SASL_" + protocol;
    return asList({ ...typed, ...pasted });
  };
  return { node, read };
}

/** adminFields is otherUser for a link that exists. @param {string} at its path @param {string} hint */
export async function adminFields(at, hint) {
  return otherUser((await readConfigs(at)).values, hint);
}

/** asList is the form of configs in requests. @param {Configs} configs */
export const asList = (configs) => Object.entries(configs).map(([name, value]) => ({ name, value }));
