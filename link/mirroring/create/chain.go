package create

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// chainMax limits the time to ask one cluster where a topic comes from, including its requests to further clusters.
const chainMax = 8 * time.Second

// sourceOf returns the link and the source topic of a mirror topic, or nil for a regular or stopping topic. A topic in a failback counts as
// a mirror topic already. Otherwise, two topics could fail back to each other.
func sourceOf(img *meta.Image, topic string) (*meta.Link, string) {
	rec := img.Mirrors[img.TopicIDs[topic]]
	if rec == nil || img.Topics[rec.Topic] == nil || img.Topics[rec.Topic].Name != topic {
		return nil, ""
	}
	if state := stored.NewMirror(rec, nil).State; !state.Live() && !stored.Running(img.FailbackOf(rec.Topic)) || state == mirror.Stopping {
		return nil, ""
	}
	return img.Links[rec.Link], rec.SourceTopic
}

// Remotes returns the connection of a link, or nil if the link does not run.
type Remotes func(link kafka.TopicID) *connection.Cluster

// AnswerChain tells another cluster where a topic comes from. It asks the next cluster, which asks its next.
func AnswerChain(ctx context.Context, img *meta.Image, q *protocol.Request, remoteOf Remotes) ([]byte, error) {
	m, err := protocol.DecodeChainRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	if len(q.Topics) != 1 {
		return nil, kafka.Errorf(kafka.InvalidRequest, "%s names one topic.", protocol.Chain.Name())
	}
	answer := protocol.ChainAnswer{Hops: []protocol.Hop{{Cluster: img.Cluster.ID, Topic: q.Topics[0]}}}
	link, source := sourceOf(img, q.Topics[0])
	if link == nil {
		return answer.Encode(), nil
	}
	next := chainOf(ctx, remoteOf(link.ID), link, source, m.Depth-1)
	answer.Hops, answer.Open = append(answer.Hops, next.Hops...), next.Open
	return answer.Encode(), nil
}

// chainOf asks the source of a link where its topic is mirrored from. The chain ends at a source that cannot answer this.
func chainOf(ctx context.Context, remote *connection.Cluster, link *meta.Link, topic string, depth int16) protocol.ChainAnswer {
	end := protocol.ChainAnswer{Hops: []protocol.Hop{{Cluster: link.RemoteClusterID, Topic: topic}}}
	if depth < 0 {
		end.Open = fmt.Sprintf("it is longer than %d clusters", protocol.ChainMax)
		return end
	}
	if remote == nil {
		end.Open = fmt.Sprintf("cluster link '%s' is not running", link.Name)
		return end
	}
	ctx, cancel := context.WithTimeout(ctx, chainMax)
	defer cancel()
	body, err := remote.Call(ctx, protocol.Ask{Key: protocol.Chain, Topics: []string{topic}, Body: protocol.ChainRequest{Depth: depth}.Encode()})
	if err == nil {
		var told protocol.ChainAnswer
		if told, err = protocol.DecodeChainAnswer(body); err == nil && len(told.Hops) > 0 {
			return told
		}
	}
	if err != nil && errcode.AnswerOf(err) != errcode.NotHawser { // an Apache Kafka mirrors nothing by itself
		end.Open = fmt.Sprintf("cluster %s does not say where its topic '%s' comes from: %v", link.RemoteClusterID, topic, err)
	}
	return end
}

// RefuseLoop refuses a mirror topic whose source topic is itself a copy of it, over any number of clusters (rule T6). No producer could write to
// such a topic anywhere. configs are the source topic's. They name at least its direct source.
func (c *Mirrors) RefuseLoop(ctx context.Context, name, source string, configs map[string]string) error {
	img := c.Broker.Metadata.Image()
	own, link := img.Cluster.ID, img.Links[c.ID]
	if link == nil {
		return failure.NoLink(c.Name)
	}
	if topicplan.IsMirror(configs) && configs[topicplan.ConfigMirrorSourceCluster] == own && configs[topicplan.ConfigMirrorSourceTopic] == name {
		return loop([]protocol.Hop{{Cluster: link.RemoteClusterID, Topic: source}, {Cluster: own, Topic: name}}, own, name)
	}
	if c.Remote.IsForeign() { // an Apache Kafka mirrors nothing by itself
		return nil
	}
	chain := chainOf(ctx, c.Remote, link, source, protocol.ChainMax)
	if slices.Contains(chain.Hops, protocol.Hop{Cluster: own, Topic: name}) {
		return loop(chain.Hops, own, name)
	}
	if chain.Open != "" {
		c.Broker.Logger.Warn("cannot check all clusters that the source topic was mirrored through", "link", c.Name, "topic", name,
			"why", chain.Open)
	}
	return nil
}

func loop(hops []protocol.Hop, own, name string) error {
	way := []string{fmt.Sprintf("'%s' of this cluster", name)}
	for _, hop := range hops {
		if hop.Cluster == own && hop.Topic == name {
			way = append(way, "'"+name+"' of this cluster again")
			break
		}
		way = append(way, fmt.Sprintf("'%s' of cluster %s", hop.Topic, hop.Cluster))
	}
	return &failure.Error{
		Kind: failure.BadRequest, Code: string(mirror.InvalidRequest),
		Text: "A topic cannot be a mirror of itself: " + strings.Join(way, " would come from ") + ".",
		Hint: "Promote or fail over one of these mirror topics first.",
	}
}
