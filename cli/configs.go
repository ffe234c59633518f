package cli

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
)

// nextKey matches a comma before another key=value. A comma inside a value, such as a list of bootstrap servers or a JSON filter, is
// not followed by a name and '='. Otherwise, it has a backslash before it.
var nextKey = regexp.MustCompile(`\\?,\s*[A-Za-z][A-Za-z0-9_-]*(?:\.[A-Za-z0-9_-]+)+=`)

func splitPairs(text string) []string {
	return strings.Split(nextKey.ReplaceAllStringFunc(text, func(found string) string {
		if found[0] == '\\' {
			return found[1:]
		}
		return "\x00" + found[1:]
	}), "\x00")
}

// readConfigs reads --config-file and then each --config, which is key=value,key=value or the name of a properties file. Later
// values replace earlier ones.
func readConfigs(files, texts []string) (map[string]string, error) {
	set := map[string]string{}
	for _, file := range files {
		if err := readProperties(file, set); err != nil {
			return nil, err
		}
	}
	for _, text := range texts {
		if !strings.Contains(text, "=") {
			if err := readProperties(text, set); err != nil {
				return nil, fmt.Errorf("--config %q is not key=value, and it cannot be read as a file: %w", text, err)
			}
			continue
		}
		for _, pair := range splitPairs(text) {
			key, value, ok := strings.Cut(pair, "=")
			key = strings.TrimSpace(key)
			if !ok || key == "" {
				return nil, fmt.Errorf("--config %q: %q is not key=value", text, pair)
			}
			set[key] = strings.TrimSpace(value)
		}
	}
	return set, nil
}

// readProperties reads a properties file as Java and Kafka do, and resolves its config providers.
func readProperties(file string, set map[string]string) error {
	read, err := textfile.ReadProperties(file, func(text string) { fmt.Fprintf(os.Stderr, "Warning: %s.\n", text) })
	if err != nil {
		return fmt.Errorf("read the configuration file: %w", err)
	}
	maps.Copy(set, read)
	return nil
}

// configData converts configs to the REST format, sorted by name.
func configData(set map[string]string) []api.ConfigData { return manifest.Configs(set).Data() }

// alterations converts changes to the REST format: first new values, then resets to the default.
func alterations(set map[string]string, remove []string) []api.AlterConfig {
	var out []api.AlterConfig
	for _, name := range slices.Sorted(maps.Keys(set)) {
		value, op := set[name], api.OperationSet
		out = append(out, api.AlterConfig{Name: name, Value: &value, Operation: &op})
	}
	for _, name := range remove {
		op := api.OperationDelete
		out = append(out, api.AlterConfig{Name: name, Operation: &op})
	}
	return out
}
