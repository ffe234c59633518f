// Package create makes new links and mirror topics: it checks them against the other cluster, stores the topics, and finishes a creation that
// was interrupted.
package create

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

const (
	// CommandMax limits the time for creating one mirror topic while a user waits. AutoMax applies otherwise. A creation asks the source a
	// dozen times in a row, and begins anew after a failure. So a slow source would never get a mirror topic within the shorter time.
	CommandMax = 15 * time.Second
	AutoMax    = time.Minute
	// startTries and startPause give the leaders of a new source topic time to learn about it.
	startTries = 50
	startPause = 100 * time.Millisecond
	// topicTries does the same for the broker that is asked for the topic. Another one may have created it.
	topicTries = 10
)

// Link is what the creation of mirror topics needs of the other parts of its link.
type Link interface {
	// Wake makes the link fetch the partitions that have opened.
	Wake()
	Limits() fetchplan.Limits
	// FetchAncestors asks a source that is a hawser from which topics one of its topics was copied.
	FetchAncestors(ctx context.Context, topic string, id kafka.TopicID) []meta.Ancestor
}

// Mirrors creates the mirror topics of one link, and adds partitions to them.
type Mirrors struct {
	Broker *local.Broker
	Remote *connection.Cluster
	Link   Link
	ID     kafka.TopicID
	Name   string
	// ReplicationFactor is that of a topic whose command names none.
	ReplicationFactor int16
	// ServesReturns says that the link is hidden, and only serves the failbacks of a move.
	ServesReturns bool

	mu       sync.Mutex
	creating map[kafka.TopicID]bool // guarded by mu: topics that a call is working on

	missing map[kafka.TopicID]time.Time // used by Finish alone: since when the source topics of unfinished mirror topics are missing
}

// MirrorSpec describes a new mirror topic.
type MirrorSpec struct {
	SourceTopic       string            // empty: the mirror's name without the link's prefix
	MirrorTopic       string            // empty: the source's name, or with the link's prefix an error that states the expected one
	ReplicationFactor int16             // 0: the default
	Configs           map[string]string // overrides
	Auto              bool              // asked for by the auto-create task
	AppearedMs        int64             // as in meta.Mirror
	HasAppeared       bool              // the link has listed the source's topics without this one
	Succeeds          kafka.TopicID     // the source topic that had the name before, if that was mirrored
	ValidateOnly      bool              // ask the source and check everything, make nothing
}

