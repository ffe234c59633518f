package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

const (
	// createMax limits the time for creating one mirror topic while a user waits. autoCreateMax applies otherwise. A creation asks the source a
	// dozen times in a row, and begins anew after a failure. So a slow source would never get a mirror topic within the shorter time.
	createMax     = 15 * time.Second
	autoCreateMax = time.Minute
	// startTries and startPause give the leaders of a new source topic time to learn about it.
	startTries = 50
	startPause = 100 * time.Millisecond
	// topicTries does the same for the broker that is asked for the topic. Another one may have created it.
	topicTries = 10
)

// creation creates the mirror topics of a link, and adds partitions to them.
type creation struct {
	*runner
	mu       sync.Mutex
	creating map[kafka.TopicID]bool // guarded by mu: topics that a call is working on

	missing map[kafka.TopicID]time.Time // used by finish alone: since when the source topics of unfinished mirror topics are missing
}

func newCreation(r *runner) *creation {
	return &creation{runner: r, creating: map[kafka.TopicID]bool{}}
}

// CreateMirror creates a mirror topic. It reads the source topic, and stores topic, partitions and mirror in one transaction, with the source's
// configs. Then the partitions open as mirrors, and fetching starts.
func (ls *Links) CreateMirror(ctx context.Context, link string, spec MirrorSpec) (MirrorInfo, error) {
	patience := createMax
	if spec.Auto {
		patience = autoCreateMax
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r, made, err := ls.planMirror(ctx, link, spec)
	if err != nil {
		return MirrorInfo{}, err
	}
	name := made.topic.Name
	if spec.ValidateOnly {
		return MirrorInfo{Link: link, Topic: name, SourceTopic: made.mirror.SourceTopic, Partitions: made.topic.Partitions}, nil
	}
	if spec.Auto && stored.WasPaused(ls.env.Metadata.Image(), made.mirror.Link, name) {
		made.mirror.State = mirror.Paused.String()
	}
	defer r.creation.begin(made.topic.ID)()
	if err := r.creation.store(ctx, made); err != nil {
		return MirrorInfo{}, err
	}
	if err := leaders.Begin(ctx, ls.broker, made.topic.ID, made.starts); err != nil {
		// The link finishes in the background what is stored, also after a restart.
		ls.env.Logger.Warn("new mirror topic is not open yet", "link", link, "topic", name, "error", err)
	}
	r.Wake()
	ls.env.Events.Emit(event.MirrorCreated{Link: link, Topic: name, SourceTopic: made.mirror.SourceTopic,
		Partitions: made.topic.Partitions, Auto: spec.Auto})
	return ls.Mirror(link, name)
}

// CreateMirror implements task.Topics.
func (c *creation) CreateMirror(ctx context.Context, source string) error {
	spec := MirrorSpec{SourceTopic: source, MirrorTopic: c.remote.Settings().Prefix + source, Auto: true, AppearedMs: c.tasks.AppearedMs(source)}
	_, err := c.ls.CreateMirror(ctx, c.name, spec)
	return err
}

// CaughtUpOnce implements task.Topics.
func (c *creation) CaughtUpOnce(ctx context.Context, mirrors []stored.Mirror) []stored.Mirror {
	return c.partitions.CaughtUpOnce(ctx, mirrors)
}

// ValidateMirror returns the topic that CreateMirror would create.
func (ls *Links) ValidateMirror(ctx context.Context, link string, spec MirrorSpec) (*meta.Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, createMax)
	defer cancel()
	_, made, err := ls.planMirror(ctx, link, spec)
	if err != nil {
		return nil, err
	}
	return made.topic, nil
}

