package link

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Replay repairs the records of some topics, or lists them. Any broker can run it.
func (ls *Links) Replay(ctx context.Context, cmd replay.Command) ([]replay.Outcome, error) {
	img := ls.env.Metadata.Image()
	if cmd.Link != "" {
		if _, _, err := ls.named(cmd.Link); err != nil {
			return nil, err
		}
	}
	if img.Restore.Unconfirmed() && !cmd.ValidateOnly { // the backup does not know what was replayed after it
		return nil, failure.OfRequest("Nothing is replayed: %s.", meta.RestoreWaits)
	}
	outcomes, err := ls.replayer.Run(ctx, cmd, func(link *meta.Link) error {
		return cmp.Or(ls.checkCredentials(link, cmd.Configs), ls.refuseOverruled(ctx, link))
	})
	switch {
	case errors.As(err, new(replay.Refusal)):
		return nil, failure.OfRequest("%v", err)
	case err != nil:
		return nil, failure.Refused(err)
	}
	return outcomes, nil
}

// Repair gives the live side of a link what it lacks, or plans that. The broker that coordinates the link runs it.
func (ls *Links) Repair(ctx context.Context, name string, cmd replay.Repair) (replay.Repaired, error) {
	done, err := ls.repair(ctx, name, cmd)
	if errors.Is(err, replay.ErrReversed) {
		return ls.repair(ctx, name, cmd)
	}
	return done, err
}

func (ls *Links) repair(ctx context.Context, name string, cmd replay.Repair) (replay.Repaired, error) {
	ls.awaitHeldBack(ctx, name)
	_, rec, err := ls.named(name)
	if err != nil {
		return replay.Repaired{}, err
	}
	if ls.env.Metadata.Image().Restore.Unconfirmed() && !cmd.ValidateOnly {
		return replay.Repaired{}, failure.OfRequest("Nothing is repaired: %s.", meta.RestoreWaits)
	}
	if err := ls.checkCredentials(rec, cmd.Configs); err != nil {
		return replay.Repaired{}, err
	}
	if err := ls.refuseOverruled(ctx, rec); err != nil {
		return replay.Repaired{}, err
	}
	done, err := ls.replayer.Repair(ctx, rec, cmd)
	switch now := ls.env.Metadata.Image().Links[rec.ID]; {
	case errors.Is(err, replay.ErrReversed), cmd.ValidateOnly && (now == nil || stored.IsReplaced(now)):
		return replay.Repaired{}, replay.ErrReversed
	case errors.As(err, new(replay.Refusal)):
		return done, failure.OfRequest("%v", err)
	case err != nil:
		return done, failure.Refused(err)
	}
	if r := ls.runner(rec.ID); r != nil && !cmd.ValidateOnly {
		r.tasks.Poke()
		if done.Commits > 0 { // the status must not advise this repair again
			r.checker.Check(ctx)
		}
		if stored.IsPair(rec) && !done.More {
			ls.awaitRestored(ctx, rec.ID)
		}
	}
	return done, nil
}

// heldBackMax limits the wait of awaitHeldBack. After that, the repair says which topics are not mirrored yet.
const heldBackMax = 30 * time.Second

// The owner often chooses right after a repair, while the old Kafka of a pair becomes the standby. awaitHeldBack waits until the new link has the
// held-back records, and mirrors their topics.
func (ls *Links) awaitHeldBack(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, heldBackMax)
	defer cancel()
	for {
		img := ls.env.Metadata.Image()
		if !reversal.MovesHeldBack(img, img.LinkByName(name)) || !backoff.Sleep(ctx, 100*time.Millisecond) {
			return
		}
	}
}

// restoredMax limits the wait of awaitRestored. The repair has succeeded either way.
const restoredMax = 10 * time.Second

// awaitRestored waits until the deleted topics that a repair has created again are mirrored. Until then, the plan of a switch would offer to bring
// them back from their quarantine topics, and to set the repaired ones aside.
func (ls *Links) awaitRestored(ctx context.Context, link kafka.TopicID) {
	ctx, cancel := context.WithTimeout(ctx, restoredMax)
	defer cancel()
	isAwaited := func(a stored.Aside) bool { return a.Whole != nil && len(a.Awaited) > 0 }
	for slices.ContainsFunc(stored.SetAside(ls.env.Metadata.Image(), link), isAwaited) {
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return
		}
	}
}

// refuseOverruled keeps a hawser that was replaced, or has missed a switch, from writing to the Kafka that it takes for live (rule B6).
func (ls *Links) refuseOverruled(ctx context.Context, link *meta.Link) error {
	if target := stored.TargetOf(ls.env.Metadata.Image(), link.ID); target != nil && link.Pair != nil {
		if r := ls.runner(target.ID); r != nil {
			_ = r.pushes.LookInTime(ctx) // it stores what it finds
		}
	}
	if now := ls.env.Metadata.Image().Links[link.ID]; stored.PairEnd(now) != "" && !now.Pair.Released {
		return failure.OfRequest("Nothing is repaired. %s", stored.PairEnd(now))
	}
	return nil
}

// Replayed counts the records that this broker has replayed since its start.
func (ls *Links) Replayed() int64 { return ls.replayer.Replayed() }

var errLinkStarts = errors.New("the link is starting. Try again")

func (ls *Links) replaySource(link kafka.TopicID) (source.Client, error) {
	r := ls.runner(link)
	if r == nil {
		return nil, errLinkStarts
	}
	if problem, is := r.remote.Blocked(); is {
		return nil, errors.New("the source cannot be read: " + problem.Text)
	}
	return r.remote.KnownSource()
}

func (ls *Links) replayTarget(link kafka.TopicID, credentials map[string]string) (replay.Partitions, error) {
	rec := ls.env.Metadata.Image().Links[link]
	if rec == nil {
		return nil, errLinkStarts
	}
	if err := ls.checkCredentials(rec, credentials); err != nil {
		return nil, err
	}
	if len(credentials) == 0 {
		credentials = settings.Admin(rec)
	}
	return ls.connectAs(link, credentials)
}

func (ls *Links) connectAs(link kafka.TopicID, credentials map[string]string) (source.Target, error) {
	r := ls.runner(link)
	if r == nil {
		return nil, errLinkStarts
	}
	return r.targets.Connect(logins.Login{Configs: credentials})
}

func (ls *Links) footprintOf(link kafka.TopicID) (*fence.Keeper, error) {
	r := ls.runner(link)
	if r == nil {
		return nil, errLinkStarts
	}
	return r.pushes.Footprint(), nil
}

func (ls *Links) principalOf(ctx context.Context, link kafka.TopicID, credentials map[string]string) string {
	r := ls.runner(link)
	if r == nil {
		return ""
	}
	return r.pushes.Principal(ctx, credentials)
}

func (ls *Links) mirrorAgain(ctx context.Context, name string, was *meta.Mirror) {
	if r := ls.runner(was.Link); r != nil {
		guardedLink{r}.MirrorAgain(ctx, name, was)
	}
}
