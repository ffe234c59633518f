package task

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// syncGroupConfigs copies the configs of the groups that the filters match. It leaves out those that the link's user may not read, because links
// did not need that permission before Kafka 4. The check of the link names them.
func (t *Tasks) syncGroupConfigs(ctx context.Context) error {
	src, err := t.link.KnownSource()
	img, set := t.broker.Metadata.Image(), t.link.Settings().Offsets
	link := img.Links[t.id]
	if err != nil || link == nil || !t.followsSource() {
		return err
	}
	var known []string
	for _, name := range stored.ConfiguredGroups(img, link.RemoteClusterID) {
		if group, is := strings.CutPrefix(name, set.GroupPrefix); is {
			known = append(known, group)
		}
	}
	there, err := src.AllGroupConfigs(ctx, known, set.Filters.MatchLocal)
	if err != nil {
		return fmt.Errorf("read the configs of the source cluster's groups: %w", err)
	}
	var moved aclplan.Moved
	synced := func(img *meta.Image, group string) (changes []meta.Change, entry event.AuditEntry) {
		name := offsetplan.GroupName(set.GroupPrefix, group)
		before := stored.GroupConfigs(img, link.RemoteClusterID, name, there[group].Set)
		if moved.Group(name) && len(before.There) == 0 { // the source has cleaned up
			return nil, entry
		}
		next := offsetplan.SyncGroupConfigs(before, outage.Of(img, t.id) != nil || moved.Group(name))
		if stored.TargetOf(img, t.id) != nil { // the target gets Common, which must follow the source also where a client has set a value here
			next.Common = offsetplan.SyncGroupConfigs(offsetplan.GroupConfigs{There: before.There}, false).Common
		}
		return stored.PutGroupConfigs(img, link.RemoteClusterID, name, next), event.AuditEntry{Verb: "sync-group-configs", Link: t.name,
			Groups: []string{name}, Configs: offsetplan.GroupConfigs{Here: before.Here, There: next.Here}.Differing()}
	}
	unchanged := func(group string) bool {
		changes, _ := synced(img, group)
		return there[group].Err != nil || len(changes) == 0
	}
	changing := slices.DeleteFunc(slices.Sorted(maps.Keys(there)), unchanged)
	if len(changing) == 0 {
		return nil
	}
	if moved, err = t.Moved(ctx); err != nil {
		return err
	}
	changing = slices.DeleteFunc(changing, unchanged)
	for some := range slices.Chunk(changing, stored.BatchMax/2-1) {
		var entries []event.AuditEntry
		err := t.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			entries = nil
			if img.Links[t.id] == nil || !outage.FollowsSource(img, t.id) {
				return nil, nil
			}
			out := []meta.Change{meta.KeepLink(t.id)}
			for _, group := range some {
				changes, entry := synced(img, group)
				out = append(out, changes...)
				if len(entry.Configs) > 0 {
					entries = append(entries, entry)
				}
			}
			return out, nil
		})
		if err != nil {
			return fmt.Errorf("store the configs of groups: %w", err)
		}
		if t.broker.Audit != nil && len(entries) > 0 {
			t.broker.Audit(entries...)
		}
	}
	return nil
}