// planMirror returns the mirror topic that would be created, or why it cannot be.
func (ls *Links) planMirror(ctx context.Context, link string, spec MirrorSpec) (*runner, *newMirror, error) {
	img, rec, err := ls.named(link)
	if err != nil {
		return nil, nil, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return nil, nil, notRunning(link)
	}
	set := r.remote.Settings()
	// The link may not have noticed yet that these were changed, and a wrong start cannot be corrected later.
	set.StartSpec, set.Configs.Include = settings.Value(rec.Configs, settings.KeyStartSpec), settings.SyncedConfigs(rec)
	if set.Mode == config.ModePush {
		return nil, nil, badRequest("Cluster link '%s' has the mode PUSH, so it has no mirror topics. Use 'hawser push create'.", link)
	}
	if set.Mode == protocol.Source {
		return nil, nil, badRequest("Cluster link '%s' has the mode SOURCE, so it has no mirror topics. Create them with the link on cluster %s.",
			link, rec.RemoteClusterID)
	}
	if spec.SourceTopic == "" {
		spec.SourceTopic = strings.TrimPrefix(spec.MirrorTopic, set.Prefix)
	}
	name, err := topicplan.MirrorName(set.Prefix, spec.SourceTopic, spec.MirrorTopic)
	if err != nil {
		return nil, nil, refused(err)
	}
	if kafka.IsInternal(name) { // the name can be free, because the topic is created when it is first needed
		return nil, nil, badRequest("Topic '%s' is internal and cannot be a mirror topic.", name)
	}
	if err := nameFree(img, name); err != nil {
		return nil, nil, err
	}
	made, err := r.creation.readSource(ctx, set, spec, name)
	if err != nil {
		return nil, nil, err
	}
	if settings.ClientsOf(rec.Configs).SourceIDs() == config.SourceIDsNone {
		made.topic.ShownID = kafka.TopicID{}
	}
	return r, made, nil
}

func nameFree(img *meta.Image, name string) error {
	if id, is := img.TopicIDs[name]; is {
		return taken(img, name, id)
	}
	if other := stored.Taken(img, name); other != "" {
		return &Error{Kind: BadRequest, Code: string(mirror.InvalidTopic),
			Text: fmt.Sprintf("Topic '%s' collides with existing topic '%s': they differ only in '.' and '_'.", name, other),
			Hint: "Use a link with a prefix, or delete the existing topic."}
	}
	return nil
}

