package back

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// planGroups reads the groups of some returning topics on both Kafkas.
func (r *Runner) planGroups(ctx context.Context, topics []string) (none wayback.Groups, _ error) {
	img := r.broker.Metadata.Image() // first, or a position that the move has just replaced would look like the group's own
	target, err := r.target(img)
	if err != nil {
		return none, err
	}
	origin, err := r.leader.Connect(logins.Login{}) // the link's own user can read all topics of the move
	if err != nil {
		return none, err
	}
	f := wayback.GroupFacts{Returning: topics, Pushes: map[string]*meta.Push{}}
	all := slices.Clone(topics)
	for _, m := range stored.Mirrors(img, r.id) {
		all = append(all, m.Topic.Name)
		f.Pushes[m.Topic.Name] = img.Pushes[meta.PushID(stored.TargetOf(img, r.id).ID, m.Topic.ID)]
	}
	if f.OnTarget, err = carry.ReadPositions(ctx, target, all, func(string) bool { return true }); err != nil {
		return none, fmt.Errorf("read the groups of the target: %w", err)
	}
	groups := groupsOf(f.OnTarget, topics)
	isReader := func(group string) bool { _, is := slices.BinarySearch(groups, group); return is }
	for topic, positions := range f.OnTarget {
		f.OnTarget[topic] = slices.DeleteFunc(positions, func(p offsetplan.GroupPosition) bool { return !isReader(p.Group) })
	}
	sync := r.links.Settings().Offsets
	f.Unsynced = slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return sync.Wanted() && sync.Filters.Match(group) })
	if f.OnSource, err = carry.ReadPositions(ctx, origin, all, isReader); err != nil {
		return none, fmt.Errorf("read the groups of the source: %w", err)
	}
	if f.RunOnTarget, err = running(ctx, target, groups); err != nil {
		return none, err
	}
	f.RunOnSource, err = running(ctx, origin, groups)
	return wayback.PlanGroups(f), err
}

func (w work) groupsOfWave(ctx context.Context, wave []wayback.Topic) (wayback.Groups, error) {
	var names []string
	for _, t := range wave {
		names = append(names, t.Name)
	}
	return w.planGroups(ctx, names)
}

// membersMax is above Kafka's default session timeout of 45 s. A group that has members for longer is meant to stay.
const membersMax = time.Minute

// awaitsMembers holds back a quiet wave while members keep offsets from returning. Kafka Streams does not leave its group when it stops, so it
// has members until their sessions end. Without its offsets, it would process its input twice. The target stays open meanwhile.
func (w work) awaitsMembers(ctx context.Context, wave []wayback.Topic) (bool, error) {
	groups, err := w.groupsOfWave(ctx, wave)
	if err != nil {
		return false, err
	}
	running := byWave(w.all)
	maps.DeleteFunc(w.quietSince, func(id kafka.TopicID, _ time.Time) bool { return running[id] == nil })
	id := wave[0].Wave
	if w.quietSince[id].IsZero() {
		w.quietSince[id] = w.broker.Now()
	}
	held := groups.HeldByMembers()
	if held == "" || w.broker.Now().Sub(w.quietSince[id]) >= membersMax {
		return false, nil
	}
	for _, t := range wave {
		w.met[t.Name] = mirror.Problem{Code: string(mirror.ConsumerGroupInUse),
			Text: "these offsets can return only when their groups have no members: " + held + ". After a minute, the failback goes on without them"}
	}
	return true, nil
}

// groupsOf lists the groups with a position on some topics, sorted.
func groupsOf(positions map[string][]offsetplan.GroupPosition, topics []string) []string {
	groups := map[string]bool{}
	for _, topic := range topics {
		for _, p := range positions[topic] {
			groups[p.Group] = true
		}
	}
	return slices.Sorted(maps.Keys(groups))
}

// running returns those of some groups that have members.
func running(ctx context.Context, cluster source.Target, groups []string) ([]string, error) {
	found, err := push.MembersOf(ctx, cluster, groups)
	return slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return !found[group].Active }), err
}

// commit gives the source the positions on the topics that have not moved.
func (w work) commit(ctx context.Context, login logins.Login, groups wayback.Groups) error {
	cluster, err := w.leader.Connect(login)
	if err != nil {
		return err
	}
	unanswered := cluster.Unanswered()
	defer func() {
		if cluster.Unanswered() != unanswered { // that commit must arrive before its group starts
			backoff.Sleep(ctx, carry.CommitQuiet)
		}
	}()
	ids := map[string]kafka.TopicID{}
	for _, m := range stored.Mirrors(w.img, w.id) {
		ids[m.Topic.Name] = m.Rec.SourceTopicID
	}
	for group, commits := range groups.Commits() {
		if err := leaders.Change(ctx, w.broker, func() error { return cluster.Commit(ctx, group, commits, ids) }); err != nil {
			return fmt.Errorf("commit the offsets of group '%s' on the source: %w", group, err)
		}
	}
	for topic, positions := range groups.Carried {
		if err := w.setShares(ctx, cluster, topic, ids[topic], positions); err != nil {
			return fmt.Errorf("set the share groups of topic '%s' on the source: %w", topic, err)
		}
	}
	return nil
}

func (w work) setShares(ctx context.Context, cluster source.Target, topic string, id kafka.TopicID, positions []offsetplan.GroupPosition) error {
	byGroup := map[string][]offsetplan.Share{}
	for _, p := range positions {
		if p.Share {
			tp := kafka.TopicPartition{Topic: topic, Partition: p.Partition}
			byGroup[p.Group] = append(byGroup[p.Group], offsetplan.Share{TopicPartition: tp, Snapshot: p.State})
		}
	}
	if len(byGroup) == 0 {
		return nil
	}
	support, err := cluster.GroupSupport(ctx)
	if err != nil || !support.Shares { // then the group cannot run there either
		return err
	}
	for group, shares := range byGroup {
		err := leaders.Change(ctx, w.broker, func() error {
			_, err := cluster.SetShares(ctx, group, id, shares, support.Exact)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
