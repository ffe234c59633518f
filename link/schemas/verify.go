package schemas

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/schemas/merge"
)

// differencesMax limits the subjects that the check names, for versions and for configs.
const differencesMax = 1000

// Differences returns where the registries differ although the sync has copied everything. It sends no request.
func (s *Syncer) Differences() []readiness.SchemaDifference {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Concat(s.differingVersions, s.differingConfigs)
}

// verify compares the registries. to is the target before these steps. It is read again if they had something that it could have dropped.
func (r *run) verify(ctx context.Context, from, to merge.Catalog, steps []merge.Step) (err error) {
	if slices.ContainsFunc(steps, func(s merge.Step) bool { return isCopy(s) && len(s.RuleSet)+len(s.Metadata) > 0 }) {
		if to, err = r.read(ctx, r.target); err != nil {
			return err
		}
	}
	var major, minor []readiness.SchemaDifference
	for _, d := range merge.Differences(from, to) {
		one := readiness.SchemaDifference{Subject: d.Version.Subject, Minor: d.Part == merge.PartGUID,
			What: fmt.Sprintf("the %s of version %d (ID %d)", d.Part, d.Version.Number, d.Version.ID)}
		if one.Minor {
			minor = append(minor, one)
		} else {
			major = append(major, one)
		}
	}
	all := slices.Concat(major, minor)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.differingVersions = all[:min(len(all), differencesMax)]
	return nil
}

// noteConfigs keeps the settings that the target has not taken.
func (r *run) noteConfigs() {
	var list []readiness.SchemaDifference
	for _, subject := range slices.Sorted(maps.Keys(r.memory.configs.tried)) {
		c := r.memory.configs.tried[subject]
		if names := c.want.Beyond(c.has); len(names) > 0 && len(list) < differencesMax {
			list = append(list, readiness.SchemaDifference{Subject: cmp.Or(subject, ":.:"), What: fmt.Sprintf("the config %.300s", brief.Quoted(names))})
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.differingConfigs = list
}