// taken describes the topic that already has the name of a new mirror topic. It does not suggest deleting a working mirror topic.
func taken(img *meta.Image, name string, id kafka.TopicID) error {
	err := &Error{Kind: Exists, Code: string(mirror.TopicExists), Text: fmt.Sprintf("Topic '%s' already exists.", name),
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

// newMirror is a mirror to be stored.
type newMirror struct {
	topic  *meta.Topic
	mirror *meta.Mirror
	starts []kafka.Offset // by partition
}

// readSource asks the source for all that a new mirror needs.
func (c *creation) readSource(ctx context.Context, set settings.Settings, spec MirrorSpec, name string) (*newMirror, error) {
	if err := configplan.CheckOverrides(spec.Configs, set.Configs.Include); err != nil {
		return nil, badRequest("%v.", err)
	}
	if err := config.Topic.Check(spec.Configs); err != nil {
		return nil, badRequest("%v", err)
	}
	src, err := c.remote.Source()
	if err != nil {
		return nil, unreachable("reach the source cluster", err)
	}
	if health := c.remote.Health(); health.State == mirror.LinkFailed {
		return nil, &Error{Kind: Unreachable, Code: health.Problem.Code, Text: "The link cannot use its source: " + health.Problem.Text,
			Hint: mirror.Explain(mirror.Reason(health.Problem.Code)).Remedy}
	}
	topic, configs, err := askTopic(ctx, src, spec.SourceTopic)
	if err != nil {
		return nil, err
	}
	if spec.Auto { // a user can create the mirror topic first and grant READ afterwards
		if err := checkRead(ctx, src, spec.SourceTopic); err != nil {
			return nil, err
		}
	}
	if err := c.refuseLoop(ctx, name, spec.SourceTopic, configs); err != nil {
		return nil, err
	}
	synced, skipped := configplan.Reconfigure(configplan.ConfigFacts{Source: configs, Mirror: nil, Include: set.Configs.Include, Check: checkConfig})
	for _, s := range skipped {
		if s.Vital {
			return nil, &Error{Kind: BadRequest, Code: string(mirror.PolicyViolation),
				Text: fmt.Sprintf("The source topic has %s=%s, which this cluster does not accept: %v.", s.Name, s.Value, s.Err)}
		}
		c.ls.env.Logger.Warn("this cluster does not accept a config of the source topic", "link", c.name, "topic", name, "config", s.Name, "error", s.Err)
	}
	if link := c.ls.env.Metadata.Image().Links[c.id]; spec.Auto && link != nil && link.Earlier != nil && topicplan.IsNew(link.Earlier.Digests, topic.Name, topic.ID) {
		set.StartSpec = "earliest"
	}
	beginning := stored.BeginningOf(c.ls.env.Metadata.Image(), c.id, topic.Name, topic.ID)
	if err := c.checkSeam(ctx, src, topic, configs, &beginning); err != nil {
		return nil, err
	}
	if beginning.Continues && beginning.Seam == nil {
		set.StartSpec = "earliest"
	}
	from := set.StartSpec
	if beginning.Seam != nil { // the spec still says which history the target was meant to have
		from = "earliest"
	}
	starts, err := askStarts(ctx, src, topic, from)
	if err != nil {
		return nil, err
	}
	replicas := spec.ReplicationFactor
	if replicas <= 0 {
		replicas = c.ls.env.ReplicationFactor
	}
	id, now := kafka.NewTopicID(), c.ls.env.Now().UnixMilli()
	made := &newMirror{starts: starts}
	made.topic = &meta.Topic{ID: id, Name: name, Partitions: topic.Partitions, ReplicationFactor: replicas,
		Configs: merged(spec.Configs, synced), CreatedMs: now, ShownID: topic.Shown}
	made.mirror = &meta.Mirror{
		Topic: id, Link: c.id, SourceTopic: topic.Name, SourceTopicID: topic.ID, State: mirror.Active.String(), StateMs: now,
		StartSpec: set.StartSpec, Overrides: maps.Clone(spec.Configs), Ancestors: c.ancestors(ctx, topic.Name, topic.ID), AppearedMs: spec.AppearedMs,
	}
	if configplan.Compacts(made.topic.Configs["cleanup.policy"]) {
		made.mirror.CaughtUpMs = now // the mirror topic misses later deletions if it does not fetch for too long (rule T3)
	}
	made.beginAt(beginning)
	return made, nil
}

// askTopic reads a source topic and its configs. If the topic does not exist, it retries for one second.
func askTopic(ctx context.Context, src Source, name string) (source.Topic, map[string]string, error) {
	for try := 1; ; try++ {
		topic, configs, err := readTopic(ctx, src, name)
		var told *Error
		if err == nil || try == topicTries || !errors.As(err, &told) || told.Kind != NotFound {
			return topic, configs, err
		}
		select {
		case <-ctx.Done():
			return topic, configs, err
		case <-time.After(startPause):
		}
	}
}

func readTopic(ctx context.Context, src Source, name string) (source.Topic, map[string]string, error) {
	list, err := src.Topics(ctx, []string{name})
	if err != nil {
		return source.Topic{}, nil, unreachable("read the source topic", err)
	}
	topic := source.Topic{Name: name, Err: kafka.UnknownTopicError(name)}
	for _, one := range list {
		if one.Name == name {
			topic = one
		}
	}
	if topic.Err != nil {
		return topic, nil, topicError(name, "READ and DESCRIBE it", topic.Err)
	}
	configs, err := src.TopicConfigs(ctx, []string{name})
	if err != nil {
		return topic, nil, unreachable("read the configs of the source topic", err)
	}
	answer := configs[name]
	if answer.Err != nil {
		return topic, nil, topicError(name, "DESCRIBE_CONFIGS of it", answer.Err)
	}
	return topic, answer.Values, nil
}

// checkRead returns an error if the link has no permission to read a source topic. No other request of a creation needs READ. The configs were
// just read, so a source that does not report DESCRIBE_CONFIGS either does not report permissions correctly.
func checkRead(ctx context.Context, src Source, name string) error {
	all, err := src.Permissions(ctx, []string{name})
	if err != nil {
		return unreachable("read the permissions for the source topic", err)
	}
	if slices.Equal(all[name].Missing(source.Read, source.DescribeConfigs), []source.Permission{source.Read}) {
		return topicError(name, "READ it", kafka.TopicAuthorizationFailed)
	}
	return nil
}

// topicError turns the source's error for a topic into one for users.
func topicError(name, right string, err error) error {
	switch kafka.CodeOf(err) {
	case kafka.UnknownTopicOrPartition, kafka.UnknownTopicID:
		return &Error{Kind: NotFound, Code: string(mirror.UnknownTopicOrPartition), Text: "Topic '" + name +
			"' does not exist on the source cluster.",
			Hint: "Check the name, and that the link's principal has DESCRIBE on the topic.", Err: err}
	case kafka.TopicAuthorizationFailed, kafka.ClusterAuthorizationFailed:
		return &Error{Kind: Forbidden, Code: string(mirror.Authorization),
			Text: "Topic authorization failed on the source cluster for topic '" + name + "'.",
			Hint: "The link's principal needs permission to " + right + ".", Err: err}
	}
	return unreachable("read the source topic '"+name+"'", err)
}

// askStarts finds the offset at which each partition's mirror begins.
func askStarts(ctx context.Context, src Source, topic source.Topic, text string) ([]kafka.Offset, error) {
	spec, err := settings.ParseStart(text)
	if err != nil {
		return nil, badRequest("%v.", err)
	}
	starts, err := startsOf(ctx, src, topic.Name, int(topic.Partitions), func(int) bool { return true }, spec)
	if err != nil {
		return nil, topicError(topic.Name, "READ and DESCRIBE it", err)
	}
	return starts, nil
}

// startsOf returns the start offset of each wanted partition, and NoOffset for the others. If all records are older than the requested time, it
// is the log end, as for a consumer.
func startsOf(ctx context.Context, src Source, topic string, partitions int, wanted func(int) bool, spec int64) ([]kafka.Offset, error) {
	var list []kafka.TopicPartition
	for p := range partitions {
		if wanted(p) {
			list = append(list, kafka.TopicPartition{Topic: topic, Partition: int32(p)})
		}
	}
	starts := slices.Repeat([]kafka.Offset{kafka.NoOffset}, partitions)
	if spec >= 0 { // the ends come first, or a record that arrives between both requests would be skipped
		if err := listStarts(ctx, src, list, settings.StartLatest, starts); err != nil {
			return nil, err
		}
	}
	return starts, listStarts(ctx, src, list, spec, starts)
}

// listStarts sets the starts that the source finds. It sends one request to each leader, because one for each partition would take longer than
// createMax on a far or busy source. It retries while a partition has no leader: metadata names that of a new topic before the broker is ready.
func listStarts(ctx context.Context, src Source, list []kafka.TopicPartition, spec int64, starts []kafka.Offset) error {
	for try := 1; len(list) > 0; try++ {
		var again []kafka.TopicPartition
		var failure error
		for _, answer := range src.ListOffsets(ctx, list, spec) {
			switch {
			case answer.Err == nil && answer.Offset == kafka.NoOffset: // all records are older
			case answer.Err == nil:
				starts[answer.TopicPartition.Partition] = answer.Offset
			case try == startTries || !kafka.CodeOf(answer.Err).Retriable():
				return answer.Err
			default:
				again, failure = append(again, answer.TopicPartition), answer.Err
			}
		}
		list = again
		if len(list) > 0 && !backoff.Sleep(ctx, startPause) {
			return failure
		}
	}
	return nil
}

// store stores topic, partitions and mirror at once. The partitions are frozen until each has its start offset, so nobody writes to them before.
func (c *creation) store(ctx context.Context, made *newMirror) error {
	states := &meta.Partitions{Topic: made.topic.ID, List: make([]meta.Partition, made.topic.Partitions)}
	for p := range states.List {
		states.List[p] = meta.Partition{Role: meta.RoleFrozen}
	}
	err := c.ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[c.id] == nil {
			return nil, noLink(c.name)
		}
		if err := nameFree(img, made.topic.Name); err != nil {
			return nil, err
		}
		if !clients.MayShow(img, made.topic.ShownID) {
			made.topic.ShownID = kafka.TopicID{}
		}
		changes := []meta.Change{meta.PutTopic(made.topic), meta.PutPartitions(states), meta.PutMirror(made.mirror), meta.KeepLink(c.id)}
		if link := img.Links[c.id]; stored.IsHidden(link) {
			// A write that lands after the return was canceled would leave a topic that nothing deletes.
			if !stored.ReturnIn(stored.ReturnOf(img, c.id, made.mirror.SourceTopic), stored.ReturnSaving, stored.ReturnCopying) {
				return nil, errors.New("its failback has ended")
			}
			changes = append(changes, meta.KeepLink(link.ReturnOf))
		}
		return changes, nil
	})
	if err != nil {
		return internal("store the mirror topic", err)
	}
	return nil
}