// Create creates a mirror topic. It reads the source topic, and stores topic, partitions and mirror in one transaction, with the source's
// configs. Then the partitions open as mirrors, and fetching starts. With ValidateOnly, it only returns what it would store.
func (c *Mirrors) Create(ctx context.Context, spec MirrorSpec) (*Draft, error) {
	patience := CommandMax
	if spec.Auto {
		patience = AutoMax
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	made, err := c.plan(ctx, spec)
	if err != nil || spec.ValidateOnly {
		return made, err
	}
	name := made.Topic.Name
	if spec.Auto && stored.WasPaused(c.Broker.Metadata.Image(), c.ID, name) {
		made.Mirror.State = mirror.Paused.String()
	}
	// Only offset sync needs this field, and a new topic must not wait for the end of a rolling upgrade.
	wantsFirstEpoch := made.Mirror.SawFirstEpoch && c.Remote.Settings().Offsets.Wanted()
	made.Mirror.SawFirstEpoch = wantsFirstEpoch && c.Broker.Metadata.RequireUpgraded(ctx) == nil
	defer c.begin(made.Topic.ID)()
	if err := c.Store(ctx, made); err != nil {
		return nil, err
	}
	if err := leaders.Begin(ctx, c.Broker, made.Topic.ID, made.Starts); err != nil {
		// The link finishes in the background what is stored, also after a restart.
		c.Broker.Logger.Warn("new mirror topic is not open yet", "link", c.Name, "topic", name, "error", err)
	}
	c.Link.Wake()
	c.Broker.Events.Emit(event.MirrorCreated{Link: c.Name, Topic: name, SourceTopic: made.Mirror.SourceTopic,
		Partitions: made.Topic.Partitions, Auto: spec.Auto})
	return made, nil
}

// Open stores a mirror topic that a link needs for its own work, and opens its partitions. If only the second step fails, Finish repeats it.
func (c *Mirrors) Open(ctx context.Context, made *Draft) error {
	defer c.begin(made.Topic.ID)()
	if err := c.Store(ctx, made); err != nil {
		return err
	}
	defer c.Link.Wake()
	return leaders.Begin(ctx, c.Broker, made.Topic.ID, made.Starts)
}

// plan returns the mirror topic that would be created, or why it cannot be.
func (c *Mirrors) plan(ctx context.Context, spec MirrorSpec) (*Draft, error) {
	img, link := c.Broker.Metadata.Image(), c.Name
	rec := img.Links[c.ID]
	if rec == nil {
		return nil, failure.NoLink(link)
	}
	set := c.Remote.Settings()
	// The link may not have noticed yet that these were changed, and a wrong start cannot be corrected later.
	set.StartSpec, set.Configs.Include = settings.Value(rec.Configs, settings.KeyStartSpec), settings.SyncedConfigs(rec)
	if set.Mode == config.ModePush {
		return nil, failure.OfRequest("Cluster link '%s' has the mode PUSH, so it has no mirror topics. Use 'hawser push create'.", link)
	}
	if set.Mode == protocol.Source {
		return nil, failure.OfRequest("Cluster link '%s' has the mode SOURCE, so it has no mirror topics. Create them with the link on cluster %s.",
			link, rec.RemoteClusterID)
	}
	if spec.SourceTopic == "" {
		spec.SourceTopic = strings.TrimPrefix(spec.MirrorTopic, set.Prefix)
	}
	name, err := topicplan.MirrorName(set.Prefix, spec.SourceTopic, spec.MirrorTopic)
	if err != nil {
		return nil, failure.Refused(err)
	}
	if kafka.IsInternal(name) { // the name can be free, because the topic is created when it is first needed
		return nil, failure.OfRequest("Topic '%s' is internal and cannot be a mirror topic.", name)
	}
	if err := nameFree(img, name); err != nil {
		return nil, err
	}
	made, err := c.ReadSource(ctx, set, spec, name)
	if err != nil {
		return nil, err
	}
	if settings.ClientsOf(rec.Configs).SourceIDs() == config.SourceIDsNone {
		made.Topic.ShownID = kafka.TopicID{}
	}
	return made, nil
}

func nameFree(img *meta.Image, name string) error {
	if id, is := img.TopicIDs[name]; is {
		return taken(img, name, id)
	}
	if other := stored.Taken(img, name); other != "" {
		return &failure.Error{Kind: failure.BadRequest, Code: string(mirror.InvalidTopic),
			Text: fmt.Sprintf("Topic '%s' collides with existing topic '%s': they differ only in '.' and '_'.", name, other),
			Hint: "Use a link with a prefix, or delete the existing topic."}
	}
	return nil
}

// taken describes the topic that already has the name of a new mirror topic. It does not suggest deleting a working mirror topic.
func taken(img *meta.Image, name string, id kafka.TopicID) error {
	err := &failure.Error{Kind: failure.Exists, Code: string(mirror.TopicExists), Text: fmt.Sprintf("Topic '%s' already exists.", name),
		Hint: "A mirror topic is always a new topic. Delete the existing one, or use a link with a prefix."}
	rec := img.Mirrors[id]
	if rec == nil || img.Links[rec.Link] == nil {
		return err
	}
	link := img.Links[rec.Link].Name
	if stored.NewMirror(rec, img.Topics[id]).State.Live() {
		err.Text = fmt.Sprintf("Topic '%s' already exists. It is a mirror topic of '%s' on cluster link '%s'.", name, rec.SourceTopic, link)
		err.Hint = fmt.Sprintf("To see its state, use 'hawser mirror describe %s'. To mirror another topic with that name, use a link with a prefix.", name)
		return err
	}
	err.Text = fmt.Sprintf("Topic '%s' already exists. It was a mirror topic of cluster link '%s' and accepts writes now.", name, link)
	err.Hint = fmt.Sprintf("To mirror to it again, use 'hawser mirror failback %s'.", name)
	return err
}

// Draft is a mirror to be stored.
type Draft struct {
	Topic  *meta.Topic
	Mirror *meta.Mirror
	Starts []kafka.Offset // by partition
}

// Store stores topic, partitions and mirror at once. The partitions are frozen until each has its start offset, so nobody writes to them before.
func (c *Mirrors) Store(ctx context.Context, made *Draft) error {
	states := &meta.Partitions{Topic: made.Topic.ID, List: make([]meta.Partition, made.Topic.Partitions)}
	for p := range states.List {
		states.List[p] = meta.Partition{Role: meta.RoleFrozen}
	}
	err := c.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[c.ID] == nil {
			return nil, failure.NoLink(c.Name)
		}
		if err := nameFree(img, made.Topic.Name); err != nil {
			return nil, err
		}
		if !stored.MayShow(img, made.Topic.ShownID) {
			made.Topic.ShownID = kafka.TopicID{}
		}
		changes := []meta.Change{meta.PutTopic(made.Topic), meta.PutPartitions(states), meta.PutMirror(made.Mirror), meta.KeepLink(c.ID)}
		if link := img.Links[c.ID]; stored.IsHidden(link) {
			// A write that lands after the return was canceled would leave a topic that nothing deletes.
			if !stored.ReturnIn(stored.ReturnOf(img, c.ID, made.Mirror.SourceTopic), stored.ReturnSaving, stored.ReturnCopying) {
				return nil, errors.New("its failback has ended")
			}
			changes = append(changes, meta.KeepLink(link.ReturnOf))
		}
		return changes, nil
	})
	if err != nil {
		return failure.OfBroker("store the mirror topic", err)
	}
	return nil
}

// Widen adds partitions that the source topic has gained. They begin at the source's first offset, whatever the start spec says, because nothing in
// them was skipped on purpose.
func (c *Mirrors) Widen(ctx context.Context, id kafka.TopicID, partitions int32) error {
	defer c.begin(id)()
	err := c.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		old, states := img.Topics[id], img.Partitions[id]
		if !stored.Follows(img, c.ID, id) || states == nil || old.Partitions >= partitions {
			return nil, nil
		}
		topic := *old
		topic.Partitions = partitions
		next := &meta.Partitions{Topic: id, List: append([]meta.Partition(nil), states.List...)}
		for len(next.List) < int(partitions) {
			next.List = append(next.List, meta.Partition{Role: meta.RoleFrozen})
		}
		return []meta.Change{meta.PutTopic(&topic), meta.PutPartitions(next), meta.KeepMirror(id)}, nil
	})
	if err != nil {
		return err
	}
	c.Broker.Logger.Info("partitions added to a mirror topic", "link", c.Name, "topic_id", id.String(), "partitions", partitions)
	return c.SetUp(ctx, id)
}
