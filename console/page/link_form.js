// The form for a new link, with a connection test.
import { send } from "./api.js";
import { asList, connectionFields } from "./connection_form.js";
import { make } from "./dom.js";
import { attempt, button, checkbox, field, input, message, Mistake, select } from "./form.js";
import { state } from "./state.js";

const allGroups = { "consumer.offset.sync.enable": "true", "consumer.offset.group.filters": JSON.stringify({ groupFilters: [{ name: "*", patternType: "LITERAL", filterType: "INCLUDE" }] }) };

const allACLs = { "acl.sync.enable": "true",
  "acl.filters": JSON.stringify({ aclFilters: [{ resourceFilter: { resourceType: "any", patternType: "any" }, accessFilter: { operation: "any", permissionType: "any" } }] }) };

/**
 * linkForm creates the form. created is called with the name of the new link.
 * @param {(name: string) => any} created
 */
export function linkForm(created) {
  const name = input("text", "source"), prefix = input("text"), connection = connectionFields({}), said = message();
  const direction = select([["", "From the source cluster to this cluster"], ["both", "Both directions, to reverse and restore topics"]]);
  const groups = checkbox("Sync the committed offsets of all consumer groups", true), acls = checkbox("Sync all ACLs");
  name.autocomplete = prefix.autocomplete = "off";
  /** @param {boolean} only test the connection only */
  const request = (only) => attempt(said, async () => {
    const link = name.value.trim();
    if (!link) throw new Mistake(name, "Enter a name for the link.");
    const configs = asList({ ...direction.value ? { "link.mode": "BIDIRECTIONAL" } : {}, ...prefix.value.trim() ? { "cluster.link.prefix": prefix.value.trim() } : {},
      ...groups.box.checked ? allGroups : {}, ...acls.box.checked ? allACLs : {}, ...connection.read() });
    said.say("Connecting to every source broker …");
    await send("POST", state.seen.root + "?link_name=" + encodeURIComponent(link) + "&validate_only=" + only, { configs });
    said.say(only ? "The connection works. All source brokers can be reached." : "Link " + link + " created.", "good");
    if (!only) await created(link);
  });
  const form = make("form", "", make("div", "fields", field("Link name", name), field("Direction", direction, "For both directions, the other cluster must be hawser too.")), ...connection.nodes,
    field("Prefix for mirror topics", prefix, "Optional. With eu. the topic orders becomes eu.orders."), make("div", "field", groups.node), make("div", "field", acls.node), connection.more,
    make("div", "buttons last", button("Test connection", () => request(true)), button("Create link", () => request(false), "main")), said.node);
  form.addEventListener("submit", (/** @type {Event} */ e) => {
    e.preventDefault();
    request(true);
  });
  return form;
}
