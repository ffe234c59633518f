package task

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// fakeHere is this cluster in memory. A test uses it from one goroutine.
type fakeHere struct {
	mu       sync.Mutex // mirror topics are created in parallel, and offsets are written so
	mirrors  []Mirror
	end      kafka.Offset
	commits  map[string]map[kafka.TopicPartition]offsetplan.Commit
	members  map[string]bool
	broken   map[string]bool // topics for which creation or Widen fails
	slow     map[string]bool // topics whose creation times out
	taken    map[string]topicplan.Taken
	created  []string
	sets     []ConfigChange
	widened  map[string]int32
	renewed  []string
	setFails error
	copied   []aclplan.ACL
	others   []aclplan.ACL
	acls     []aclplan.ACLChange
}

func (h *fakeHere) Mirrors() []Mirror { return h.mirrors }
func (h *fakeHere) CheckConfig(_, value string) error {
	if value == "bad" {
		return errors.New("not taken")
	}
	return nil
}
func (h *fakeHere) SetConfigs(_ context.Context, changes []ConfigChange) error {
	h.sets = append(h.sets, changes...)
	return h.setFails
}
func (h *fakeHere) Widen(_ context.Context, m Mirror, n int32) error {
	if h.broken[m.Topic] {
		return errors.New("no space")
	}
	if h.widened == nil {
		h.widened = map[string]int32{}
	}
	h.widened[m.Topic] = n
	return nil
}
func (h *fakeHere) Bounds(_ context.Context, mirrors []Mirror) (Bounds, error) {
	bounds := Bounds{}
	for _, m := range mirrors {
		for p := range m.Partitions {
			tp := kafka.TopicPartition{Topic: m.Topic, Partition: p}
			bounds[tp] = offsetplan.Bound{Mirror: tp, End: h.end, Generation: 7}
		}
	}
	return bounds, nil
}
func (h *fakeHere) Committed(_ context.Context, groups []string) map[string]map[kafka.TopicPartition]offsetplan.Commit {
	out := map[string]map[kafka.TopicPartition]offsetplan.Commit{}
	for _, g := range groups {
		out[g] = maps.Clone(h.commits[g])
	}
	return out
}
func (h *fakeHere) Commit(_ context.Context, group string, p offsetplan.OffsetPlan, bounds Bounds) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.renew(group, p.Kept)
	copies := p.Copies
	if h.members[group] && len(copies) > 0 {
		return 0, kafka.NonEmptyGroup
	}
	if h.commits == nil {
		h.commits = map[string]map[kafka.TopicPartition]offsetplan.Commit{}
	}
	if h.commits[group] == nil {
		h.commits[group] = map[kafka.TopicPartition]offsetplan.Commit{}
	}
	for _, c := range copies {
		if bounds[c.TopicPartition].Generation != 7 {
			return 0, fmt.Errorf("no bound for %s", c.TopicPartition)
		}
		h.commits[group][c.TopicPartition] = c
	}
	return len(copies), nil
}
func (h *fakeHere) renew(group string, kept []offsetplan.Commit) {
	for _, c := range kept {
		h.renewed = append(h.renewed, fmt.Sprintf("%s %s %d", group, c.TopicPartition, c.Offset))
	}
	slices.Sort(h.renewed)
}
func (h *fakeHere) CreateMirror(_ context.Context, source string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.broken[source] {
		return kafka.Errorf(kafka.TopicAuthorizationFailed, "no")
	}
	if h.slow[source] {
		return context.DeadlineExceeded
	}
	h.created = append(h.created, source)
	return nil
}
func (h *fakeHere) ACLs() (copied, others []aclplan.ACL) { return h.copied, h.others }
func (h *fakeHere) ChangeACLs(_ context.Context, changes []aclplan.ACLChange) error {
	h.acls = append(h.acls, changes...)
	removed := map[aclplan.ACL]bool{}
	for _, c := range changes {
		removed[c.ACL] = c.Remove
		if !c.Remove {
			h.copied = append(h.copied, c.ACL)
		}
	}
	h.copied = slices.DeleteFunc(h.copied, func(a aclplan.ACL) bool { return removed[a] })
	return nil
}
func (h *fakeHere) Names() Names                                { return h }
func (h *fakeHere) Taken(mirror, source string) topicplan.Taken { return h.taken[mirror] }
func (h *fakeHere) Collides(string) string                      { return "" }

