package rolechange

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// otherCluster sends the requests of role changes to the other cluster of a link, and limits how many are under way.
type otherCluster struct {
	link     Link
	metadata local.Metadata
	id       kafka.TopicID // the link's
	asking   chan struct{} // holds a value for each question under way
}

// ask asks the other cluster about one of its topics and reads the answer.
func ask[A any](ctx context.Context, o *otherCluster, key protocol.Key, topic string, body []byte, read func([]byte) (A, error)) (A, error) {
	var none A
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	select {
	case o.asking <- struct{}{}:
		defer func() { <-o.asking }()
	case <-ctx.Done():
		return none, ctx.Err()
	}
	raw, err := o.link.Call(ctx, protocol.Ask{Key: key, Topics: []string{topic}, Body: body})
	if err != nil {
		return none, err
	}
	answer, err := read(raw)
	if err != nil {
		return none, fmt.Errorf("read %s: %w", key.Name(), errcode.Malformed(err))
	}
	return answer, nil
}

// nothing decodes a response without a body.
func nothing([]byte) (struct{}, error) { return struct{}{}, nil }

// isFinal reports whether the other cluster said no and will not say anything else when it is asked again.
func isFinal(err error) bool {
	switch errcode.AnswerOf(err) {
	case errcode.NotHawser:
		return true
	case errcode.Refused:
		return roleplan.Final(kafka.CodeOf(err))
	}
	return false
}

// clusters are the ids of this cluster and of the other one.
func (o *otherCluster) clusters() (own, remote string) {
	img := o.metadata.Image()
	if link := img.Links[o.id]; link != nil {
		remote = link.RemoteClusterID
	}
	return img.Cluster.ID, remote
}

// logs asks for the histories of the other topic's first n partitions, in as many questions as it takes. below limits the batches
// that are described.
func (o *otherCluster) logs(ctx context.Context, m stored.Mirror, n int, below []kafka.Offset) ([]fetchplan.LogFacts, error) {
	var list []fetchplan.LogFacts
	for len(list) < n {
		rq := protocol.LineageRequest{First: int32(len(list))}
		if below != nil {
			rq.Below = below[len(list):]
		}
		answer, err := ask(ctx, o, protocol.Lineage, m.Rec.SourceTopic, rq.Encode(), protocol.DecodeLineageAnswer)
		if err != nil {
			return nil, err
		}
		if len(answer.Logs) == 0 {
			return nil, kafka.Errorf(kafka.InvalidRequest, "The other cluster shows %d partitions of %d.", len(list), n)
		}
		own, remote := o.clusters()
		for _, l := range answer.Logs {
			list = append(list, facts(l, remote, own))
		}
	}
	return list[:n], nil
}

// askReversal asks the mirror's cluster about the reversal of a topic. With end it asks to end the reversal if it is not decided yet. err says
// why there is no answer.
func (o *otherCluster) askReversal(ctx context.Context, m stored.Mirror, end bool) (roleplan.Word, protocol.ReverseAnswer, error) {
	rq := protocol.ReverseRequest{RoleChange: m.Rec.RoleChange.ID, Topic: m.Rec.SourceTopicID, End: end}
	answer, err := ask(ctx, o, protocol.DescribeReverse, m.Rec.SourceTopic, rq.Encode(), protocol.DecodeReverseAnswer)
	if err != nil {
		return roleplan.Silent, protocol.ReverseAnswer{}, err
	}
	return roleplan.ParseWord(answer.Word), answer, nil
}

// askHold asks the other cluster to hold its topic for this restore. The answer for another topic does not count: if the topic was deleted
// and created again since the command, its log is not the one that was compared (rule T10).
func (o *otherCluster) askHold(ctx context.Context, m stored.Mirror) (protocol.HoldAnswer, error) {
	rq := protocol.HoldRequest{RoleChange: m.Rec.RoleChange.ID, Topic: m.Topic.ID, Name: m.Topic.Name}
	held, err := ask(ctx, o, protocol.Hold, m.Rec.SourceTopic, rq.Encode(), protocol.DecodeHoldAnswer)
	if err == nil && held.Topic != m.Rec.SourceTopicID {
		err = kafka.Errorf(kafka.InvalidRequest, "Topic '%s' of the other cluster was deleted and created again after this restore was started. "+
			"Fail over this topic, then start the restore again.", m.Rec.SourceTopic)
	}
	return held, err
}
