package link

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
)

// Someone creates a topic on the standby, such as one for its own Kafka Connect. Once that Kafka is live, nothing tells this topic from those that
// applications create. So each check stores such topics, and the plan of a switch does so once more (rule B12).

// ownTopicsMax limits them, because they are in the record of the link.
const ownTopicsMax = 2000

// ListStandby implements protect.Mirrors.
func (w linkMirrors) ListStandby(ctx context.Context, job protect.Job) error {
	defer func() {
		job.Facts.StandbyOwn = stored.OwnTopics(w.ls.env.Metadata.Image().Links[w.id], w.remote.Settings().Acknowledged)
	}()
	if job.State.Link.Swapped {
		return nil
	}
	standby, err := w.Target()
	if err != nil {
		return err
	}
	own, err := w.onlyOnStandby(ctx, standby)
	if err != nil {
		return err
	}
	return w.storeOwnTopics(ctx, own)
}

// ownTopics is for the check, which names them also if they cannot be stored.
func (r *runner) ownTopics(ctx context.Context, standby readiness.Source) ([]string, error) {
	own, err := r.onlyOnStandby(ctx, standby)
	if err != nil {
		return nil, err
	}
	if err := r.storeOwnTopics(ctx, own); err != nil && ctx.Err() == nil {
		r.ls.broker.Logger.Warn("an emergency would take the standby's own topics into the link", "link", r.name, "error", err)
	}
	return own, nil
}

// onlyOnStandby returns the topics that only the standby has, although the link selects them.
func (r *runner) onlyOnStandby(ctx context.Context, standby readiness.Source) ([]string, error) {
	img := r.ls.env.Metadata.Image()
	link, target := img.Links[r.id], stored.TargetOf(img, r.id)
	if link == nil || target == nil {
		return nil, errTargetStarts
	}
	live, err := r.remote.Source()
	if err != nil {
		return nil, err
	}
	both := preview.Move{Image: img, From: preview.Side{Link: link, Settings: r.remote.Settings(), Client: live}, To: preview.Side{Link: target, Client: standby}}
	only, _, err := both.OnlyOnStandby(ctx) // the status names a topic of both Kafkas that cannot be copied
	stranded := stored.Stranded(link)
	return slices.DeleteFunc(only, func(name string) bool { return slices.Contains(stranded, name) }), err
}

// storeOwnTopics does nothing while the first Kafka stands by, because all selected topics of that one belong to the link.
func (r *runner) storeOwnTopics(ctx context.Context, own []string) error {
	isDue := func(img *meta.Image) bool {
		link := img.Links[r.id]
		standsBy := link != nil && link.Pair != nil && !link.Swapped && !stored.StepOf(img, r.id).Open()
		mayHaveStranded := standsBy && link.Pair.Overtook && len(link.Pair.Copies) > 0 // its pushes have yet to list those
		return standsBy && !mayHaveStranded && !slices.Equal(link.Pair.OwnTopics, own)
	}
	if !isDue(r.ls.env.Metadata.Image()) {
		return nil
	}
	if len(own) > ownTopicsMax {
		return errors.New("the standby has too many topics of its own. Exclude them in --auto-mirror of 'hawser link update'")
	}
	if err := r.ls.broker.Metadata.RequireUpgraded(ctx); err != nil {
		return fmt.Errorf("store the standby's own topics: %w", err)
	}
	return r.ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !isDue(img) {
			return nil, nil
		}
		next := *img.Links[r.id]
		next.Pair = new(*next.Pair)
		next.Pair.OwnTopics = own
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}

// Uncopied implements push.Link. It leaves out the topics that the standby had of its own before it was live.
func (l pushingLink) Uncopied(ctx context.Context) ([]string, error) {
	img := l.runner.ls.env.Metadata.Image()
	link := stored.MoveOver(img, l.runner.id)
	if link == nil {
		return nil, errTargetStarts
	}
	set, err := settings.Read(link.Name, settings.All(link))
	if err != nil {
		return nil, err
	}
	set.AutoCreate.Filters = set.AutoCreate.Filters.Without(append(stored.LeftOnStandby(link), stored.OwnTopics(link, nil)...))
	standby, err := l.runner.remote.Source()
	if err != nil {
		return nil, err
	}
	return preview.Move{Image: img, From: preview.Side{Link: link, Settings: set}, To: preview.Side{Link: img.Links[l.runner.id], Client: standby}}.Uncopied(ctx)
}