// testSource is a Kafka in memory with a client.
type testSource struct {
	*stubtest.Cluster
	t      *testing.T
	client *source.Cluster
}

// newSource creates topics with one partition.
func newSource(t *testing.T, topics ...string) testSource {
	var network bubble.Network
	k := stubtest.NewKafka(t, network.Listen, 2)
	client, err := source.Dial(source.Config{Bootstrap: k.Bootstrap(), Dial: network.Dial, RetryBackoff: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	for _, name := range topics {
		k.Create(name, kafka.NewTopicID(), 1)
	}
	return testSource{k, t, client}
}

func (s testSource) get() (Source, error) { return s.client, nil }

func (s testSource) commit(topic string, offset kafka.Offset, groups ...string) {
	for _, group := range groups {
		if err := s.Commit(stubtest.Admin, group, kafka.TopicPartition{Topic: topic}, offset); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s testSource) refuseOffsets(codes map[string]kafka.ErrorCode) {
	s.Lie(func(resp kmsg.Response) {
		if r, is := resp.(*kmsg.OffsetFetchResponse); is {
			for i, g := range r.Groups {
				if code, refused := codes[g.Group]; refused {
					r.Groups[i] = kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: int16(code)}
				}
			}
		}
	})
}

func (s testSource) describe(set map[string]map[string]string, codes map[string]kafka.ErrorCode) {
	s.Configs(func(topic string) (map[string]string, kafka.ErrorCode) { return set[topic], codes[topic] })
}

// after runs a function between each request of a kind and its response.
func (s testSource) after(key kmsg.Key, do func()) {
	s.Observe(func(r stubtest.Request, _ kmsg.Response) {
		if r.Key() == key.Int16() {
			do()
		}
	})
}

// withoutDefaults leaves only the configs that are set in a response.
func withoutDefaults(resp kmsg.Response) {
	if r, is := resp.(*kmsg.DescribeConfigsResponse); is {
		for i, one := range r.Resources {
			r.Resources[i].Configs = slices.DeleteFunc(one.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
				return c.Source == kmsg.ConfigSourceDefaultConfig
			})
		}
	}
}

func everyGroup() func(string) bool {
	f, err := config.ParseGroupFilters(`{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"},{"name":"tmp","patternType":"PREFIXED","filterType":"EXCLUDE"}]}`)
	if err != nil {
		panic(err)
	}
	return f.MatchLocal
}

func TestOffsetsAreCopiedToTheMirrorTopic(t *testing.T) {
	h := &fakeHere{mirrors: []Mirror{{Topic: "w_s", Source: "s", Partitions: 1}}, end: 90, members: map[string]bool{"w_busy": true}}
	s := newSource(t, "s")
	s.commit("s", 95, "a", "tmp1", "busy", "gone", "denied")
	s.refuseOffsets(map[string]kafka.ErrorCode{"gone": kafka.GroupIDNotFound, "denied": kafka.GroupAuthorizationFailed})
	o := &Offsets{Source: s.get, Here: h, Matches: everyGroup, Prefix: func() string { return "w_" }}
	res := o.Run(t.Context())
	at := kafka.TopicPartition{Topic: "w_s"}
	if h.commits["w_a"][at].Offset != 90 || len(h.commits) != 1 {
		t.Errorf("commits %v", h.commits)
	}
	if res.Err != nil || len(res.Problems) != 2 || res.Problems[0].Code != "AUTHORIZATION_ERROR" || res.Problems[1].Code != "CONSUMER_GROUP_IN_USE_ERROR" {
		t.Errorf("%+v", res)
	}
	if again := o.Run(t.Context()); again.Changed != 0 {
		t.Errorf("a second round writes %d", again.Changed)
	}
	if !slices.Equal(h.renewed, []string{"w_a w_s-0 90"}) {
		t.Errorf("renewed %q: what the source still has must not expire here", h.renewed)
	}
}

func TestUnreachableCoordinatorDelaysNoOtherGroup(t *testing.T) {
	h := &fakeHere{mirrors: []Mirror{{Topic: "s", Source: "s", Partitions: 1}}, end: 90}
	s := newSource(t, "s")
	s.commit("s", 5, "a")
	s.Lie(func(resp kmsg.Response) {
		if r, is := resp.(*kmsg.ListGroupsResponse); is && len(r.Groups) == 0 {
			r.ErrorCode = int16(kafka.CoordinatorNotAvailable)
		}
	})
	o := &Offsets{Source: s.get, Here: h, Matches: everyGroup, Prefix: func() string { return "" }}
	res := o.Run(t.Context())
	if res.Err != nil || len(res.Problems) != 1 || h.commits["a"][kafka.TopicPartition{Topic: "s"}].Offset != 5 {
		t.Errorf("%+v, commits %v", res, h.commits)
	}
	s.DeleteGroup("a")
	if res := o.Run(t.Context()); res.Err == nil {
		t.Error("a source that lists nothing is no error")
	}
}

// A group that matches the group filters of the link on both clusters is rejected, and named. This affects only mirror topics with offsets of this
// group. The others can be promoted.
func TestGroupSyncedInBothDirectionsIsRejected(t *testing.T) {
	h := &fakeHere{end: 90, mirrors: []Mirror{{Topic: "s", Source: "s", Partitions: 1}, {Topic: "u", Source: "u", Partitions: 1}}}
	s := newSource(t, "s", "u", "other")
	s.commit("u", 5, "a")
	s.commit("s", 5, "both")
	s.commit("other", 5, "idle")
	crosses := func(g string) bool { return g != "a" }
	o := &Offsets{Source: s.get, Here: h, Matches: everyGroup, Crosses: func() func(string) bool { return crosses }, Prefix: func() string { return "" }}
	problems, counts, err := o.sync(t.Context(), h.mirrors, nil)
	if err != nil || counts.Written != 1 || len(h.commits) != 1 {
		t.Errorf("%+v, %v, commits %v", counts, err, h.commits)
	}
	if len(problems) != 2 {
		t.Fatalf("problems %+v", problems)
	}
	for i, want := range []struct {
		group  string
		topics []string
	}{{"both", []string{"s"}}, {"idle", []string{}}} {
		p := problems[i]
		if !strings.Contains(p.Problem.Text, "group "+want.group+" matches the group filters of the link on both clusters") || p.Topics == nil || !slices.Equal(p.Topics, want.topics) {
			t.Errorf("%s: %+v", want.group, p)
		}
	}
	h.commits["both"] = map[kafka.TopicPartition]offsetplan.Commit{{Topic: "s"}: {TopicPartition: kafka.TopicPartition{Topic: "s"}, Offset: 5}}
	if problems, _, _ := o.sync(t.Context(), h.mirrors, nil); len(problems) != 2 || len(problems[0].Topics) != 0 {
		t.Errorf("a group that stands where it should has problems %+v", problems)
	}
}

func TestRequestsForGroupsAreLimited(t *testing.T) {
	h := &fakeHere{mirrors: []Mirror{{Topic: "s", Source: "s", Partitions: 1}}, end: 90}
	s := newSource(t, "s")
	for i := range source.GroupsAtOnce + 1 {
		s.commit("s", 5, fmt.Sprint("g", i))
	}
	o := &Offsets{Source: s.get, Here: h, Matches: everyGroup, Prefix: func() string { return "" }}
	if res := o.Run(t.Context()); res.Changed != source.GroupsAtOnce+1 || s.Requests(kmsg.OffsetFetch.Int16()) != 2*8+1 {
		t.Errorf("%d written in %d requests, want 8 to each coordinator and one more", res.Changed, s.Requests(kmsg.OffsetFetch.Int16()))
	}
}

func TestConfigErrorAffectsOnlyItsTopic(t *testing.T) {
	id := kafka.NewTopicID()
	h := &fakeHere{broken: map[string]bool{"narrow": true}, mirrors: []Mirror{
		{Topic: "good", Source: "good", Partitions: 1}, {Topic: "gone", Source: "gone", Partitions: 1}, {Topic: "anew", Source: "anew", SourceID: id, Partitions: 1},
		{Topic: "closed", Source: "closed", Partitions: 1}, {Topic: "narrow", Source: "narrow", Partitions: 1}, {Topic: "fewer", Source: "fewer", Partitions: 3},
	}}
	compact := map[string]string{"cleanup.policy": "compact"}
	s := newSource(t)
	for name, partitions := range map[string]int{"good": 4, "anew": 1, "closed": 1, "narrow": 2, "fewer": 2} {
		s.Create(name, kafka.NewTopicID(), partitions)
	}
	s.Lie(withoutDefaults)
	s.describe(map[string]map[string]string{"good": compact, "anew": compact}, map[string]kafka.ErrorCode{"closed": kafka.TopicAuthorizationFailed})
	c := &Configs{Source: s.get, Here: h, Include: func() []string { return nil }}
	byTopic, err := c.Sync(t.Context(), h.mirrors)
	if err != nil {
		t.Fatal(err)
	}
	if len(h.sets) != 1 || h.sets[0].Mirror.Topic != "good" || h.widened["good"] != 4 || !byTopic["good"].Changed {
		t.Errorf("set %+v, widened %v", h.sets, h.widened)
	}
	for topic, code := range map[string]string{
		"gone": "UNKNOWN_TOPIC_OR_PARTITION_ERROR", "anew": "SOURCE_TOPIC_ID_CHANGED", "closed": "AUTHORIZATION_ERROR", "narrow": "INTERNAL_ERROR", "fewer": "SOURCE_PARTITIONS_DECREASED",
	} {
		if p := byTopic[topic].Problems; len(p) != 1 || p[0].Code != code {
			t.Errorf("%s: %+v, want %s", topic, p, code)
		}
	}
	s.Down()
	if res := c.Run(t.Context()); res.Err == nil || len(res.Problems) != 1 {
		t.Errorf("a source that is away: %+v", res)
	}
}

// TestSingleResponseChangesNoMirror uses a source whose first response in a run is wrong, because nothing protects it on a connection without TLS.
func TestSingleResponseChangesNoMirror(t *testing.T) {
	h := &fakeHere{mirrors: []Mirror{{Topic: "t", Source: "t", Partitions: 2, Configs: map[string]string{"cleanup.policy": "delete"}}}}
	right := map[string]string{"cleanup.policy": "delete", "max.message.bytes": "5"}
	wrong := map[string]string{"cleanup.policy": "compact", "max.message.bytes": "5"}
	s, id := newSource(t), kafka.NewTopicID()
	s.Lie(withoutDefaults)
	s.Create("t", id, 3)
	s.describe(map[string]map[string]string{"t": wrong}, nil)
	s.after(kmsg.DescribeConfigs, func() {
		s.Create("t", id, 2)
		s.describe(map[string]map[string]string{"t": right}, nil)
	})
	c := &Configs{Source: s.get, Here: h, Include: func() []string { return nil }}
	byTopic, err := c.Sync(t.Context(), h.mirrors)
	if err != nil {
		t.Fatal(err)
	}
	if len(h.widened) != 0 || len(h.sets) != 1 || !maps.Equal(h.sets[0].Set, map[string]string{"max.message.bytes": "5"}) {
		t.Errorf("widened to %v, set %+v", h.widened, h.sets)
	}
	if r := byTopic["t"]; !r.Changed || r.Partitions != 2 || len(r.Problems) != 0 {
		t.Errorf("the round found %+v", r)
	}
	c.Run(t.Context())
	if len(h.widened) != 0 {
		t.Errorf("the next round widened to %v", h.widened)
	}
}

func TestAutoCreateContinuesAfterFailures(t *testing.T) {
	filters, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	h := &fakeHere{broken: map[string]bool{"b": true}, taken: map[string]topicplan.Taken{"w_taken": topicplan.Foreign, "w_ours": topicplan.Ours}}
	s := newSource(t, "a", "b", "taken", "ours", "mirror", "stopped", "given")
	s.describe(map[string]map[string]string{"mirror": {topicplan.ConfigMirrorLink: "back"}, "stopped": {topicplan.ConfigMirrorLink: "back", topicplan.ConfigMirrorState: "STOPPED"},
		"given": {topicplan.ConfigMirrorLink: "back", topicplan.ConfigMirrorSourceCluster: "own"}}, nil)
	h.taken["w_given"] = topicplan.Foreign
	a := &AutoCreate{Source: s.get, Here: h, Prefix: func() string { return "w_" }, Filters: func() config.Filters { return filters }, Cluster: "own"}
	res := a.Run(t.Context())
	slices.Sort(h.created)
	if !slices.Equal(h.created, []string{"a", "stopped"}) {
		t.Errorf("created %v, want a and stopped: b is denied, mirror is itself one", h.created)
	}
	if res.Err != nil || len(res.Problems) != 1 || res.Problems[0].Code != "TOPIC_EXISTS_ERROR" {
		t.Errorf("%+v", res)
	}
}

func TestATopicThatAlwaysFailsIsTriedLessOftenAndDelaysNoOther(t *testing.T) {
	filters, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	h := &fakeHere{broken: map[string]bool{"denied": true}, slow: map[string]bool{"old": true}}
	a := &AutoCreate{Source: newSource(t, "old", "new", "denied").get, Here: h, Prefix: noPrefix, Filters: func() config.Filters { return filters }}
	expect := func(seconds ...time.Duration) {
		t.Helper()
		for _, want := range seconds {
			if got := a.Run(t.Context()).RetryIn; got != want*time.Second {
				t.Fatalf("tries again in %v, want %v", got, want*time.Second)
			}
		}
	}
	expect(1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300)
	h.slow["new"] = true
	expect(1, 2)
	clear(h.slow)
	expect(0)
}

func TestARetryNeverComesLaterThanThePeriod(t *testing.T) {
	r := NewRunner("x", nil, func(context.Context) Result { return Result{RetryIn: time.Minute} }, nil)
	r.once(t.Context())
	if short, long := r.nextIn(5*time.Second), r.nextIn(time.Hour); short != 5*time.Second || long != time.Minute {
		t.Errorf("waits %v at a period of 5 s, and %v at one of an hour", short, long)
	}
}

func TestRunnerMakesOneRunAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running, most, runs atomic.Int32
		var fail atomic.Bool
		order := Conditions{Enabled: true, Period: 5 * time.Second}
		var told []string // written by the goroutine that runs, and read when it is idle
		r := NewRunner("x", func() Conditions { return order }, func(ctx context.Context) Result {
			most.Store(max(most.Load(), running.Add(1)))
			defer running.Add(-1)
			runs.Add(1)
			select {
			case <-ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
			if fail.Load() {
				return Result{Err: errors.New("away"), Problems: []mirror.Problem{{Code: "TIMEOUT_ERROR", Text: "away"}}}
			}
			return Result{}
		}, func(from, to string, first mirror.Problem) { told = append(told, from+" "+to+" "+first.Code) })
		if s, _ := r.Status(); s != StateUnknown {
			t.Errorf("before the first run: %s", s)
		}
		ctx, cancel := context.WithCancel(t.Context())
		go r.Loop(ctx)
		time.Sleep(50 * time.Second)
		if n := runs.Load(); n != 10 {
			t.Errorf("%d runs in 50 s at a period of 5 s and 0.1 s a run", n)
		}
		if s, _ := r.Status(); s != StateActive {
			t.Errorf("after good runs: %s", s)
		}
		for range 100 {
			r.Poke()
			go func() {
				_ = r.Exclusive(ctx, func(context.Context) { most.Store(max(most.Load(), running.Add(1))); running.Add(-1) })
			}()
		}
		time.Sleep(time.Second)
		if most.Load() != 1 {
			t.Errorf("%d runs at once", most.Load())
		}
		fail.Store(true)
		time.Sleep(time.Minute)
		if s, p := r.Status(); s != StateInError || len(p) != 1 {
			t.Errorf("after bad runs: %s %v", s, p)
		}
		before := runs.Load()
		time.Sleep(150 * time.Second)
		if n := runs.Load() - before; n < 9 || n > 11 {
			t.Errorf("%d runs in 150 s of failures, want one each 15 s", n)
		}
		fail.Store(false)
		time.Sleep(time.Minute)
		cancel()
		synctest.Wait()
		if want := []string{"ACTIVE IN_ERROR TIMEOUT_ERROR", "IN_ERROR ACTIVE "}; !slices.Equal(told, want) {
			t.Errorf("told %q, want %q", told, want)
		}
	})
}