// Widen adds partitions that the source topic has gained. They begin at the source's first offset, whatever the start spec says, because nothing in
// them was skipped on purpose.
func (c *creation) Widen(ctx context.Context, id kafka.TopicID, partitions int32) error {
	defer c.begin(id)()
	err := c.ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		old, states := img.Topics[id], img.Partitions[id]
		if !stored.Follows(img, c.id, id) || states == nil || old.Partitions >= partitions {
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
	c.ls.env.Logger.Info("partitions added to a mirror topic", "link", c.name, "topic_id", id.String(), "partitions", partitions)
	return c.setUp(ctx, id)
}

// begin registers a creation as running until the returned function is called. Otherwise, finish would treat it as interrupted.
func (c *creation) begin(id kafka.TopicID) (done func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.creating[id] = true
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.creating, id)
	}
}

// unfinished reports whether a mirror topic has partitions without a start offset because its creation was interrupted, or the addition of partitions.
func (c *creation) unfinished(img *meta.Image, m stored.Mirror) bool {
	states := img.Partitions[m.Topic.ID]
	if states == nil || !m.State.Follows() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.creating[m.Topic.ID] && slices.ContainsFunc(states.List, func(s meta.Partition) bool {
		return s.Role == meta.RoleFrozen && s.Frozen == nil
	})
}

