package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/textfile"
)

// This file imports MirrorMaker as connectors of Kafka Connect, whichever kind of file has them.

const (
	sourceConnector     = "MirrorSourceConnector"
	checkpointConnector = "MirrorCheckpointConnector"
)

// connector is the config of a connector.
type connector struct {
	class string // empty if the file does not say it
	set   map[string]string
}

func connectorOf(set map[string]string) connector { return connector{set["connector.class"], set} }

// is accepts the short names that Connect accepts, such as MirrorSource.
func (c connector) is(class string) bool {
	return strings.HasSuffix(c.class, class) || strings.HasSuffix(c.class+"Connector", class)
}

// looksLikeConnector reports whether configs have the keys of a MirrorMaker connector.
func looksLikeConnector(set map[string]string) bool {
	c := connectorOf(set)
	return set["source.cluster.alias"]+set["source.cluster.bootstrap.servers"] != "" || c.is(sourceConnector) || c.is(checkpointConnector)
}

func (c connector) flow() flow {
	return flow{cmp.Or(c.set["source.cluster.alias"], "source"), cmp.Or(c.set["target.cluster.alias"], "target")}
}

// importConnectors returns a link for each source connector. A checkpoint connector of the same direction adds its offset sync.
func importConnectors(all []connector) (links []imported, _ error) {
	var sources, checkpoints []connector
	for _, c := range all {
		switch {
		case c.is(checkpointConnector):
			checkpoints = append(checkpoints, c)
		case c.is(sourceConnector), c.class == "" && looksLikeConnector(c.set):
			sources = append(sources, c)
		}
		if err := cmp.Or(checkConfigs(c.set), checkCount(len(sources)+len(checkpoints), "connectors")); err != nil {
			return nil, err
		}
	}
	for _, c := range checkpoints {
		if f := c.flow(); !slices.ContainsFunc(sources, func(s connector) bool { return s.flow() == f }) {
			return nil, fmt.Errorf("the %s of %s copies no topics, and the file has no %s of that direction. Put both connectors into one file, as a "+
				"JSON array or as YAML documents", checkpointConnector, f.arrow(), sourceConnector)
		}
	}
	for _, c := range sources {
		others := slices.DeleteFunc(slices.Clone(checkpoints), func(other connector) bool { return other.flow() != c.flow() })
		if len(others) == 0 {
			links = append(links, importConnector(c.set, false))
			continue
		}
		l := importConnector(withCheckpoints(c.set, others[0].set), true)
		for _, more := range others[1:] {
			l.note("groups", more.set["groups"], "only the first %s of a direction is imported. Add these groups to consumer.offset.group.filters",
				checkpointConnector)
		}
		links = append(links, l)
	}
	return links, nil
}

// withCheckpoints returns the config of a source connector, with what a checkpoint connector says about groups.
func withCheckpoints(records, checkpoints map[string]string) map[string]string {
	ofGroups := func(key string) bool {
		return strings.HasPrefix(key, "sync.group.") || strings.HasPrefix(key, "groups")
	}
	set := map[string]string{}
	maps.Copy(set, records)
	maps.DeleteFunc(set, func(key, _ string) bool { return ofGroups(key) })
	for key, value := range checkpoints {
		if ofGroups(key) {
			set[key] = value
		}
	}
	return set
}

// importConnector is importMM2 for the configuration of a MirrorSourceConnector. paired says that its checkpoint connector is known.
func importConnector(set map[string]string, paired bool) imported {
	f := connectorOf(set).flow()
	flat, ofClusters := map[string]string{}, map[string]string{"clusters": f.source + "," + f.target}
	var ignored []string
	for key, value := range set {
		switch {
		case key == "source.cluster.alias", key == "target.cluster.alias":
			flat[key] = value
		case strings.HasPrefix(key, "source.cluster."):
			ofClusters[f.source+"."+strings.TrimPrefix(key, "source.cluster.")] = value
		case strings.HasPrefix(key, "target.cluster."):
			ofClusters[f.target+"."+strings.TrimPrefix(key, "target.cluster.")] = value
		case key == "clusters", strings.Contains(key, "->"):
			ignored = append(ignored, key)
		default:
			flat[key] = value
		}
	}
	maps.Copy(flat, ofClusters)
	l := importFlow(flat, f, !paired)
	slices.Sort(ignored)
	for _, key := range ignored {
		l.note(key, set[key], "Kafka Connect ignores this config of a dedicated MirrorMaker, and so does the link")
	}
	return l
}

func isJSON(raw []byte) bool {
	raw = bytes.TrimSpace(raw)
	list, isList := bytes.CutPrefix(raw, []byte("["))
	return bytes.HasPrefix(raw, []byte("{")) || isList && bytes.HasPrefix(bytes.TrimSpace(list), []byte("{"))
}

// readJSON reads JSON of Kafka Connect: the name and config of a connector, only the config, or an array of these.
func readJSON(raw []byte) (sets []map[string]string, _ error) {
	var top any
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if err := cmp.Or(json.Unmarshal(raw, new(json.RawMessage)), d.Decode(&top)); err != nil { // Decode ignores text after the value
		return nil, err
	}
	list, isList := top.([]any)
	if !isList {
		list = []any{top}
	}
	for _, one := range list {
		config, is := one.(map[string]any)
		if !is {
			return nil, errors.New("an entry of the array is not an object")
		}
		if inner, is := config["config"].(map[string]any); is {
			config = inner
		}
		set := map[string]string{}
		for key, value := range config {
			if value != nil {
				set[key] = textfile.Trim(jsonText(value))
			}
		}
		sets = append(sets, set)
	}
	return sets, nil
}

// jsonText writes an array as a list of Kafka's configs.
func jsonText(value any) string {
	list, is := value.([]any)
	if !is {
		return fmt.Sprint(value)
	}
	texts := make([]string, len(list))
	for i, one := range list {
		texts[i] = fmt.Sprint(one)
	}
	return strings.Join(texts, ",")
}
