// The page about users and ACLs.
import { ask, exchange, lacks, send } from "./api.js";
import { sure, unlessRefused } from "./dialog.js";
import { make } from "./dom.js";
import { attempt, button, card, field, formFor, input, message, Mistake, named, select, whyOff } from "./form.js";
import { again, figuresEvery, listed, root, words } from "./list.js";

/** @typedef {{principal: string, permission: string, operation: string, resource_type: string, resource_name: string, pattern_type: string, host: string, warning?: string}} ACL */

const operations = ["ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "CLUSTER_ACTION", "IDEMPOTENT_WRITE"];
const resources = ["TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID"];

/** @param {any} box */
export async function permissionsPage(box) {
  const parts = [usersCard(), aclsCard()], refresh = () => Promise.all(parts.map((part) => part.refresh()));
  await refresh();
  box.replaceChildren(...parts.map((part) => part.node));
  again(box, figuresEvery, refresh);
}

/** @param {string[]} constants @returns {[string, string][]} */
const options = (constants) => constants.map((one) => [one, words(one)]);

/**
 * editedList is a card with a list, and a form below it. change runs a command, which returns what it has done or nothing.
 * @template T @param {string} path @param {Omit<import("./list.js").Listed<T>, "items">} of
 */
function editedList(path, of) {
  const list = listed({ ...of, items: [] }), said = message(), refusal = make("p", "quiet"), inside = make("div");
  const refresh = async () => {
    const answer = await ask(root() + path).catch((e) => e.status === 400 ? { refusal: e.message } : Promise.reject(e)); // a broker without an authorizer has no ACLs
    refusal.textContent = answer.refusal || "";
    inside.hidden = Boolean(answer.refusal);
    list.update(answer.data || []);
  };
  /** @param {() => Promise<string | false>} command */
  const change = (command) => attempt(said, async () => {
    const done = await command();
    await refresh();
    said.say(done || "", "good");
  });
  /** @param {string} title @param {any} go @param {any[]} fields */
  const withForm = (title, go, ...fields) => {
    inside.append(list.node, make("h3", "", title), formFor(go, ...fields, make("div", "buttons", go)), whyOff(lacks("ALTER")) ?? "", said.node);
    return { node: card(of.title, refusal, inside), refresh };
  };
  return { change, withForm };
}

function usersCard() {
  const name = input("text"), password = input("password"), denied = lacks("ALTER");
  name.autocomplete = "off";
  password.autocomplete = "new-password";
  /** @param {string} user @returns {any} */
  const remove = (user) => named(button("Delete", () => users.change(async () => {
    if (!await sure("Delete user " + user + "?", ["Its clients can no longer log in. Connections that are open stay open until the client logs in again. Its ACLs stay."], "Delete")) return false;
    await send("DELETE", root() + "/users/" + encodeURIComponent(user), undefined);
    return "User " + user + " is deleted.";
  }), "grave", denied), "Delete user " + user);
  const users = editedList("/users", { title: "Users", columns: ["User", "Authentication", "Delete"], name: (/** @type {any} */ u) => u.user_name,
    row: (u) => [u.user_name, u.credentials.map((/** @type {any} */ c) => c.mechanism).join(", "), remove(u.user_name)], empty: "No users with SCRAM credentials." });
  const save = button("Save user", () => users.change(async () => {
    const user = name.value.trim(), body = { user_name: user, password: password.value };
    if (!user || !password.value) throw new Mistake(user ? password : name, "Enter a user name and a password.");
    const command = (/** @type {boolean} */ guarded) => exchange("POST", root() + "/users", body, guarded ? { "If-None-Match": "*" } : {});
    if (!await unlessRefused(command, "Replace the password of " + user + "?", "Replace the password")) return false;
    name.value = password.value = "";
    return "User " + user + " is saved. The user needs ACLs for its topics and groups.";
  }), "main", denied);
  return users.withForm("Add a user or change a password", save, make("div", "fields", field("User name", name), field("User password", password)));
}

/** @param {ACL} a */
const resourceWords = (a) => words(a.resource_type) + (a.pattern_type === "PREFIXED" ? " names that start with " : " ") + a.resource_name;

/** @param {ACL} a */
const aclWords = (a) => words(a.permission) + " " + a.principal + " to " + words(a.operation) + " on " + resourceWords(a);

function aclsCard() {
  const principal = input("text", "User:"), host = input("text", "*"), name = input("text"), denied = lacks("ALTER");
  const permission = select(options(["ALLOW", "DENY"])), operation = select(options(operations)), resource = select(options(resources)), pattern = select([["LITERAL", "exactly this name"], ["PREFIXED", "all names that start with it"]]);
  const nameField = field("Resource name", name, "* means all."), patternField = field("Name matches", pattern);
  operation.value = "READ";
  principal.autocomplete = name.autocomplete = "off";
  resource.addEventListener("change", () => {
    nameField.hidden = patternField.hidden = resource.value === "CLUSTER";
  });
  /** @param {ACL} a @returns {any} */
  const remove = (a) => named(button("Delete", () => acls.change(async () => {
    const query = new URLSearchParams({ principal: a.principal, host: a.host, permission: a.permission, operation: a.operation, resource_type: a.resource_type, resource_name: a.resource_name, pattern_type: a.pattern_type });
    if (!await sure("Delete this ACL?", [aclWords(a) + "."], "Delete")) return false;
    await send("DELETE", root() + "/acls?" + query, undefined);
    return "Deleted: " + aclWords(a) + ".";
  }), "grave", denied), "Delete: " + aclWords(a));
  const acls = editedList("/acls", { title: "ACLs", columns: ["Principal", "Permission", "Operation", "Resource", "Host", "Delete"], name: (/** @type {ACL} */ a) => a.principal + " " + a.resource_name,
    row: (a) => [a.principal, words(a.permission), words(a.operation), make("span", "", resourceWords(a), a.warning ? make("span", "why", a.warning) : null), a.host, remove(a)], empty: "No ACLs." });
  const add = button("Add ACL", () => acls.change(async () => {
    const cluster = resource.value === "CLUSTER";
    const acl = { principal: principal.value.trim(), permission: permission.value, operation: operation.value, resource_type: resource.value, resource_name: cluster ? "kafka-cluster" : name.value.trim(), pattern_type: cluster ? "LITERAL" : pattern.value, host: host.value.trim() };
    if (!acl.resource_name) throw new Mistake(name, "Enter the name of the " + words(acl.resource_type) + ", or * for all.");
    if (!/^[^:]+:./.test(acl.principal)) throw new Mistake(principal, "Enter the principal with its type and name, such as User:alice.");
    const command = (/** @type {boolean} */ guarded) => send("POST", root() + "/acls?refuse_mistakes=" + guarded, acl);
    return await unlessRefused(command, "Add an ACL that may never match?", "Add it anyway") && "Added: " + aclWords(acl) + ".";
  }), "main", denied);
  return acls.withForm("Add an ACL", add, make("div", "fields", field("Principal", principal, "Such as User:alice."), field("Permission", permission), field("Operation", operation)),
    make("div", "fields", field("Resource", resource), nameField, patternField), make("div", "fields", field("Host", host, "IP address of the client. * means all.")));
}
