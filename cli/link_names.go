package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/config"
)

// nameFlags select the most common features of a link without JSON filters.
type nameFlags struct {
	groups, topics []string
	acls           bool
	purpose        string
}

const nameWords = "a `name`, a prefix followed by *, or * for all. Use !name to exclude. Can be repeated."

func (f *nameFlags) bind(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.groups, "sync-groups", nil, "sync the committed offsets of these consumer groups: "+nameWords)
	cmd.Flags().StringSliceVar(&f.topics, "auto-mirror", nil, "create mirror topics automatically for these source topics: "+nameWords+
		" New source topics are found within 5 minutes, or 5 s in a migration (auto.create.mirror.topics.interval.ms).")
	cmd.Flags().StringVar(&f.purpose, "purpose", "", "`purpose` of the link: standby, migration or sharing. Its status, check and alerts judge it by that. "+
		"A new link also gets the defaults of its purpose.")
	cmd.Flags().BoolVar(&f.acls, "sync-acls", false, "sync all ACLs. To sync only some ACLs, set the config acl.filters instead.")
}

// into adds the configs for the flags.
func (f *nameFlags) into(set map[string]string) error {
	if f.purpose != "" {
		if set[config.LinkPurpose] != "" {
			return fmt.Errorf("--purpose sets %s. Do not set it with --config as well", config.LinkPurpose)
		}
		set[config.LinkPurpose] = f.purpose
	}
	if f.acls {
		if set["acl.sync.enable"] != "" || set["acl.filters"] != "" {
			return errors.New("--sync-acls sets acl.sync.enable and acl.filters. Do not set them with --config as well")
		}
		maps.Copy(set, map[string]string{"acl.sync.enable": "true", "acl.filters": config.EveryACL})
	}
	for _, feature := range []struct {
		flag        string
		names       []string
		enable, key string
		list        string
	}{
		{"--sync-groups", f.groups, "consumer.offset.sync.enable", "consumer.offset.group.filters", "groupFilters"},
		{"--auto-mirror", f.topics, "auto.create.mirror.topics.enable", "auto.create.mirror.topics.filters", "topicFilters"},
	} {
		if len(feature.names) == 0 {
			continue
		}
		filters, err := nameFilters(feature.names)
		if err != nil {
			return fmt.Errorf("%s: %w", feature.flag, err)
		}
		if fewer := narrowFilters(set[feature.key], feature.list, filters); fewer != "" {
			set[feature.key] = fewer
			continue
		}
		if set[feature.enable] != "" || set[feature.key] != "" {
			return fmt.Errorf("%s sets %s and %s. Do not set them with --config as well", feature.flag, feature.enable, feature.key)
		}
		maps.Copy(set, map[string]string{feature.enable: "true", feature.key: filterJSON(feature.list, filters)})
	}
	return nil
}

// narrowFilters is for a command that has its filters as JSON, as those of 'hawser link import' do, and gets a flag such as '*,!heartbeats' on the
// advice of a refusal. It adds the exclusions to the given filters. It returns "" if the flag does anything else, or if there are no such filters.
func narrowFilters(given, list string, flag []nameFilter) string {
	exclusions := slices.DeleteFunc(slices.Clone(flag), func(f nameFilter) bool { return f == nameFilter{"*", "LITERAL", includes} })
	onlyExcludes := len(exclusions) > 0 && !slices.ContainsFunc(exclusions, func(f nameFilter) bool { return f.kind == includes })
	var lists map[string][]json.RawMessage
	var more []json.RawMessage
	if !onlyExcludes || json.Unmarshal([]byte(given), &lists) != nil || len(lists[list]) == 0 {
		return ""
	}
	if json.Unmarshal([]byte(filterList(exclusions)), &more) != nil {
		return ""
	}
	lists[list] = append(lists[list], more...)
	text, err := json.Marshal(lists)
	if err != nil {
		return ""
	}
	return string(text)
}

func nameFilters(names []string) ([]nameFilter, error) {
	var filters []nameFilter
	included := false
	for _, name := range names {
		kind := "INCLUDE"
		if rest, out := strings.CutPrefix(strings.TrimSpace(name), "!"); out {
			kind, name = "EXCLUDE", rest
		}
		name = strings.TrimSpace(name)
		begin, many := strings.CutSuffix(name, "*")
		switch {
		case name == "" || strings.Contains(begin, "*"):
			return nil, fmt.Errorf("%q is not valid. Use a name, a prefix followed by *, or *", name)
		case many && begin != "":
			filters = append(filters, nameFilter{begin, "PREFIXED", kind})
		default: // a single * matches all names
			filters = append(filters, nameFilter{name, "LITERAL", kind})
		}
		included = included || kind == "INCLUDE"
	}
	if !included {
		return nil, errors.New("all names are exclusions. Add a name to include, or '*' for all")
	}
	return filters, nil
}