func TestRunnerStatusExplainsWhyItDoesNotRun(t *testing.T) {
	ran := false
	for _, c := range []struct {
		order Conditions
		want  string
		texts int
	}{
		{Conditions{}, StateNotConfigured, 0},
		{Conditions{Enabled: true, Missing: "set filters"}, StateNotConfigured, 1},
		{Conditions{Enabled: true, Blocked: StateLinkPaused}, StateLinkPaused, 0},
		{Conditions{Enabled: true, Blocked: StateLinkFailed}, StateLinkFailed, 0},
	} {
		r := NewRunner("x", func() Conditions { return c.order }, func(context.Context) Result { ran = true; return Result{} }, nil)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { r.Loop(ctx); close(done) }()
		r.Poke()
		if s, p := r.Status(); s != c.want || len(p) != c.texts {
			t.Errorf("%+v: %s %v", c.order, s, p)
		}
		cancel()
		<-done
	}
	if ran {
		t.Error("a task ran that must not")
	}
}

func TestNumberOfProblemsIsLimited(t *testing.T) {
	many := make([]mirror.Problem, 500)
	got := bound(many)
	if len(got) != problemsMax+1 || got[problemsMax].Code != "SUPPRESSED_ERRORS" {
		t.Errorf("%d problems kept", len(got))
	}
}

