package source

import (
	"context"
	"maps"

	"github.com/hawserio/hawser/link/state/offsetplan"
)

// Members describes groups of any kind, as the last listing has found them. Unlike DescribeGroups, it does not wait for coordinators.
func (c *Cluster) Members(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error) {
	others := map[string]offsetplan.TargetGroup{}
	var consumers []string
	for _, name := range groups {
		if kind := c.KindOf(name); kind != ShareKind && kind != StreamsKind {
			consumers = append(consumers, name)
		} else if err := c.addOtherGroup(ctx, kind, name, others); err != nil {
			return nil, err
		}
	}
	all, err := c.describeGroups(ctx, consumers)
	if err != nil {
		return nil, err
	}
	maps.Copy(all, others)
	return all, nil
}
