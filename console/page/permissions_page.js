// The page about users and ACLs.
import { ask, send } from "./api.js";
import { sure } from "./dialog.js";
import { make } from "./dom.js";
import { button, card, field, input, message, select } from "./form.js";
import { listCard, root, words } from "./list.js";

/** @typedef {{principal: string, permission: string, operation: string, resource_type: string, resource_name: string, pattern_type: string, host: string}} ACL */

const operations = ["ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "CLUSTER_ACTION", "IDEMPOTENT_WRITE"];
const resources = ["TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID"];

/** @param {any} box */
export async function permissionsPage(box) {
  const users = make("div"), acls = make("div");
  box.replaceChildren(users, acls);
  await Promise.all([usersCard(users), aclsCard(acls)]);
}

/** @param {string[]} constants @returns {[string, string][]} */
const options = (constants) => constants.map((one) => [one, words(one)]);

/** @param {any} box @param {string} [done] what was just changed */
async function usersCard(box, done) {
  const said = message(), name = input("text"), password = input("password");
  name.autocomplete = "off";
  password.autocomplete = "new-password";
  said.say(done || "", "good");
  const change = async (/** @type {() => Promise<any>} */ act, /** @type {string} */ text) => {
    try {
      await act();
      await usersCard(box, text);
    } catch (e) {
      said.say(e.message, "bad");
    }
  };
  const save = button("Save user", () => {
    const user = name.value.trim();
    if (!user || !password.value) return said.say("Enter a user name and a password.", "bad");
    return change(() => send("POST", root() + "/users", { user_name: user, password: password.value }), "User " + user + " is saved. The user needs ACLs for its topics and groups.");
  }, "main");
  const form = make("form", "", make("div", "fields", field("User name", name), field("User password", password)), make("div", "buttons", save));
  form.addEventListener("submit", (/** @type {Event} */ e) => {
    e.preventDefault();
    save.click();
  });
  const remove = (/** @type {string} */ user) => named(button("Delete", async () => {
    if (await sure("Delete user " + user + "?", ["Its clients can no longer log in. Connections that are open stay open until the client logs in again. Its ACLs stay."], "Delete")) await change(() => send("DELETE", root() + "/users/" + encodeURIComponent(user), undefined), "User " + user + " is deleted.");
  }, "grave"), "Delete user " + user);
  try {
    const list = (await ask(root() + "/users")).data;
    box.replaceChildren(listCard({ title: "Users", columns: ["User", "Authentication", "Delete"], items: list, name: (u) => u.user_name, row: (u) => [u.user_name, u.credentials.map((/** @type {any} */ c) => c.mechanism).join(", "), remove(u.user_name)], empty: "No users with SCRAM credentials." },
      make("h3", "", "Add a user or change a password"), form, said.node));
  } catch (e) {
    box.replaceChildren(card("Users", make("p", "quiet", e.message)));
  }
}

/** named gives a button a longer name for screen readers. @param {any} node @param {string} name */
function named(node, name) {
  node.setAttribute("aria-label", name);
  return node;
}

/** @param {ACL} a */
const aclWords = (a) => (a.permission === "DENY" ? "deny " : "allow ") + a.principal + " to " + words(a.operation) + " on " + words(a.resource_type) + " " + a.resource_name + (a.pattern_type === "PREFIXED" ? "*" : "");

/** @param {any} box @param {string} [done] what was just changed */
async function aclsCard(box, done) {
  const said = message(), principal = input("text", "User:"), host = input("text", "*"), name = input("text");
  const permission = select([["ALLOW", "allow"], ["DENY", "deny"]]), operation = select(options(operations)), resource = select(options(resources)), pattern = select([["LITERAL", "exactly this name"], ["PREFIXED", "all names that start with it"]]);
  const nameField = field("Resource name", name, "* means all."), patternField = field("Name matches", pattern);
  operation.value = "READ";
  principal.autocomplete = name.autocomplete = "off";
  resource.addEventListener("change", () => {
    nameField.hidden = patternField.hidden = resource.value === "CLUSTER";
  });
  said.say(done || "", "good");
  const change = async (/** @type {() => Promise<any>} */ act, /** @type {string} */ text) => {
    try {
      await act();
      await aclsCard(box, text);
    } catch (e) {
      said.say(e.message, "bad");
    }
  };
  const add = button("Add ACL", () => {
    const cluster = resource.value === "CLUSTER";
    const acl = { principal: principal.value.trim(), permission: permission.value, operation: operation.value, resource_type: resource.value, resource_name: cluster ? "kafka-cluster" : name.value.trim(), pattern_type: cluster ? "LITERAL" : pattern.value, host: host.value.trim() };
    if (!acl.resource_name) return said.say("Enter the name of the " + words(acl.resource_type) + ", or * for all.", "bad");
    if (!/^[^:]+:./.test(acl.principal)) return said.say("Enter the principal with its type and name, such as User:alice.", "bad");
    return change(() => send("POST", root() + "/acls", acl), "Added: " + aclWords(acl) + ".");
  }, "main");
  const remove = (/** @type {ACL} */ a) => named(button("Delete", async () => {
    const { principal: who, host: from, ...rest } = a, query = new URLSearchParams({ principal: who, host: from, permission: rest.permission, operation: rest.operation, resource_type: rest.resource_type, resource_name: rest.resource_name, pattern_type: rest.pattern_type });
    if (await sure("Delete this ACL?", [aclWords(a) + "."], "Delete")) await change(() => send("DELETE", root() + "/acls?" + query, undefined), "Deleted: " + aclWords(a) + ".");
  }, "grave"), "Delete: " + aclWords(a));
  try {
    const list = (await ask(root() + "/acls")).data;
    box.replaceChildren(listCard({ title: "ACLs", columns: ["Principal", "Permission", "Operation", "Resource", "Host", "Delete"], items: /** @type {ACL[]} */ (list), name: (a) => a.principal + " " + a.resource_name,
      row: (a) => [a.principal, words(a.permission), words(a.operation), words(a.resource_type) + " " + a.resource_name + (a.pattern_type === "PREFIXED" ? "*" : ""), a.host, remove(a)], empty: "No ACLs." },
    make("h3", "", "Add an ACL"), make("div", "fields", field("Principal", principal, "Such as User:alice."), field("Permission", permission), field("Operation", operation)), make("div", "fields", field("Resource", resource), nameField, patternField), make("div", "fields", field("Host", host, "IP address of the client. * means all.")),
    make("div", "buttons", add), said.node));
  } catch (e) {
    box.replaceChildren(card("ACLs", make("p", "quiet", e.message)));
  }
}