func TestACLSync(t *testing.T) {
	a := aclplan.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: "t", Principal: "User:u", Host: "*", Operation: "READ", Permission: "ALLOW"}
	h, s := &fakeHere{}, newSource(t)
	none := func() string { return "" }
	acls := &ACLs{Source: s.get, Here: h, Match: func() func(aclplan.ACL) bool { return func(aclplan.ACL) bool { return true } }, TopicPrefix: none, GroupPrefix: none}
	if res := acls.Run(t.Context()); res.Err == nil || res.Problems[0].Code != "SECURITY_DISABLED_ERROR" {
		t.Errorf("%+v", res)
	}
	s.Authorize("ANONYMOUS")
	s.Grant(a)
	if res := acls.Run(t.Context()); res.Err != nil || res.Changed != 1 || len(h.copied) != 1 {
		t.Errorf("%+v, here %v", res, h.copied)
	}
	if res := acls.Run(t.Context()); res.Changed != 0 {
		t.Errorf("a second round changes %d", res.Changed)
	}
	s.Revoke(s.ACLs()...)
	if res := acls.Run(t.Context()); res.Changed != 1 || len(h.copied) != 0 {
		t.Errorf("an ACL that went at the source: %+v, here %v", res, h.copied)
	}
	// A single response deletes nothing. A broker that is starting returns too few ACLs, and a deleted DENY would grant access.
	deny := a
	deny.Principal, deny.Permission = "User:mallory", "DENY"
	s.Grant(a, deny)
	if res := acls.Run(t.Context()); res.Changed != 2 {
		t.Errorf("both come over: %+v", res)
	}
	s.Revoke(a, deny)
	s.after(kmsg.DescribeACLs, sync.OnceFunc(func() { s.Grant(a, deny) }))
	if res := acls.Run(t.Context()); res.Changed != 0 || len(h.copied) != 2 {
		t.Errorf("one empty answer: %+v, here %v", res, h.copied)
	}
	s.Revoke(s.ACLs()...)
	if res := acls.Run(t.Context()); res.Changed != 2 || len(h.copied) != 0 {
		t.Errorf("two empty answers: %+v, here %v", res, h.copied)
	}
	var many []aclplan.ACL
	for i := range aclsMax + 1 {
		a.Resource = fmt.Sprint(i)
		many = append(many, a)
	}
	s.Grant(many...)
	if res := acls.Run(t.Context()); res.Changed != 0 || res.Problems[0].Code != "ACL_LIMIT_EXCEEDED" || len(h.copied) != 0 {
		t.Errorf("too many: %d changed, %v", res.Changed, res.Problems)
	}
	// Deletions do not count as new ACLs, so a source with many ACLs can delete half of them.
	s.Revoke(many[aclsMax:]...)
	if res := acls.Run(t.Context()); res.Changed != aclsMax || len(res.Problems) != 0 {
		t.Errorf("as many as may be: %d changed, %v", res.Changed, res.Problems)
	}
	s.Revoke(many[aclsMax/2:]...)
	if res := acls.Run(t.Context()); res.Changed != aclsMax/2 || len(h.copied) != aclsMax/2 || len(res.Problems) != 0 {
		t.Errorf("half are removed: %d changed, %d here, %v", res.Changed, len(h.copied), res.Problems)
	}
}