// finish completes the creations, and the additions of partitions, that were interrupted.
func (c *creation) finish(ctx context.Context) {
	missing := c.missing
	c.missing = map[kafka.TopicID]time.Time{}
	if _, is := c.remote.Blocked(); is {
		return
	}
	img := c.ls.env.Metadata.Image()
	for _, m := range stored.Mirrors(img, c.id) {
		if !c.unfinished(img, m) {
			continue
		}
		var err error
		if c.sourceIsGone(ctx, m.Rec.SourceTopic) {
			err = c.awaitSource(ctx, m, cmp.Or(missing[m.Topic.ID], c.ls.env.Now()))
		} else {
			err = c.setUp(ctx, m.Topic.ID)
		}
		if err != nil {
			c.ls.env.Logger.Warn("new mirror partitions are not open yet", "link", c.name, "topic", m.Topic.Name, "error", err)
		}
	}
}

// sourceIsGone reports whether the source says that it has no such topic. setUp would wait for its leaders, and promotions with it.
func (c *creation) sourceIsGone(ctx context.Context, name string) bool {
	src, err := c.remote.Source()
	if err != nil {
		return false
	}
	list, err := src.Topics(ctx, []string{name})
	return err == nil && len(list) == 1 && kafka.CodeOf(list[0].Err) == kafka.UnknownTopicOrPartition
}

