package replay

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/meta"
)

// A group can read the rest of a topic on the source after the topic has moved. The repair gives the target those commits (rule G10).

// LateCommits has the commits of one group that the target of a move lacks on one topic.
type LateCommits struct {
	Group   string
	Push    *meta.Push
	Offsets []offsetplan.Commit
}

func (c LateCommits) equals(other LateCommits) bool {
	return c.Group == other.Group && slices.Equal(c.Offsets, other.Offsets)
}

// planLateCommits adds them to the plan, before anything is written. Groups that cannot be read do not keep records from being repaired.
func (r *repairRun) planLateCommits(ctx context.Context) ([]LateCommits, error) {
	if r.Late == nil {
		return nil, nil
	}
	list, err := r.Late(ctx, r.link, r.namedTopics())
	if err != nil {
		r.warn("Commits that groups have left on the source wait for a later repair: %s", advised(err))
		return nil, nil
	}
	for _, c := range list {
		if err := r.cover(c.Group, c.Offsets); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// copyLateCommits looks at both clusters again, because a group may have read on while the records were written. Kafka itself refuses a commit for
// a group that has got members since.
func (r *repairRun) copyLateCommits(ctx context.Context, planned []LateCommits) error {
	if len(planned) > 0 && !r.ValidateOnly {
		now, err := r.Late(ctx, r.link, r.namedTopics())
		if err != nil {
			return fmt.Errorf("compare the groups of both clusters: %w", err)
		}
		planned = slices.DeleteFunc(planned, func(c LateCommits) bool { return !slices.ContainsFunc(now, c.equals) })
	}
	for _, c := range planned {
		topic := c.Push.Target.Name
		if err := r.commitLate(ctx, c); err != nil {
			r.out.Errors = append(r.out.Errors, fmt.Sprintf("%s: %v. The group must have no members on the target, and hawser's user needs READ on it.", topic, err))
			continue
		}
		r.line("Commit", "the source's offsets of group %s for %s of %s on the target", c.Group, explain.Count(len(c.Offsets), "partition"), topic)
		r.out.Topics = append(r.out.Topics, topic)
		r.out.Commits += len(c.Offsets)
	}
	return nil
}

func (r *repairRun) commitLate(ctx context.Context, c LateCommits) error {
	if r.ValidateOnly {
		return nil
	}
	target, err := r.Admin(c.Push.Link, nil)
	if err != nil {
		return err
	}
	topic := c.Push.Target
	err = leaders.Change(ctx, r.Broker, func() error {
		return target.Commit(ctx, c.Group, c.Offsets, map[string]kafka.TopicID{topic.Name: topic.ID})
	})
	if err == nil && r.Broker.Audit != nil {
		r.Broker.Audit(event.AuditEntry{Verb: "repair-commit-offsets", Link: r.link.Name, Topics: []string{topic.Name}, Groups: []string{c.Group}})
	}
	return err
}
