package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/recovery/rescue"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// gone is a mirror topic that cannot follow its source any more.
type gone struct {
	stored.Mirror
	cause meta.Cause
}

// setAside moves such topics to quarantine, so that their names are free for the topics that the source has now (rule L5).
func (g *Guard) setAside(ctx context.Context, list []gone) error {
	img := g.Broker.Metadata.Image()
	link := g.protecting(img)
	if stored.StepOf(img, g.ID) == pushplan.StepFencing { // the plan of the failover has said what becomes of the others
		list = slices.DeleteFunc(slices.Clone(list), func(one gone) bool { return one.cause == meta.CauseLostEnd })
	}
	if link == nil || g.opening(img) || len(list) == 0 && link.SetsAside {
		return nil
	}
	moves, err := g.describe(ctx, list, !link.SetsAside)
	if err != nil {
		return err
	}
	// Deletions that an earlier version has kept are old news, unless most topics are still gone.
	if link.SetsAside || loss.Most(len(list), len(g.mirrors(img))) {
		if err := g.judgeTopics(ctx, moves, nil); err != nil {
			return err
		}
	}
	errs := make([]error, len(moves))
	leaders.AtOnce(g.Broker, len(moves), aside.AtOnce, func(i int) { errs[i] = g.move(ctx, moves[i]) })
	if err := cmp.Or(errs...); err != nil || link.SetsAside {
		return err
	}
	return g.updateLink(ctx, func(l *meta.Link) { l.SetsAside = true })
}

// describe returns the records of the topics. inherited says that an earlier version has promised to keep them until a command.
func (g *Guard) describe(ctx context.Context, list []gone, inherited bool) ([]stored.Aside, error) {
	var mirrors []stored.Mirror
	for _, one := range list {
		mirrors = append(mirrors, one.Mirror)
	}
	moves, err := aside.Describe(ctx, g.Broker, mirrors)
	for i := range moves {
		moves[i].Cause = list[i].cause
		if inherited {
			moves[i].SinceMs = 0
		}
		if inherited && list[i].State == mirror.Failed {
			moves[i].AtMs = list[i].Rec.StateMs
		}
	}
	return moves, err
}

func (g *Guard) move(ctx context.Context, a stored.Aside) error {
	if a.Cause == meta.CauseLostEnd {
		if err := g.findTails(ctx, &a); err != nil {
			return fmt.Errorf("compare topic '%s' with its source: %w", a.Name, err)
		}
	}
	a.Loss = len(a.Tails) > 0 || belongsTo(stored.MassDeletion(g.Broker.Metadata.Image(), g.ID), a)
	err := aside.Move(ctx, g.Broker, a, func(img *meta.Image) bool {
		entries := img.Partitions[a.Topic.ID]
		truncated := func(t meta.Tail) bool { return entries.List[t.Partition].Generation != t.Generation }
		return entries != nil && !g.opening(img) && !slices.ContainsFunc(a.Tails, truncated)
	})
	if err != nil {
		return fmt.Errorf("set topic '%s' aside: %w", a.Name, err)
	}
	if now := g.Broker.Metadata.Image().Topics[a.Topic.ID]; now != nil {
		g.Broker.Events.Emit(event.TopicSetAside{Link: g.Name, Topic: a.Name, Quarantine: now.Name, Cause: string(a.Cause)})
		g.audit("sync-set-aside", a.Name, now.Name)
	}
	if a.Cause != meta.CauseDeleted {
		g.Link.MirrorAgain(ctx, a.Name, &a.Whole.Mirror)
	}
	return nil
}

// findTails adds what the source lacks of each partition, unless a fetcher has just saved that.
func (g *Guard) findTails(ctx context.Context, a *stored.Aside) error {
	found, err := tailsQuery.Await(ctx, g, leaders.Whole(a.Topic), leaders.None{})
	if err != nil {
		return err
	}
	others := stored.SetAside(g.Broker.Metadata.Image(), g.ID)
	for p := range a.Topic.Partitions {
		tail := found[a.Topic.ID][p]
		saved := slices.ContainsFunc(others, func(other stored.Aside) bool {
			t, _ := stored.TailOf(other.Tails, p)
			return other.Original == a.Topic.ID && t.Saved && t.Generation == tail.Generation
		})
		if tail.Records > 0 && !saved {
			tail.Saved = true
			a.Tails = append(a.Tails, tail)
		}
	}
	inVain := func(other stored.Aside) bool {
		return other.Name == a.Name && other.Cause == a.Cause && len(other.Tails) == 0
	}
	if len(a.Tails) == 0 && slices.ContainsFunc(others, inVain) {
		return errors.New("it has lost nothing, and mirroring it again has not helped before")
	}
	return nil
}

var tailsQuery = leaders.Query[*Guard, leaders.None, meta.Tail]{Name: "guard.tails",
	Here: func(ctx context.Context, g *Guard, led []leaders.Led, _ leaders.None) ([]meta.Tail, error) {
		for _, l := range led {
			if err := l.Err(); err != nil {
				return nil, err
			}
		}
		list := make([]meta.Tail, len(led))
		return list, g.each(led, func(i int, m stored.Mirror, p *partition.Partition) (err error) {
			list[i], err = g.tailOf(ctx, m, led[i].ID, p)
			return err
		})
	}}

func (g *Guard) tailOf(ctx context.Context, m stored.Mirror, id kafka.PartitionID, p *partition.Partition) (meta.Tail, error) {
	if tail, is := stored.TailOf(m.Rec.Halted, id.Partition); is && tail.Generation == p.Offsets().Generation {
		return tail, nil
	}
	src, finder := g.Link.Watched(), rescue.Partition{Broker: g.Broker, ID: id}
	if src == nil {
		return meta.Tail{}, errors.New("the source does not answer")
	}
	there, err := src.Leaders(ctx, m.Rec.SourceTopic, true)
	if err != nil {
		return meta.Tail{}, err
	}
	if int(id.Partition) >= len(there.List) {
		return finder.Find(ctx, p, nil)
	}
	theirs, err := src.Partition(ctx, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: id.Partition}, m.Rec.SourceTopicID, false)
	if err != nil {
		return meta.Tail{}, err
	}
	defer theirs.Close()
	return finder.Find(ctx, p, theirs)
}