// awaitSource stores FAILED if the source topic has been missing for too long. No fetcher does that for partitions that are not open.
func (c *creation) awaitSource(ctx context.Context, m stored.Mirror, since time.Time) error {
	if !m.State.Fetches() || m.Rec.Paused {
		return nil
	}
	now := c.ls.env.Now()
	fault := fetchplan.PartitionFault{Fault: fetchplan.TopicMissing, Since: since, Text: "the source topic " + m.Rec.SourceTopic + " does not exist"}
	judged := fetchplan.JudgeFault(fault, now, c.partitions.Limits())
	if judged.Judgement != fetchplan.Fail {
		c.missing[m.Topic.ID] = since
		return nil
	}
	defer c.Wake()
	return c.ls.broker.UpdateMirrors(ctx, []kafka.TopicID{m.Topic.ID}, func(_ *meta.Image, rec *meta.Mirror) bool {
		if state, err := mirror.ParseState(rec.State); err != nil || !stored.Step(rec, state, mirror.SourceFailed, now.UnixMilli()) {
			return false
		}
		stored.SetError(rec, judged.Problem.Code, judged.Problem.Text)
		return true
	})
}

// setUp opens the partitions that have no start offset yet. The first partitions of a topic start where its spec says, later ones at the source's first
// offset.
func (c *creation) setUp(ctx context.Context, id kafka.TopicID) error {
	img := c.ls.env.Metadata.Image()
	topic, rec, states := img.Topics[id], img.Mirrors[id], img.Partitions[id]
	if topic == nil || rec == nil || states == nil {
		return nil
	}
	src, err := c.remote.Source()
	if err != nil {
		return err
	}
	spec, err := settings.ParseStart(rec.StartSpec)
	if err != nil {
		return err
	}
	if rec.Seam != nil || slices.ContainsFunc(states.List, func(s meta.Partition) bool { return s.Role == meta.RoleMirror }) {
		spec = settings.StartEarliest
	}
	isFrozen := func(p int) bool { return states.List[p].Role == meta.RoleFrozen }
	starts, err := startsOf(ctx, src, rec.SourceTopic, len(states.List), isFrozen, spec)
	if err != nil {
		return fmt.Errorf("read the start offsets: %w", err)
	}
	if ret := stored.ReturnOf(img, c.id, rec.SourceTopic); c.isHidden && ret != nil {
		for p := range min(len(ret.Starts), len(starts)) {
			if isFrozen(p) {
				starts[p] = max(starts[p], ret.Starts[p])
			}
		}
	}
	raiseToSeam(starts, rec.Seam)
	if err := leaders.Begin(ctx, c.ls.broker, id, starts); err != nil {
		return err
	}
	c.Wake()
	return nil
}

// ancestors are the topics that a source topic was copied from. Apache Kafka is not asked.
func (c *creation) ancestors(ctx context.Context, topic string, id kafka.TopicID) []meta.Ancestor {
	if c.remote.IsForeign() {
		return nil
	}
	return c.roles.FetchAncestors(ctx, topic, id)
}

func checkConfig(name, value string) error { return config.Topic.Check(map[string]string{name: value}) }

// merged returns both sets of configs. Those in set win.
func merged(base, set map[string]string) map[string]string {
	out := make(map[string]string, len(base)+len(set))
	maps.Copy(out, base)
	maps.Copy(out, set)
	return out
}
