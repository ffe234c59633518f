package source

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/protocol"
)

// Copies implements Target.
func (c *Cluster) Copies(ctx context.Context, topic string) ([]fetcher.Leaders, error) {
	answer, err := c.metadata(ctx, []string{topic})
	if err != nil {
		return nil, err
	}
	if len(answer.Topics) != 1 || kafka.OrEmpty(answer.Topics[0].Topic) != topic {
		return nil, kafka.UnknownTopicError(topic)
	}
	found := readLeaders(&answer.Topics[0], time.Now())
	if found.err != nil {
		return nil, found.err
	}
	copies := []fetcher.Leaders{found.leaders}
	if shared, err := c.sharesLogs(ctx, found.leaders); shared || err != nil {
		return copies, err
	}
	for _, p := range answer.Topics[0].Partitions {
		followers := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == p.Leader })
		for n, id := range followers[:min(len(followers), copiesMax)] {
			if n+1 == len(copies) { // a partition with fewer replicas names its leader again
				copies = append(copies, fetcher.Leaders{TopicID: found.leaders.TopicID, List: slices.Clone(found.leaders.List)})
			}
			copies[n+1].List[p.Partition].Broker = id
		}
	}
	return copies, nil
}

// copiesMax limits the memory that a response can make Copies use.
const copiesMax = 64

// sharesLogs reports whether the other cluster is a hawser. Its replicas read the log of the leader, and have none of their own.
func (c *Cluster) sharesLogs(ctx context.Context, leaders fetcher.Leaders) (bool, error) {
	if len(leaders.List) == 0 || leaders.List[0].Broker < 0 {
		return false, kafka.Errorf(kafka.LeaderNotAvailable, "A partition has no leader on the other cluster.")
	}
	p, err := c.pipe(ctx, leaders.List[0].Broker)
	if err != nil {
		return false, err
	}
	defer p.release()
	for _, offered := range p.offered {
		if offered.ApiKey == int16(protocol.Rows()[0].Key) {
			return true, nil
		}
	}
	return false, nil
}