// The mirror topic is paused, or its fetchers have not noticed yet. After a failover, the group would skip the records from 20 to 80.
func TestOffsetsOfARecreatedSourceTopicAreNotCopied(t *testing.T) {
	id := kafka.NewTopicID()
	h := &fakeHere{end: 90, mirrors: []Mirror{
		{Topic: "anew", Source: "anew", SourceID: id, Partitions: 1}, {Topic: "kept", Source: "kept", SourceID: id, Partitions: 1},
	}}
	s := newSource(t)
	s.Create("anew", id, 1)
	s.Create("kept", id, 1)
	s.commit("anew", 20, "a")
	o := &Offsets{Source: s.get, Here: h, Matches: everyGroup, Prefix: func() string { return "" }}
	o.Run(t.Context())
	s.Create("anew", kafka.NewTopicID(), 1)
	s.commit("anew", 80, "a")
	s.commit("kept", 5, "b")
	o.Run(t.Context())
	if h.commits["a"][kafka.TopicPartition{Topic: "anew"}].Offset != 20 || h.commits["b"][kafka.TopicPartition{Topic: "kept"}].Offset != 5 {
		t.Errorf("commits %v", h.commits)
	}
	s.commit("kept", 6, "b")
	o.Hurried = func() bool { return true }
	o.Source = func() (Source, error) { return withoutTopics{s.client}, nil }
	if res := o.Run(t.Context()); res.Err != nil || res.Changed == 0 {
		t.Errorf("%+v", res)
	}
}

