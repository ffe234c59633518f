package replay

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
)

// showPurged gives live topics of this cluster the records back that their source had deleted early. Somebody has meant to delete those, so the
// command must name the topic.
func (r *repairRun) showPurged(ctx context.Context) error {
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		name := m.Topic.Name
		if !slices.Contains(r.cmd.Topics, name) {
			continue
		}
		hidden, err := aside.HiddenOf(ctx, r.Broker, m)
		if err != nil {
			return fmt.Errorf("read the log start of topic '%s': %w", name, err)
		}
		if hidden.Compacts {
			r.warnCompacted(name)
		}
		if hidden.Records == 0 {
			continue
		}
		if err := r.cover("purged", name); err != nil {
			return err
		}
		r.line("Restore", "up to %s of %s at their offsets, which the source had deleted. Groups that have not passed them get them",
			loss.Records(hidden.Records), name)
		if len(hidden.Configs) > 0 {
			r.line("Set", "%s on %s", loss.Configs(hidden.Configs), name)
		}
		r.out.Topics = append(r.out.Topics, name)
		if r.ValidateOnly {
			continue
		}
		if err := aside.Show(ctx, r.Broker, m); err != nil {
			return fmt.Errorf("restore the deleted records of topic '%s': %w", name, err)
		}
	}
	return nil
}
