package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

// ofOperator finds the resources of Strimzi, and those of Confluent for Kubernetes.
var ofOperator = regexp.MustCompile(`(?m)^[^#\n]*apiVersion["' ]*:["' ]*(?:kafka\.strimzi|platform\.confluent)\.io/`)

// operatorResource is a KafkaMirrorMaker2, a KafkaConnector, a Connector, or a list of resources as kubectl prints it.
type operatorResource struct {
	Kind  string
	Items []operatorResource
	Spec  yaml.Node
}

type strimziConnector struct {
	Class   string
	Config  map[string]string
	Configs map[string]string // of a Connector
}

// strimziMaker names its clusters in a list (v1beta2), or where it uses them (v1).
type strimziMaker struct {
	Clusters []strimziCluster
	Target   strimziCluster
	Mirrors  []strimziMirror
}

type strimziMirror struct {
	Source          strimziCluster
	SourceCluster   string            `yaml:"sourceCluster"`
	TargetCluster   string            `yaml:"targetCluster"`
	Records         *strimziConnector `yaml:"sourceConnector"`
	Checkpoints     strimziConnector  `yaml:"checkpointConnector"`
	Topics          *string           `yaml:"topicsPattern"`
	TopicsExclude   *string           `yaml:"topicsExcludePattern"`
	TopicsBlacklist *string           `yaml:"topicsBlacklistPattern"`
	Groups          *string           `yaml:"groupsPattern"`
	GroupsExclude   *string           `yaml:"groupsExcludePattern"`
	GroupsBlacklist *string           `yaml:"groupsBlacklistPattern"`
}

type strimziCluster struct {
	Alias          string
	Bootstrap      string `yaml:"bootstrapServers"`
	TLS            *struct{}
	Authentication struct{ Type string }
	Config         map[string]string
}

// yamlDocuments parses YAML within the limits of an import.
func yamlDocuments(raw []byte) (list []*yaml.Node, _ error) {
	left := 3 * importEntriesMax // an entry can have a key, a value and a map
	for documents := yaml.NewDecoder(bytes.NewReader(raw)); ; {
		var one yaml.Node
		err := documents.Decode(&one)
		if errors.Is(err, io.EOF) {
			return list, nil
		}
		if err = cmp.Or(err, checkNode(&one, &left)); err != nil {
			return nil, fmt.Errorf("read the YAML: %w", err)
		}
		list = append(list, &one)
	}
}

// readYAMLOrProperties reads a YAML file that has only configs, or the name and config of a connector. It reads all other files as properties.
func readYAMLOrProperties(file string, raw []byte, set map[string]string) error {
	if ending := filepath.Ext(file); ending != ".yaml" && ending != ".yml" {
		return readProperties(file, set)
	}
	documents, err := yamlDocuments(raw)
	if err != nil {
		return err
	}
	var named strimziConnector
	var flat map[string]string
	switch {
	case len(documents) == 1 && documents[0].Decode(&named) == nil && len(named.Config) > 0:
		maps.Copy(set, named.Config)
	case len(documents) == 1 && documents[0].Decode(&flat) == nil:
		maps.Copy(set, flat)
	default: // such as a ConfigMap, which has the properties as indented text
		return readProperties(file, set)
	}
	return nil
}

// importResources returns a link for each MirrorSourceConnector that an operator makes of some resources.
func importResources(raw []byte, target string) ([]imported, error) {
	documents, err := yamlDocuments(raw)
	if err != nil {
		return nil, err
	}
	var found resources
	for _, node := range documents {
		var document operatorResource
		if err := node.Decode(&document); err != nil {
			return nil, fmt.Errorf("read the Kubernetes resources: %w", err)
		}
		for _, resource := range append(document.Items, document) {
			if err := found.add(resource); err != nil {
				return nil, fmt.Errorf("read the %s: %w", resource.Kind, err)
			}
		}
	}
	links, err := importConnectors(found.connectors)
	if err != nil {
		return nil, err
	}
	if len(links)+len(found.links) == 0 {
		return nil, errors.New("the file has no KafkaMirrorMaker2 with a sourceConnector, and no connector of the class " + sourceConnector)
	}
	return linksTo(target, append(found.links, links...))
}