type withoutTopics struct{ Source }

func (withoutTopics) Topics(context.Context, []string) ([]source.Topic, error) {
	return nil, errors.New("a reversal waits for one more round trip")
}

// A reversal warns with this error that groups will read some records again.
func TestSyncGroupsReportsAGroupThatItCouldNotRead(t *testing.T) {
	h := &fakeHere{end: 90, mirrors: []Mirror{{Topic: "t", Source: "t", Partitions: 1}}}
	s := newSource(t, "t")
	s.commit("t", 20, "other")
	s.refuseOffsets(map[string]kafka.ErrorCode{"moving": kafka.NotCoordinator})
	o := &Offsets{Source: s.get, Here: h, Matches: everyGroup, Prefix: func() string { return "" }}
	_, counts, err := o.SyncGroups(t.Context(), h.mirrors, []string{"moving", "other"})
	if err == nil || !strings.Contains(err.Error(), "moving") || counts.Written != 1 {
		t.Errorf("%d offsets were written: %v", counts.Written, err)
	}
}

// Without its configs, nothing shows that a topic is a mirror of one of this cluster.
func TestAutoCreateWithAPrefixWaitsForTheConfigsOfATopic(t *testing.T) {
	filters, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	h := &fakeHere{}
	s := newSource(t, "a", "denied", "e_t")
	s.describe(nil, map[string]kafka.ErrorCode{"denied": kafka.TopicAuthorizationFailed, "e_t": kafka.UnknownTopicOrPartition})
	a := &AutoCreate{Source: s.get, Here: h, Prefix: func() string { return "w_" }, Filters: func() config.Filters { return filters }}
	if res := a.Run(t.Context()); !slices.Equal(h.created, []string{"a"}) || len(res.Problems) != 1 {
		t.Errorf("created %v: %+v", h.created, res)
	}
}
