package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/plan"
)

// groupsAsked is the maximum number of groups in one offset request.
const groupsAsked = 500

// coordinatorWait is how long a request is retried for an unavailable coordinator, while the results of the others
// wait.
const coordinatorWait = 3 * time.Second

// offsetKinds are the protocol types of groups that commit offsets. A group without members has the type "".
var offsetKinds = []string{"", "consumer", "streams"}

// GroupOffsets has the committed offsets of a group.
type GroupOffsets struct {
	Err  error // of the group or of some partitions; List has the others
	List []plan.Commit
}

func (c *Cluster) admin() (*kadm.Client, error) {
	client, err := c.routed()
	if err != nil {
		return nil, err
	}
	return kadm.NewClient(client), nil
}

// routed returns the client that finds coordinators and the controller.
func (c *Cluster) routed() (*kgo.Client, error) {
	if err := c.gate(); err != nil {
		return nil, err
	}
	seeds := c.candidates()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, errClosed
	}
	if c.groups == nil {
		client, err := c.newClient(seeds, kgo.RetryTimeout(coordinatorWait), kgo.RequestRetries(1))
		if err != nil {
			return nil, err
		}
		c.groups = client
	}
	return c.groups, nil
}

// Groups returns the ids of all consumer groups, sorted. If some coordinators are unavailable, it returns an error and
// the groups of the others.
func (c *Cluster) Groups(ctx context.Context) ([]string, error) {
	admin, err := c.admin()
	if err != nil {
		return nil, err
	}
	asked, cancel := context.WithTimeout(ctx, c.groupsTime())
	defer cancel()
	listed, err := admin.ListGroups(asked)
	c.dropGroups(asked, ctx)
	var shards *kadm.ShardErrors
	if err != nil && !errors.As(err, &shards) {
		return nil, c.classify(err, "")
	}
	var ids []string
	for id, group := range listed {
		if slices.Contains(offsetKinds, group.ProtocolType) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	var failures []error
	if shards != nil {
		for _, shard := range shards.Errs {
			address := fmt.Sprintf("broker %d", shard.Broker.NodeID)
			failures = append(failures, c.classify(shard.Err, address))
		}
	}
	return ids, errors.Join(failures...)
}

// groupsTime limits a request about groups, including the search for their coordinators.
func (c *Cluster) groupsTime() time.Duration { return 2*c.cfg.RequestTimeout + coordinatorWait }

// dropGroups removes the client after a timeout of the request, but not after the caller canceled it. See drop.
func (c *Cluster) dropGroups(asked, caller context.Context) {
	if asked.Err() == nil || caller.Err() != nil {
		return
	}
	c.mu.Lock()
	client := c.groups
	c.groups = nil
	c.mu.Unlock()
	if client != nil {
		client.Close()
	}
}

// GroupOffsets returns the committed offsets of groups, for these topics or for all with nil. An unavailable
// coordinator causes errors only for its own groups.
func (c *Cluster) GroupOffsets(ctx context.Context, groups []string, topics []string) (map[string]GroupOffsets, error) {
	admin, err := c.admin()
	if err != nil {
		return nil, err
	}
	wanted := make(map[string]bool, len(topics))
	for _, topic := range topics {
		wanted[topic] = true
	}
	all := make(map[string]GroupOffsets, len(groups))
	for some := range slices.Chunk(groups, groupsAsked) {
		asked, cancel := context.WithTimeout(ctx, c.groupsTime())
		offsets := admin.FetchManyOffsets(asked, some...)
		c.dropGroups(asked, ctx)
		cancel()
		for id, fetched := range offsets {
			var g GroupOffsets
			g.Err = c.classify(fetched.Err, "coordinator of "+id)
			for topic, partitions := range fetched.Fetched {
				// A topic has no name if the library could not find it by its id. It may be a wanted one, so its errors count.
				if topics != nil && topic != "" && !wanted[topic] {
					continue
				}
				for partition, commit := range partitions {
					if commit.Err != nil {
						name := cmp.Or(topic, kafka.TopicID(commit.TopicID).String())
						g.Err = errors.Join(g.Err, answered(int16(codeOf(commit.Err)), "offset of group %s for %s-%d", id, name, partition))
					} else if commit.At >= 0 {
						g.List = append(g.List, plan.Commit{
							TopicPartition: kafka.TopicPartition{Topic: topic, Partition: partition},
							Offset:         kafka.Offset(commit.At),
							Metadata:       commit.Metadata,
						})
					}
				}
			}
			all[id] = g
		}
		if err := ctx.Err(); err != nil {
			return all, err
		}
	}
	return all, nil
}
