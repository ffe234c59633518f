// Package restored says what a restored cluster would do, and carries out the commands that let it. Package broker and the REST API call it. The
// parts that wait do not depend on it: they read meta.Restore.
package restored

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// keepFirst is for how long after its first start a restored cluster deletes nothing. It lets an operator decide. Without an end, the disk of an
// unattended broker would fill up.
const keepFirst = time.Hour

// Metadata is what this package uses of meta.Meta.
type Metadata interface {
	stored.Updater
	Image() *meta.Image
}

// Cluster implements rest.Restore.
type Cluster struct {
	Metadata Metadata
	Defaults func() map[string]string // of topic configs
	Now      func() time.Time
}

// change stores a changed copy of the record, if there is one. A record without effect is removed.
func (c Cluster) change(ctx context.Context, do func(*meta.Image, *meta.Restore)) error {
	if c.Metadata.Image().Restore == nil {
		return nil
	}
	return c.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Restore == nil {
			return nil, nil
		}
		next := *img.Restore
		next.Links = slices.Clone(next.Links)
		do(img, &next)
		if next.Confirmed && !next.Keeps(c.Now) {
			return []meta.Change{meta.DeleteRestore()}, nil
		}
		return []meta.Change{meta.PutRestore(&next)}, nil
	})
}

// Start completes the record at the first start after a restore. Links without old decisions need not wait.
func (c Cluster) Start(ctx context.Context) error {
	return c.change(ctx, func(img *meta.Image, r *meta.Restore) {
		if r.Started {
			return
		}
		r.Started, r.KeepUntilMs = true, c.Now().Add(keepFirst).UnixMilli()
		for id, l := range img.Links {
			if len(actionsOf(img, l)) == 0 {
				continue
			}
			for _, waiting := range []kafka.TopicID{id, stored.ShownLink(img, id)} { // the operator can confirm only a link that is shown
				if !slices.Contains(r.Links, waiting) {
					r.Links = append(r.Links, waiting)
				}
			}
		}
	})
}

// Status implements rest.Restore.
func (c Cluster) Status() api.RestoreStatus { return c.statusOf(c.Metadata.Image()) }

func (c Cluster) statusOf(img *meta.Image) api.RestoreStatus {
	status := api.RestoreStatus{Waiting: Waiting(img), Expiring: Expiring(img, c.Defaults(), c.Now())}
	if img.Restore.Keeps(c.Now) {
		status.KeepUntilMs = img.Restore.KeepUntilMs
	}
	return status
}

// Summary implements rest.Restore.
func (c Cluster) Summary() (text string) {
	img, kinds := c.Metadata.Image(), map[string]bool{}
	for _, item := range Waiting(img) {
		kinds[strings.ToLower(strings.ReplaceAll(item.Kind, "_", " "))] = true
	}
	if len(kinds) > 0 {
		text = "Waiting for a confirmation: " + strings.Join(slices.Sorted(maps.Keys(kinds)), ", ") + ". "
	}
	if img.Restore.Keeps(c.Now) {
		text += "No records are deleted until " + time.UnixMilli(img.Restore.KeepUntilMs).UTC().Format(time.RFC3339) + ". "
	}
	if text == "" {
		return ""
	}
	return "This cluster was restored. " + text + "See 'hawser cluster restore-status'."
}

// Keep implements rest.Restore.
func (c Cluster) Keep(ctx context.Context, d time.Duration, validateOnly bool) (api.RestoreStatus, error) {
	img := *c.Metadata.Image()
	if img.Restore == nil && d > 0 {
		return api.RestoreStatus{}, kafka.Errorf(kafka.InvalidRequest, "This cluster has no restore in progress. To keep records, raise the "+
			"retention of their topics.")
	}
	if img.Restore == nil {
		return c.statusOf(&img), nil
	}
	next := *img.Restore
	next.KeepUntilMs, img.Restore = c.Now().Add(d).UnixMilli(), &next
	if validateOnly {
		return c.statusOf(&img), nil
	}
	return c.statusOf(&img), c.change(ctx, func(_ *meta.Image, r *meta.Restore) { r.KeepUntilMs = next.KeepUntilMs })
}

