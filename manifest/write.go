package manifest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/rest/api"
)

// Export describes a cluster as a manifest that changes nothing. It leaves out secrets, internal topics and defaults. A stopped mirror
// topic is a regular topic.
func Export(have Cluster) Manifest {
	m := Manifest{Topics: []Topic{}, Links: []Link{}, Mirrors: []Mirror{}, ACLs: exportACLs(have), Quotas: have.Quotas}
	for _, name := range sorted(have.Topics) {
		// The stopped copy of a pair is no regular topic for long, because the reversal deletes it.
		if t := have.Topics[name]; !t.Internal && !have.Links[have.Mirrors[name].Link].IsPair() {
			m.Topics = append(m.Topics, Topic{Name: name, Partitions: t.Partitions, ReplicationFactor: t.ReplicationFactor, Configs: exportConfigs(t.Configs)})
		}
	}
	for _, name := range sorted(have.Links) {
		l := have.Links[name]
		out := Link{Name: name, ClusterID: l.ClusterID, Live: exportLive(l), Configs: exportConfigs(l.Configs)}
		out.Purpose = out.Configs[PurposeConfig]
		delete(out.Configs, PurposeConfig)
		if out.Live != "" {
			out.LiveFrom = l.Status.LiveFrom
		}
		m.Links = append(m.Links, out)
	}
	for _, topic := range sorted(have.Mirrors) {
		mirror := have.Mirrors[topic]
		if mirror.Status == statusStopped {
			continue
		}
		out := Mirror{Topic: topic, Link: mirror.Link, Configs: exportConfigs(own(mirror.Configs))}
		if prefix := have.Links[mirror.Link].Configs["cluster.link.prefix"].Value; prefix+mirror.SourceTopic != topic || prefix != "" {
			out.SourceTopic = mirror.SourceTopic
		}
		switch {
		case mirror.Status == statusPaused:
			out.Status = Paused
		case slices.Contains(stopping, mirror.Status):
			out.Status = Stopped
		}
		m.Mirrors = append(m.Mirrors, out)
	}
	return m
}

// exportLive is the live side of a link that is a standby or has failed over. Other links are exported without one.
func exportLive(l LinkState) Side {
	switch {
	case l.Status == nil || leaves(*l.Status):
	case l.Status.Live == api.LiveTarget:
		return Target
	case l.Status.Live == api.LiveHere && l.FailedOver():
		return Here
	case l.Status.Live == api.LiveSource && (l.Status.Protects || l.Status.HasReport || l.IsPair()):
		return Source
	}
	return ""
}

// own leaves out the configs of a mirror topic that follow its source: those are fixed.
func own(have map[string]Config) map[string]Config {
	set := map[string]Config{}
	for name, c := range have {
		if !c.Fixed {
			set[name] = c
		}
	}
	return set
}

// exportConfigs is the configs that were set, without secrets.
func exportConfigs(have map[string]Config) Configs {
	set := Configs{}
	for name, c := range have {
		if c.Set && !c.Secret {
			set[name] = literal(c.Value)
		}
	}
	return set
}

// exportACLs puts the operations of one principal on one resource together.
func exportACLs(have Cluster) []ACL {
	if have.ACLs == nil {
		return nil
	}
	list := []ACL{}
	for _, rule := range have.ACLs {
		acl := ACL{Principal: rule.Principal, ResourceType: rule.ResourceType, ResourceName: rule.ResourceName}
		if rule.PatternType != "LITERAL" {
			acl.PatternType = rule.PatternType
		}
		if rule.Permission != "ALLOW" {
			acl.Permission = rule.Permission
		}
		if rule.Host != "*" {
			acl.Host = rule.Host
		}
		same := func(a ACL) bool {
			return a.Principal == acl.Principal && a.ResourceType == acl.ResourceType && a.ResourceName == acl.ResourceName &&
				a.PatternType == acl.PatternType && a.Permission == acl.Permission && a.Host == acl.Host
		}
		if i := slices.IndexFunc(list, same); i >= 0 {
			list[i].Operations = append(list[i].Operations, rule.Operation)
			continue
		}
		acl.Operations = []string{rule.Operation}
		list = append(list, acl)
	}
	return list
}

// Write writes a manifest as YAML. A comment names the secrets of each link, which are not in it.
func (m Manifest) Write(have Cluster) ([]byte, error) {
	var root yaml.Node
	if err := root.Encode(m); err != nil {
		return nil, fmt.Errorf("write the manifest as YAML: %w", err)
	}
	for i := 0; i+1 < len(root.Content); i += 2 {
		if root.Content[i].Value == "links" {
			for n, link := range root.Content[i+1].Content {
				link.HeadComment = secretsComment(have.Links[m.Links[n].Name])
			}
		}
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(&root); err != nil {
		return nil, fmt.Errorf("write the manifest as YAML: %w", err)
	}
	return out.Bytes(), encoder.Close()
}

func secretsComment(l LinkState) string {
	var names []string
	for _, name := range sorted(l.Configs) {
		if c := l.Configs[name]; c.Secret && c.Set {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("Secrets are not exported. To create this link on another cluster, add %s, for example as ${file:/path}.",
		strings.Join(names, " and "))
}
