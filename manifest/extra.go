package manifest

import (
	"fmt"
	"strconv"

	"github.com/hawserio/hawser/rest/api"
)

func number(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

// named returns the names in a section.
func named[T any](list []T, name func(T) string) map[string]bool {
	set := map[string]bool{}
	for _, one := range list {
		set[name(one)] = true
	}
	return set
}

// automaticLinks says for each link whether it creates mirror topics automatically.
func automaticLinks(want Manifest, have Cluster) map[string]bool {
	automatic := map[string]bool{}
	for name, l := range have.Links {
		automatic[name] = l.on("auto.create.mirror.topics.enable")
	}
	for _, l := range want.Links {
		if set, is := l.Configs["auto.create.mirror.topics.enable"]; is {
			automatic[l.Name] = isTrue(set)
		} else if _, exists := have.Links[l.Name]; !exists {
			automatic[l.Name] = l.AllConfigs()[PurposeConfig] == api.PurposeStandby
		}
	}
	return automatic
}

// extraMirrors plans the deletion of mirror topics that are not in the manifest. Those that a link creates automatically stay,
// because the link would create them again with all their records.
func (p *Plan) extraMirrors(want Manifest, have Cluster) {
	if want.Mirrors == nil {
		return
	}
	wanted := named(want.Mirrors, func(m Mirror) string { return m.Topic })
	for _, t := range want.Topics {
		wanted[t.Name] = wanted[t.Name] || followsLink(want, have, t.Name)
	}
	automatic := automaticLinks(want, have)
	kept := map[string]int{}
	for _, topic := range sorted(have.Mirrors) {
		m := have.Mirrors[topic]
		switch {
		case wanted[topic] || m.Status == statusStopped:
		case automatic[m.Link]:
			kept[m.Link]++
		default:
			p.Extra = append(p.Extra, Step{Action: DeleteIt, Kind: KindMirror, Name: topic, Mirror: Mirror{Topic: topic, Link: m.Link},
				Note: "its records on this cluster are deleted"})
		}
	}
	for _, link := range sorted(kept) {
		p.Notes = append(p.Notes, fmt.Sprintf("%d mirror topics are not deleted, because link %q creates mirror topics automatically.",
			kept[link], link))
	}
}

// extraLinks plans the deletion of links that are not in the manifest. Their mirror topics fail over first. If the manifest also
// manages mirror topics, these are deleted before instead.
func (p *Plan) extraLinks(want Manifest, have Cluster) {
	if want.Links == nil {
		return
	}
	wanted := named(want.Links, func(l Link) string { return l.Name })
	for _, m := range want.Mirrors {
		wanted[m.Link] = true
	}
	for _, l := range want.Links {
		wanted[l.Target()] = true
	}
	gone := named(p.Extra, func(s Step) string {
		if s.Action == DeleteIt && s.Kind == KindMirror {
			return s.Name
		}
		return ""
	})
	for _, name := range movesFirst(have.Links) {
		if wanted[name] {
			continue
		}
		if err := CheckLinkDeletion(name, have.Links[name]); err != nil {
			p.Unprunable.err(err)
			continue
		}
		if have.Links[name].HasOnlyCopies() && have.Links[name].Status.Protects {
			p.Notes = append(p.Notes, fmt.Sprintf("Link %q is not deleted while it is failed over, because a failback needs it.", name))
			continue
		}
		left := map[string]MirrorState{}
		for topic, m := range have.Mirrors {
			if !gone[topic] {
				left[topic] = m
			}
		}
		p.Extra = append(p.Extra, PlanLinkDeletion(name, left)...)
	}
}

// extraTopics plans the deletion of topics that are not in the manifest. Those that a link has created automatically also stay after a
// failover: no manifest lists them, and they have the only copy of new records. While a link is failed over, that can be true of any topic.
func (p *Plan) extraTopics(want Manifest, have Cluster) {
	if want.Topics == nil {
		return
	}
	for _, link := range sorted(failedOverLinks(want, have)) {
		// One side of a bidirectional link is always live, also without a failover.
		if l, exists := have.Links[link]; exists && (!l.bidirectional() || l.Status != nil && !l.Status.HasStandby) {
			p.Notes = append(p.Notes, fmt.Sprintf("No topic is deleted while link %q is failed over.", link))
			return
		}
	}
	wanted := named(want.Topics, func(t Topic) string { return t.Name })
	for _, m := range want.Mirrors {
		wanted[m.Topic] = true
	}
	automatic, kept := automaticLinks(want, have), map[string]int{}
	for _, name := range sorted(have.Topics) {
		switch link := have.Mirrors[name].Link; {
		case wanted[name] || have.Topics[name].Internal:
		case automatic[link]:
			kept[link]++
		default:
			p.Extra = append(p.Extra, Step{Action: DeleteIt, Kind: KindTopic, Name: name, Note: "its records are deleted"})
		}
	}
	for _, link := range sorted(kept) {
		p.Notes = append(p.Notes, fmt.Sprintf("%d stopped mirror topics are not deleted, because link %q creates mirror topics automatically.",
			kept[link], link))
	}
}
