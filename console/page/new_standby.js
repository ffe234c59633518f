// What a new link needs if another Kafka is its standby: leaving out the topics and groups which that Kafka has of its own,
// and replacing MirrorMaker's copies.
import { some } from "./commands.js";
import { sure } from "./dialog.js";
import { make } from "./dom.js";
import { asConfig, filterOf, filtersIn, groupFiltersKey, splitNames, topicFiltersKey } from "./filters.js";
import { field, input } from "./form.js";
import { everyTopic } from "./topic_choice.js";

/** exclusions also reads the value of a flag that the broker has advised, such as *,!connect-offsets. @param {string} list */
const exclusions = (list) => splitNames(list.replaceAll("'", "")).map((name) => name.replace(/^!/, "")).filter((name) => name && name !== "*").map((name) => filterOf("!" + name));

export function ownThings() {
  const topics = input("text"), groups = input("text"), hint = "Names, separated by commas. One can end with *.";
  topics.autocomplete = groups.autocomplete = "off";
  const node = make("details", "", make("summary", "", "Leave out topics and groups that the standby has of its own"),
    make("p", "quiet", "Examples are the topics of its own Kafka Connect or schema registry. A switch would take them for topics of the live Kafka."),
    make("div", "fields", field("Topics to leave out (--auto-mirror)", topics, hint), field("Groups to leave out (--sync-groups)", groups, hint)));
  /** @param {import("./topic_choice.js").Chosen} chosen @returns {import("./topic_choice.js").Chosen} */
  const leaveOut = (chosen) => {
    const configs = { ...chosen.configs }, words = [chosen.words], noTopics = exclusions(topics.value), noGroups = exclusions(groups.value);
    if (noTopics.length) {
      configs[topicFiltersKey] = asConfig(topicFiltersKey, [...configs[topicFiltersKey] ? filtersIn(configs, topicFiltersKey) : everyTopic, ...noTopics]);
      words.push("Not the topics " + topics.value.trim() + ".");
    }
    if (noGroups.length) {
      configs[groupFiltersKey] = asConfig(groupFiltersKey, [filterOf("*"), ...noGroups]);
      words.push("Not the groups " + groups.value.trim() + ".");
    }
    return { ...chosen, configs, words: words.join(" ") };
  };
  return { node, leaveOut };
}

/** agreesToReplace asks for the consent of --replace-copies. @param {string[]} topics */
export const agreesToReplace = (topics) => sure("Replace these topics on the standby?", ["The standby has records in " + some(topics).join(", ") + ". Hawser deletes each of " +
  "these topics there, and copies it again from the live Kafka. Records that only the standby has are lost.", "If the standby needs such a topic, go back, and leave it out."], "Replace them");
