package link

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/recovery/waiting"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The deletion of a pair removes the locks from the standby, as that of a move does. It may leave a fence only on a Kafka that the standby has
// replaced, and only by force. Any other fence would leave the applications without a Kafka.

// checkPairEnds also applies to a forced deletion.
func checkPairEnds(img *meta.Image, link *meta.Link, force bool) error {
	step := stored.StepOf(img, link.ID)
	const ifLost = " If a Kafka is gone for good, first run '%s'."
	withoutTarget := shellword.Command("hawser link update", link.Name, "--remove", config.TargetLink)
	hasOldLinks := len(stored.Predecessors(img, link.ID)) > 0
	opensLiveKafka := stored.IsPair(link) && reversal.Opens(img, link, link.RemoteClusterID)
	if hasOldLinks && !force || opensLiveKafka {
		return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' cannot be deleted yet, because hawser is still reversing it.", link.Name),
			Hint: fmt.Sprintf("Follow '%s'."+ifLost+" Then use --with-live-mirrors.", shellword.Command("hawser link status", link.Name), withoutTarget)}
	}
	hasReleasedStandby := step.Open() && link.Pair != nil && link.Pair.Released
	if !stored.IsPair(link) || step == pushplan.StepHere || hasReleasedStandby {
		return nil
	}
	if step.Open() {
		return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' cannot be deleted during its failover, because both Kafkas could stay closed.", link.Name),
			Hint: fmt.Sprintf("Follow '%s'."+ifLost, shellword.Command("hawser link status", link.Name), withoutTarget)}
	}
	if checkNoFences(img, link) != nil {
		return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' cannot be deleted, because the live Kafka would keep its fence.", link.Name),
			Hint: fmt.Sprintf("Lift that with '%s', and try again."+ifLost, shellword.Command("hawser link unfence", link.Name), withoutTarget)}
	}
	return nil
}

// openWaiting removes the locks of the deleted topics that the Kafkas of a pair still have, as the end of its pushes does for the others.
func (d deletion) openWaiting(ctx context.Context, force bool) error {
	img := d.ls.env.Metadata.Image()
	keepsTopics := slices.ContainsFunc(stored.Mirrors(img, d.link.ID), func(m stored.Mirror) bool { return m.State.Live() })
	willBeRefused := keepsTopics && !force
	if len(stored.OwnersOf(img, d.link.ID).Waiting) == 0 || stored.PairEnd(d.link) != "" || willBeRefused {
		return nil
	}
	err := d.ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		return stored.ChangeWaiting(img, d.link.ID, func(w *meta.WaitingTopic) { w.End = cmp.Or(w.End, meta.WaitOpens) }), nil
	})
	if err != nil {
		return failure.OfBroker("unlock the deleted topics", err)
	}
	if waiting.AwaitEnds(ctx, d.ls.broker, d.link.ID) {
		return nil
	}
	return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' is not deleted yet, because a Kafka still has the locks of deleted topics.", d.link.Name),
		Hint: "Hawser goes on removing them, so try again. If that Kafka is gone for good, first run '" +
			shellword.Command("hawser link update", d.link.Name, "--remove", config.TargetLink) + "'."}
}

func standsBy(link *meta.Link, live []string) error {
	return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' cannot be deleted: it still copies these topics to its standby: %s.", link.Name, some(live)),
		Hint: "To give up the standby, use 'hawser link delete --with-live-mirrors' or force=true in REST. The standby then loses its locks, and keeps " +
			"its topics. A dry run says what becomes of hawser's own copies."}
}

func fencesOldKafka(link *meta.Link) error {
	return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' cannot be deleted: its fence keeps producers out of the Kafka that was live before.", link.Name),
		Hint: "To let both Kafkas accept writes, run '" + shellword.Command("hawser link unfence", link.Name) + "', and try again. To keep the fence, use " +
			"'hawser link delete --with-live-mirrors' or force=true in REST. In both cases, hawser's own copies then accept writes."}
}

// dropUndos removes the undos that only say which Kafka is live. Otherwise, a later link with the same name would take them for true. img is from
// before the deletion. A Kafka that does not answer keeps its undo, and so does each one of a pair that another hawser has taken over.
func (d deletion) dropUndos(ctx context.Context, img *meta.Image) {
	pair := d.link.Pair
	hasSwitched := pair != nil && pair.Count != 0
	if !hasSwitched || stored.PairEnd(d.link) != "" || stored.IsHidden(d.link) {
		return
	}
	for _, link := range []*meta.Link{d.link, stored.TargetOf(img, d.link.ID)} {
		if link == nil || d.ls.runner(link.ID) == nil {
			continue
		}
		if err := d.ls.runner(link.ID).pushes.DropLiveUndo(ctx, pair); err != nil {
			d.ls.env.Logger.Warn("cannot delete the undo of a deleted link. Delete that topic yourself", "link", link.Name, "topic", pair.Undo, "error", err)
		}
	}
}