// resources is what a file has. Single connectors become links only together, because two of them make one link.
type resources struct {
	connectors []connector
	links      []imported
}

func (found *resources) add(r operatorResource) error {
	switch r.Kind {
	case "KafkaConnector", "Connector":
		var spec strimziConnector
		err := r.Spec.Decode(&spec)
		if spec.Config == nil {
			spec.Config = spec.Configs
		}
		found.connectors = append(found.connectors, connector{spec.Class, spec.Config})
		return err
	case "KafkaMirrorMaker2":
		var maker strimziMaker
		if err := r.Spec.Decode(&maker); err != nil {
			return err
		}
		return found.addMaker(maker)
	}
	return nil
}

func (found *resources) addMaker(maker strimziMaker) error {
	if err := checkCount(len(found.links)+len(maker.Mirrors), "mirrors"); err != nil {
		return err
	}
	for _, m := range maker.Mirrors {
		if i := slices.IndexFunc(maker.Clusters, func(c strimziCluster) bool { return c.Alias == m.SourceCluster }); i >= 0 && m.Source.Alias == "" {
			m.Source = maker.Clusters[i]
		}
		m.TargetCluster = cmp.Or(maker.Target.Alias, m.TargetCluster)
		if m.Records == nil {
			continue
		}
		target := maker.Target
		if i := slices.IndexFunc(maker.Clusters, func(c strimziCluster) bool { return c.Alias == m.TargetCluster }); i >= 0 && target.Alias == "" {
			target = maker.Clusters[i]
		}
		l, err := m.link(target)
		if err != nil {
			return err
		}
		found.links = append(found.links, l)
	}
	return nil
}

// link follows Strimzi's order: the config of a connector replaces that of the clusters, and the patterns replace both.
func (m strimziMirror) link(target strimziCluster) (imported, error) {
	set := map[string]string{"target.cluster.alias": m.TargetCluster}
	for key, value := range m.Source.configs() {
		set["source.cluster."+key] = value
	}
	for key, value := range target.configs() {
		set["target.cluster."+key] = value
	}
	maps.Copy(set, m.Records.Config)
	set = withCheckpoints(set, m.Checkpoints.Config)
	for key, pattern := range map[string]*string{"topics": m.Topics, "topics.exclude": cmp.Or(m.TopicsExclude, m.TopicsBlacklist),
		"groups": m.Groups, "groups.exclude": cmp.Or(m.GroupsExclude, m.GroupsBlacklist)} {
		if pattern != nil {
			set[key] = *pattern
		}
	}
	if err := checkConfigs(set); err != nil {
		return imported{}, err
	}
	l := importConnector(set, true)
	l.Name = linkNameOf(m.Source.Alias)
	l.Target = m.TargetCluster
	if alias := set["source.cluster.alias"]; alias != m.Source.Alias {
		l.note("source.cluster.alias", alias, "older versions of Strimzi ignore this config, and use %q. If your topics begin with that, set --config "+
			"cluster.link.prefix=…", m.Source.Alias)
	}
	if m.Source.TLS != nil || m.Source.Authentication.Type != "" {
		l.note("authentication", m.Source.Authentication.Type, "passwords and certificates are in Kubernetes Secrets. Add them with --config")
	}
	return l, nil
}

func (c strimziCluster) configs() map[string]string {
	set := map[string]string{"alias": c.Alias, "bootstrap.servers": c.Bootstrap, "security.protocol": "PLAINTEXT"}
	if c.TLS != nil {
		set["security.protocol"] = "SSL"
	}
	mechanisms := map[string]string{"plain": "PLAIN", "scram-sha-256": "SCRAM-SHA-256", "scram-sha-512": "SCRAM-SHA-512", "oauth": "OAUTHBEARER"}
	if mechanism := mechanisms[c.Authentication.Type]; mechanism != "" {
		set["sasl.mechanism"] = mechanism
		set["security.protocol"] = "SASL_" + set["security.protocol"]
	}
	maps.Copy(set, c.Config)
	return set
}
