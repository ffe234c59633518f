package userfiles

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/rest/api"
)

// Kafka's container images take their configs from variables such as KAFKA_LISTENERS.

var (
	assignment    = regexp.MustCompile(`(?m)^[ \t]*(?:export[ \t]+)?(\w+)[ \t]*=[ \t]*(?:(?:'([^']*)'|"((?:[^"\\]|\\(?s:.))*)")[ \t]*(?:#.*)?$|((?:.*\\\n)*.*))`)
	shellEscape   = regexp.MustCompile(`\\[\\"$]|\$\w+`)
	composeEscape = regexp.MustCompile(`\$\$|\$[A-Za-z_]\w*`)
	continuation  = regexp.MustCompile(`\\\s+`)
)

// unescape resolves an escape, and gives a variable the form that IsPlaceholder knows.
func unescape(found string) string {
	if found == "$$" || found[0] == '\\' {
		return found[1:]
	}
	return "${variable}"
}

func (r *reader) envFile(text []byte) error {
	variables := map[string]string{}
	for _, found := range assignment.FindAllStringSubmatch(string(text), keysMax+1) {
		variables[found[1]] = found[2] + shellEscape.ReplaceAllStringFunc(found[3], unescape) + strings.TrimSpace(found[4])
	}
	if len(variables) > keysMax {
		return fmt.Errorf("it has more than %d variables", keysMax)
	}
	return r.environment(variables)
}

func (r *reader) compose(top *yaml.Node) error {
	var file struct {
		Services map[string]struct{ Environment yaml.Node }
	}
	if err := top.Decode(&file); err != nil {
		return withoutValues(err)
	}
	for _, service := range slices.Sorted(maps.Keys(file.Services)) {
		node := file.Services[service].Environment
		variables := map[string]string{}
		var list []string
		if node.Decode(&list) != nil {
			if err := node.Decode(&variables); err != nil {
				return withoutValues(err)
			}
		}
		for _, pair := range list {
			name, value, _ := strings.Cut(pair, "=")
			variables[name] = value
		}
		for name, value := range variables {
			variables[name] = composeEscape.ReplaceAllStringFunc(value, unescape)
		}
		if err := r.environment(variables); err != nil {
			return fmt.Errorf("service %.100q of the Compose file: %w", service, err)
		}
	}
	return nil
}

func (r *reader) environment(variables map[string]string) error {
	set := map[string]string{}
	for name, value := range variables {
		if key, is := strings.CutPrefix(name, "KAFKA_"); is {
			set[fold(strings.TrimPrefix(key, "CFG_"))] = continuation.ReplaceAllString(value, " ")
		}
	}
	before := r.added
	if err := cmp.Or(r.brokerConfigs(set), r.bitnamiUsers(set)); err != nil || r.added == before {
		return err
	}
	return r.ofCluster(cmp.Or(variables["CLUSTER_ID"], set["cluster.id"], set["kraft.cluster.id"]))
}

func (r *reader) bitnamiUsers(set map[string]string) error {
	separates := func(c rune) bool { return c == ',' || c == ';' || c == ' ' }
	users := strings.FieldsFunc(set["client.users"], separates)
	passwords := strings.FieldsFunc(set["client.passwords"], separates)
	if len(users) != len(passwords) {
		return fmt.Errorf("KAFKA_CLIENT_USERS has %d entries, and KAFKA_CLIENT_PASSWORDS %d. Use the server.properties of the running broker",
			len(users), len(passwords))
	}
	for i, user := range users {
		if err := r.addPassword(api.OriginJAAS, user, passwords[i]); err != nil {
			return err
		}
	}
	return nil
}
