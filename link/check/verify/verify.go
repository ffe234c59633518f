// Package verify compares mirror topics with their sources while mirroring continues. It reads both logs, has link/state/compare find the differences,
// and keeps the last result of each topic.
package verify

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	atOnce     = 4    // verifications
	partsMax   = 4    // partitions of one, side by side
	remembered = 1000 // results; the oldest go
)

// Verifications runs verifications and remembers the last one of each mirror topic.
type Verifications struct {
	Broker *local.Broker
	Sign   func(text []byte) (string, error) // makes a signed report; nil: reports are not signed

	mu      sync.Mutex                      // guards what follows, and what the verifications hold
	list    map[kafka.TopicID]*Verification // by topic id
	running int
}

// Source is the present connection to the source cluster, or why there is none.
type Source func() (source.Client, error)

// Begin registers a verification of a link's mirror topic. Run then compares all that both clusters hold now. An error says why
// it cannot begin now.
func (vs *Verifications) Begin(img *meta.Image, link *meta.Link, m stored.Mirror) (*Verification, error) {
	v := &Verification{
		Link: link.Name, LinkID: link.ID, Cluster: img.Cluster.ID, SourceCluster: link.RemoteClusterID,
		Topic: m.Topic.Name, TopicID: m.Topic.ID, SourceTopic: m.Rec.SourceTopic, SourceTopicID: m.Rec.SourceTopicID,
		Started: vs.Broker.Now(), Partitions: make([]Part, m.Topic.Partitions),
	}
	if target := stored.TargetOf(img, link.ID); target != nil && ComparesKafkas(img, m.Rec) {
		v.StandbyCluster = target.RemoteClusterID
	}
	for p := range v.Partitions {
		v.Partitions[p] = newPart(int32(p))
	}
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if now := vs.list[v.TopicID]; now != nil && now.Finished.IsZero() {
		return nil, fmt.Errorf("Mirror topic '%s' has been in verification since %s. Wait until it is complete.", v.Topic,
			now.Started.UTC().Format(time.RFC3339))
	}
	if vs.running >= atOnce {
		return nil, fmt.Errorf("%d mirror topics are being verified now, which is the maximum. Try again when one is complete.",
			vs.running)
	}
	if vs.list == nil {
		vs.list = map[kafka.TopicID]*Verification{}
	}
	if len(vs.list) >= remembered {
		vs.forgetOldest()
	}
	vs.list[v.TopicID] = v
	vs.running++
	return v, nil
}

func (vs *Verifications) forgetOldest() {
	var oldest *Verification
	for _, v := range vs.list {
		if !v.Finished.IsZero() && (oldest == nil || v.Finished.Before(oldest.Finished)) {
			oldest = v
		}
	}
	if oldest != nil {
		delete(vs.list, oldest.TopicID)
	}
}

// Last is the topic's last verification, as it is now.
func (vs *Verifications) Last(topic kafka.TopicID) (v Verification, is bool) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if last := vs.list[topic]; last != nil {
		return last.snapshot(), true
	}
	return v, false
}

// Run compares all partitions of a mirror topic, a few side by side.
func (vs *Verifications) Run(ctx context.Context, v *Verification, leader *Leader) {
	work, inner := errgroup.WithContext(ctx)
	work.SetLimit(partsMax)
	for p := range v.Partitions {
		work.Go(func() error {
			show := func(part Part) {
				vs.mu.Lock()
				defer vs.mu.Unlock()
				v.Partitions[p] = part
			}
			if err := leader.compare(inner, kafka.PartitionID{Topic: v.TopicID, Partition: int32(p)}, show); err != nil {
				failed := newPart(int32(p))
				failed.Error = err.Error()
				show(failed)
			}
			return nil
		})
	}
	_ = work.Wait() // no partition's failure ends the others
	vs.mu.Lock()
	defer vs.mu.Unlock()
	v.Verdict, v.Finished = worst(v.Partitions), vs.Broker.Now()
	vs.running--
	if vs.Sign == nil {
		return
	}
	text, err := json.Marshal(v)
	if err == nil {
		v.Signed, err = vs.Sign(text)
	}
	if err != nil {
		vs.Broker.Logger.Error("a verification could not be signed", "link", v.Link, "topic", v.Topic, "error", err)
	}
}