// Confirm implements rest.Restore. It can be repeated.
func (c Cluster) Confirm(ctx context.Context, rq api.ConfirmRestoreRequest) (api.ConfirmedRestore, error) {
	done, err := planConfirmation(c.Metadata.Image(), rq)
	if err != nil || rq.ValidateOnly {
		return done, err
	}
	for more := rq.Discard; more; {
		err := c.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			changes := discarding(img, rq.LinkName, c.Now())
			more = len(changes) > stored.BatchMax
			return changes[:min(len(changes), stored.BatchMax)], nil
		})
		if err != nil {
			return done, err
		}
	}
	return done, c.change(ctx, func(img *meta.Image, r *meta.Restore) {
		r.Confirmed = r.Confirmed || rq.LinkName == ""
		r.Links = slices.DeleteFunc(r.Links, func(id kafka.TopicID) bool {
			return r.Confirmed || stored.ShownLink(img, id) == img.LinkIDs[rq.LinkName]
		})
	})
}

// planConfirmation says what a confirmation does. If the old decisions are wrong, it refuses to follow those that it cannot discard.
func planConfirmation(img *meta.Image, rq api.ConfirmRestoreRequest) (api.ConfirmedRestore, error) {
	done := api.ConfirmedRestore{Continued: []api.RestoreItem{}, Discarded: []api.RestoreItem{}}
	if l := img.LinkByName(rq.LinkName); rq.LinkName != "" && (l == nil || stored.IsHidden(l)) {
		return done, kafka.Errorf(kafka.InvalidRequest, "Cluster link '%s' does not exist. See 'hawser link list'.", rq.LinkName)
	}
	for _, item := range Waiting(img) {
		switch l := img.LinkByName(item.LinkName); {
		case rq.LinkName != "" && item.LinkName != rq.LinkName:
		case item.Kind == api.WaitsPush && (isMove(img, l.ID) || stored.TargetName(l) != ""):
			done.Continued = append(done.Continued, item)
		case rq.Discard && slices.Contains([]string{api.WaitsFence, api.WaitsFailback, api.WaitsPush}, item.Kind):
			done.Discarded = append(done.Discarded, item)
		case rq.Discard && item.Kind == api.WaitsRoleChange:
			return done, kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is in a promotion, reversal or truncate-and-restore, which cannot be discarded. "+
				"End it with 'hawser mirror failover' first.", item.Topics[0])
		case rq.Discard && item.Kind == api.WaitsClients && settings.ClientsOf(l.Configs).Target() == config.TargetAuto &&
			slices.ContainsFunc(stored.Mirrors(img, l.ID), func(m stored.Mirror) bool { return !m.State.Live() }):
			return done, kafka.Errorf(kafka.InvalidRequest, "Cluster link '%s' could send clients to the restored topics. First choose their cluster "+
				"with 'hawser link switch %s --to source', or '--to here'.", l.Name, l.Name)
		default:
			done.Continued = append(done.Continued, item)
		}
	}
	return done, nil
}

// discarding returns the changes that end the waiting fences and pushes of a link, or of all for "". A push keeps its record, so that its runner
// opens the topic and removes the staged records.
func discarding(img *meta.Image, link string, now time.Time) (changes []meta.Change) {
	meant := func(id kafka.TopicID) bool {
		// A return continues, and needs the fences of its hidden links.
		return img.Restore.Waits(id) && !stored.IsHidden(img.Links[id]) && (link == "" || img.LinkIDs[link] == id)
	}
	for _, f := range img.Fences {
		if meant(f.Link) {
			changes = append(changes, meta.DeleteFence(f))
		}
	}
	for _, p := range img.Pushes {
		if meant(p.Link) && changesTarget(p) && !isMove(img, p.Link) {
			changes = append(changes, meta.PutPush(stored.Discarded(p, now.UnixMilli())))
		}
	}
	for _, s := range img.Switchovers {
		if meant(s.Link) && goesOn(s) {
			next := *s
			next.Step, next.StepMs, next.Return, next.Fence = string(pushplan.StepEnded), now.UnixMilli(), nil, false
			if pushplan.Step(s.Step).LeftSource() {
				next.Step = string(pushplan.StepHere)
			}
			changes = append(changes, meta.PutSwitchover(next))
		}
	}
	return changes
}

// isMove reports whether a link is the target of a move. It would begin a discarded push again, and only the old one knows its lock (rule F26).
func isMove(img *meta.Image, link kafka.TopicID) bool { return stored.MoveOver(img, link) != nil }
