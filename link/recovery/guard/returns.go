package guard

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// comeback is a topic that gets its name again. successor has that name now, or is nil.
type comeback struct {
	stored.Aside
	successor *stored.Aside
}

// withSuccessors leaves out the topics whose name belongs to another topic than a mirror topic of this link.
func (g *Guard) withSuccessors(ctx context.Context, img *meta.Image, list []stored.Aside) (all []comeback, _ error) {
	var mirrors []stored.Mirror
	var replaced []stored.Aside
	for _, a := range list {
		switch rec := img.Mirrors[img.TopicIDs[a.Name]]; {
		case stored.Taken(img, a.Name) == "":
			all = append(all, comeback{Aside: a})
		case rec == nil || rec.Link != g.ID || !stored.NewMirror(rec, nil).State.Steady() || stored.LeftOut(img, rec):
		case img.Topics[rec.Topic].CreatedMs > a.Topic.CreatedMs: // otherwise, an older one has returned already
			mirrors = append(mirrors, stored.NewMirror(rec, img.Topics[rec.Topic]))
			replaced = append(replaced, a)
		}
	}
	successors, err := aside.Describe(ctx, g.Broker, mirrors)
	for i := range successors {
		successors[i].Cause = meta.CauseSwitch
		all = append(all, comeback{replaced[i], &successors[i]})
	}
	return all, err
}

// comebacks chooses the topics that a failover brings back. Applications have gone on with a successor that has records, so that keeps the
// name, and a repair adds the older records to it.
func (g *Guard) comebacks(ctx context.Context, asOfMs int64) ([]comeback, error) {
	if err := aside.Confirm(ctx, g.Broker, g.ID, g.Link.HasCaughtUp); err != nil {
		return nil, err
	}
	img := g.Broker.Metadata.Image()
	all, err := g.withSuccessors(ctx, img, stored.Returnable(img, g.ID, asOfMs))
	return slices.DeleteFunc(all, func(c comeback) bool {
		s := c.successor
		mustReturn := c.ExistedAt(asOfMs) || c.KeepsNameOnStandby(img)
		return s != nil && !mustReturn && s.Whole.Records != 0 && g.Link.HasCaughtUp(ctx, stored.NewMirror(&s.Whole.Mirror, s.Topic))
	}), err
}

// Returning names the topics that BringBack would bring back now, sorted.
func (g *Guard) Returning(ctx context.Context, asOfMs int64) (names []string, _ error) {
	all, err := g.comebacks(ctx, asOfMs)
	for _, c := range all {
		names = append(names, c.Name)
	}
	slices.Sort(names)
	return names, err
}

// BringBack gives a failover the topics of an open loss, and those that existed at asOfMs. It can be repeated.
func (g *Guard) BringBack(ctx context.Context, asOfMs int64) error {
	if err := g.markLost(ctx); err != nil {
		return err
	}
	img := g.Broker.Metadata.Image()
	for _, a := range stored.SetAside(img, g.ID) { // before the others return, because the switch would then take these for meant
		if asOfMs == 0 && a.JoinsLoss(img) {
			if err := aside.Update(ctx, g.Broker, g.ID, a.Topic.ID, func(_ *meta.Image, a *stored.Aside) { a.Loss = true }); err != nil {
				return err
			}
		}
	}
	all, err := g.comebacks(ctx, asOfMs)
	for _, c := range all {
		if c.successor != nil && c.successor.Whole.Records != 0 { // the source may never return
			c.successor.SinceMs = 0
		}
		if len(c.Awaited) > 0 && !c.Loss { // ACL sync may not have seen the repair either
			if err := aside.PutACLs(ctx, g.Broker, g.ID, c.OwnACLs(g.Broker.Metadata.Image())); err != nil {
				return err
			}
		}
	}
	return cmp.Or(g.rename(ctx, all), aside.Finish(ctx, g.Broker, g.ID, nil), err)
}

func (g *Guard) rename(ctx context.Context, all []comeback) error {
	errs := make([]error, len(all))
	leaders.AtOnce(g.Broker, len(all), aside.AtOnce, func(i int) {
		errs[i] = aside.Return(ctx, g.Broker, all[i].Aside, all[i].successor)
		if errs[i] == nil {
			g.audit("restore-topic", all[i].Name, all[i].Topic.Name)
		}
	})
	return cmp.Or(errs...)
}

// resumeFound continues with the topics that the source has again under their old IDs. Its metadata was missing only for a while.
func (g *Guard) resumeFound(ctx context.Context) error {
	img := g.Broker.Metadata.Image()
	if g.switching(img) {
		return nil
	}
	all, err := g.withSuccessors(ctx, img, slices.DeleteFunc(stored.SetAside(img, g.ID), func(a stored.Aside) bool {
		rec := img.Mirrors[img.TopicIDs[a.Name]]
		_, hasRecord := a.WaitingTopic(img)
		return !isDeletion(a) || a.Whole.Emptied != nil || hasRecord ||
			rec == nil || rec.SourceTopicID.IsZero() || rec.SourceTopicID != a.Whole.Mirror.SourceTopicID
	}))
	return cmp.Or(err, g.rename(ctx, all), aside.Finish(ctx, g.Broker, g.ID, func(rec *meta.Mirror) {
		rec.State = mirror.Active.String() // the fetchers compare its logs first
		if t := g.Broker.Metadata.Image().Topics[rec.Topic]; t != nil && t.Aside != nil && t.Aside.Whole.Mirror.State == mirror.Paused.String() {
			rec.State = mirror.Paused.String()
		}
		stored.ClearError(rec)
	}))
}

// RestoreACLs puts the ACLs into effect that a failover brings back, and ends a mass deletion. ACL sync must have stopped.
func (g *Guard) RestoreACLs(ctx context.Context, asOfMs int64) error {
	if err := aside.PutACLs(ctx, g.Broker, g.ID, stored.RemovedACLs(g.Broker.Metadata.Image(), g.ID, asOfMs)); err != nil {
		return err
	}
	if err := g.forgetACLs(ctx, time.Time{}); err != nil {
		return err
	}
	return aside.EndMassDeletion(ctx, g.Broker, g.ID)
}
