package preview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A site can die together with its hawser. A spare hawser then reaches only the standby, and cannot ask the live Kafka for its cluster ID. So it finds
// the undo by the address that its predecessor has noted there. A typing error must not displace a hawser that still runs (rule B15).

// Claim is what an undo of a standby says about its live Kafka.
type Claim struct{ ClusterID, Address string }

// Claims returns the live Kafkas for which a Kafka keeps some topics of a new link as their standby. set has the filters of that link.
func Claims(ctx context.Context, standby source.Client, name string, set settings.Settings) (list []Claim, _ error) {
	undos, err := undo.All(ctx, standby)
	for _, u := range undos {
		selected := u.Where(func(undo.Topic) bool { return true })
		selected = slices.DeleteFunc(selected, func(topic string) bool { return !Selects(set, source.Topic{Name: topic}) })
		if u.Pair != nil && u.Pair.Live != u.Pair.Own && (u.Name == name || len(selected) > 0) {
			list = append(list, Claim{u.Pair.Live, u.LiveAddress})
		}
	}
	return list, err
}

// IsAbout reports whether the claim is about a Kafka as the user has typed it. A cluster ID counts more than the address.
func (c Claim) IsAbout(typed api.LinkCluster) bool {
	if typed.ID != "" {
		return typed.ID == c.ClusterID
	}
	noted := strings.Split(c.Address, ",")
	return slices.ContainsFunc(strings.Split(typed.Address, ","), func(address string) bool { return address != "" && slices.Contains(noted, address) })
}

// PlanWithoutLive is the plan of such a takeover.
func PlanWithoutLive(link, target *meta.Link) api.MovePlan {
	live, standby := cmp.Or(settings.SourceOf(link).Label(), "the source"), cmp.Or(settings.SourceOf(target).Label(), "the target")
	p := api.MovePlan{Topics: len(link.Pair.Copies), Translated: []string{}, Refused: []string{}}
	p.Summary = fmt.Sprintf("Take over %s as the standby of %s, which does not answer.", standby, live)
	p.Overview = []api.PlanLine{
		line("Take over", "from an earlier hawser. Its undo says that %s is live, and that %s has copies of %s.", live, standby,
			explain.Count(p.Topics, "topic")),
		line("Then", "you can fail over. Otherwise, hawser continues the copies when %s is back. Until one of the two, it changes no topic.", live),
	}
	return p
}
