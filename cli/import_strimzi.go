package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var ofStrimzi = regexp.MustCompile(`(?m)^[^#\n]*apiVersion["' ]*:["' ]*kafka\.strimzi\.io/`)

// strimziResource is a KafkaMirrorMaker2, a KafkaConnector, or a list of resources as kubectl prints it.
type strimziResource struct {
	Kind  string
	Items []strimziResource
	Spec  yaml.Node
}

type strimziConnector struct {
	Class  string
	Config map[string]string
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

// importStrimzi returns a link for each MirrorSourceConnector that Strimzi makes of some resources.
func importStrimzi(raw []byte, target string) (links []imported, _ error) {
	for documents := yaml.NewDecoder(bytes.NewReader(raw)); ; {
		var document strimziResource
		if err := documents.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read the Strimzi resources: %w", err)
		}
		for _, resource := range append(document.Items, document) {
			more, err := resource.links()
			if err != nil {
				return nil, fmt.Errorf("read the %s: %w", resource.Kind, err)
			}
			links = append(links, more...)
		}
	}
	if len(links) == 0 {
		return nil, errors.New("the file has no KafkaMirrorMaker2 with a sourceConnector, and no KafkaConnector of the class MirrorSourceConnector")
	}
	return linksTo(target, links)
}

func (r strimziResource) links() (links []imported, err error) {
	var connector strimziConnector
	var maker strimziMaker
	switch r.Kind {
	case "KafkaConnector":
		err = r.Spec.Decode(&connector)
	case "KafkaMirrorMaker2":
		err = r.Spec.Decode(&maker)
	}
	if strings.HasSuffix(connector.Class, "MirrorSourceConnector") {
		links = append(links, importConnector(connector.Config))
	}
	for _, m := range maker.Mirrors {
		if i := slices.IndexFunc(maker.Clusters, func(c strimziCluster) bool { return c.Alias == m.SourceCluster }); i >= 0 && m.Source.Alias == "" {
			m.Source = maker.Clusters[i]
		}
		m.TargetCluster = cmp.Or(maker.Target.Alias, m.TargetCluster)
		if m.Records != nil {
			links = append(links, m.link())
		}
	}
	return links, err
}

// link follows Strimzi's order: the config of a connector replaces that of the clusters, and the patterns replace both.
func (m strimziMirror) link() imported {
	ofGroups := func(key string) bool {
		return strings.HasPrefix(key, "sync.group.") || strings.HasPrefix(key, "groups")
	}
	set := map[string]string{"target.cluster.alias": m.TargetCluster}
	for key, value := range m.Source.configs() {
		set["source.cluster."+key] = value
	}
	maps.Copy(set, m.Records.Config)
	maps.DeleteFunc(set, func(key, _ string) bool { return ofGroups(key) })
	for key, value := range m.Checkpoints.Config {
		if ofGroups(key) {
			set[key] = value
		}
	}
	for key, pattern := range map[string]*string{"topics": m.Topics, "topics.exclude": cmp.Or(m.TopicsExclude, m.TopicsBlacklist),
		"groups": m.Groups, "groups.exclude": cmp.Or(m.GroupsExclude, m.GroupsBlacklist)} {
		if pattern != nil {
			set[key] = *pattern
		}
	}
	l := importConnector(set)
	l.Name = linkNameOf(m.Source.Alias)
	l.Target = m.TargetCluster
	if alias := set["source.cluster.alias"]; alias != m.Source.Alias {
		l.note("source.cluster.alias", alias, "older versions of Strimzi ignore this config, and use %q. If your topics begin with that, set --config "+
			"cluster.link.prefix=…", m.Source.Alias)
	}
	if m.Source.TLS != nil || m.Source.Authentication.Type != "" {
		l.note("authentication", m.Source.Authentication.Type, "passwords and certificates are in Kubernetes Secrets. Add them with --config")
	}
	return l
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
