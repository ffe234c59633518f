package push

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// blindReaders says, by topic, which failbacks would make a consumer of this cluster skip records without an error (rule F21).
func (r *tracker) blindReaders(ctx context.Context, jobs []*job) (map[kafka.TopicID]string, error) {
	var topics []kafka.TopicID
	for _, j := range jobs {
		if j.Failback && (j.method() == pushplan.DiscardWrites || j.method() == pushplan.TranslateOffsets) {
			topics = append(topics, j.Topic)
		}
	}
	if r.Blind == nil || len(topics) == 0 {
		return nil, nil
	}
	found, err := r.Blind(ctx, topics)
	if err != nil {
		return nil, errcode.Local(fmt.Errorf("ask all brokers for their consumers: %w", err))
	}
	for _, j := range where(jobs, func(j *job) bool { return found[j.Topic] != "" }) {
		found[j.Topic] = fmt.Sprintf("Consumer %s reads topic '%s' on this cluster without leader epochs. The failback gives its offsets to other records, which "+
			"it would skip without an error. Stop the consumers of the topic, and start them again afterwards.", found[j.Topic], j.topic.Name)
	}
	return found, nil
}

// refuseBlind refuses the failbacks that would truncate written records under such a consumer at once.
func (e *execution) refuseBlind(ctx context.Context, list []candidate) error {
	var jobs []*job
	for _, c := range list {
		if slices.ContainsFunc(c.facts.Parts, func(s pushplan.Survey) bool { return s.Written }) {
			jobs = append(jobs, c.planned())
		}
	}
	found, err := e.blindReaders(ctx, jobs)
	for _, c := range list {
		if why, hidden := found[c.topic.ID]; why != "" && !e.cmd.Prepare {
			c.out.refuse(obstacle.New(obstacle.GroupsInUse, "%s", why))
		} else if hidden {
			c.out.warn("Hawser cannot see a consumer without a group that is disconnected now. If one has read the topic on this cluster, reset its position " +
				"afterwards, or it skips records without an error.")
		}
	}
	return err
}

// withoutBlind returns the jobs that no such consumer keeps waiting. One that discards has a quarantine topic once it has found records.
func (r *tracker) withoutBlind(ctx context.Context, jobs []*job) []*job {
	moving := where(jobs, func(j *job) bool {
		return j.method() == pushplan.TranslateOffsets || j.method() == pushplan.DiscardWrites && j.Quarantine != ""
	})
	found, err := r.blindReaders(ctx, moving)
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		if why := found[j.Topic]; why != "" {
			return false, errcode.New(mirror.ConsumerGroupInUse, why)
		}
		if err != nil && slices.Contains(moving, j) {
			return false, err
		}
		return true, nil
	})
}
