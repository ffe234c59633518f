package broker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
	"github.com/hawserio/hawser/test/stubtest"
)

// withACLs makes a broker keep ACLs and allows everything to these tests.
var withACLs = map[string]string{
	"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
}

// oneAddress is a cluster that copies all it can from cluster A, which shares its address with cluster B.
type oneAddress struct {
	t       *testing.T
	a, b, d *site
	at      *stubtest.Address
}

func newOneAddress(t *testing.T) *oneAddress {
	t.Helper()
	o := &oneAddress{t: t, a: newSiteWith(t, "A", withACLs), b: newSiteWith(t, "B", withACLs), d: newSiteWith(t, "D", withACLs)}
	o.at = stubtest.NewAddress(t, o.a.b.KafkaAddress())
	for _, s := range []*site{o.a, o.b} {
		s.create("t", 2)
		s.create("of-"+s.name, 1)
		s.must(s.put("t", 2, 5, "of-"+s.name))
		s.must(s.put("of-"+s.name, 1, 5, "of-"+s.name))
		acls := kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead).Allow("User:of-" + s.name).AllowHosts()
		_, err := kadm.NewClient(s.kgo).CreateACLs(within(t), acls)
		s.must(err)
	}
	commitAt(t, o.a, "g", 1)
	commitAt(t, o.b, "g", 4)
	o.link()
	return o
}

func (o *oneAddress) link() {
	o.t.Helper()
	set := func(name, value string) api.ConfigData { return api.ConfigData{Name: name, Value: &value} }
	made, err := o.d.rest.CreateLink(within(o.t), rest.NewLink{Name: "ab", Body: api.CreateLinkRequest{Configs: []api.ConfigData{
		set("bootstrap.servers", o.at.String()),
		set("bootstrap.address.map", o.a.b.KafkaAddress()+"="+o.at.String()+","+o.b.b.KafkaAddress()+"="+o.at.String()),
		set("auto.create.mirror.topics.enable", "true"), set("auto.create.mirror.topics.interval.ms", "1000"),
		set("auto.create.mirror.topics.filters", `{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`),
		set("consumer.offset.sync.enable", "true"), set("consumer.offset.sync.ms", "1000"),
		set("consumer.offset.group.filters", `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`),
		set("acl.sync.enable", "true"), set("acl.sync.ms", "1000"),
		set("acl.filters", `{"aclFilters":[{"resourceFilter":{"resourceType":"any","patternType":"any"},"accessFilter":{"operation":"any","permissionType":"any"}}]}`),
		set("topic.config.sync.ms", "1000"), set("metadata.max.age.ms", "1000"), set("availability.check.ms", "1000"),
	}}})
	o.d.must(err)
	if len(made.Warnings) > 0 {
		o.t.Errorf("the link to a hawser has the limitations %q", made.Warnings)
	}
}

// state waits until the link is shown so, and says why.
func (o *oneAddress) state(want string) api.Link {
	o.t.Helper()
	var last api.Link
	eventually.Within(o.t, 30*time.Second, "the link is "+want, func() (bool, string) {
		var err error
		last, err = o.d.rest.Link(within(o.t), "ab")
		return err == nil && last.LinkState == want, last.LinkState + " " + last.LinkError
	})
	return last
}

// arrives waits until a new mirror topic has a record.
func (o *oneAddress) arrives(topic string) {
	o.t.Helper()
	eventually.Within(o.t, 20*time.Second, "D has a record of "+topic, func() (bool, error) {
		ends, err := kadm.NewClient(o.d.kgo).ListEndOffsets(within(o.t), topic)
		return err == nil && ends[topic][0].Offset > 0, err // its partition may be about to open
	})
}

// onlyOfA looks for anything of B's on D.
func (o *oneAddress) onlyOfA() {
	o.t.Helper()
	admin := kadm.NewClient(o.d.kgo)
	topics, err := admin.ListTopics(within(o.t))
	o.d.must(err)
	for _, name := range topics.Names() {
		if strings.Contains(name, "of-B") {
			o.t.Fatalf("D has B's topic %s", name)
		}
	}
	acls, err := o.d.rest.ACLs(within(o.t), api.CreateACLRequest{ResourceType: "ANY", PatternType: "ANY", Operation: "ANY", Permission: "ANY"})
	o.d.must(err)
	if !slices.ContainsFunc(acls, func(acl api.ACL) bool { return acl.Principal == "User:of-A" }) ||
		slices.ContainsFunc(acls, func(acl api.ACL) bool { return acl.Principal == "User:of-B" }) {
		o.t.Fatalf("D has the ACLs %+v, want A's", acls)
	}
	if at := committedAt(o.t, o.d, "g"); at != 1 {
		o.t.Fatalf("D has the group at %d, want 1 as A", at)
	}
	mirrors, err := o.d.rest.Mirrors(within(o.t), "ab", "")
	o.d.must(err)
	for _, m := range mirrors {
		if m.MirrorStatus == "FAILED" {
			o.t.Fatalf("mirror topic %s is FAILED: %s", m.MirrorTopicName, m.MirrorTopicErrorMessage)
		}
	}
}

// load writes to a cluster until the test has seen enough.
func load(ctx context.Context, t *testing.T, s *site) {
	c := client(t, s.b, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	for i := 0; ctx.Err() == nil; i++ {
		topic := []string{"t", "of-" + s.name}[i%2]
		err := c.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "of-%s-load-%d", s.name, i)}).FirstErr()
		if err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", s.name, err)
			return
		}
	}
}

// Clusters A and B take turns at the address of one link, under load, while every task runs each second. Nothing of B is copied. The link
// reports the cause, and continues when A is back. HAWSER_CLUSTER_TURNS is the number of turns of B.
func TestAnotherClusterAtTheAddressIsNotCopied(t *testing.T) {
	tier.Long(t, "it waits for real timeouts")
	t.Parallel()
	turns, random := tier.Rounds(t, "HAWSER_CLUSTER_TURNS", 5, 50), tier.Rand(t)
	o := newOneAddress(t)
	o.d.status("t", "ACTIVE")
	o.d.status("of-A", "ACTIVE")
	eventually.True(t, "the committed offset is synced", func() bool { return committedAt(t, o.d, "g") == 1 })
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for _, s := range []*site{o.a, o.b} {
		writers.Go(func() { load(ctx, t, s) })
	}
	for turn := range turns {
		for range random.IntN(4) { // too short to be noticed: requests are tried again at the other cluster
			o.at.Move(o.b.b.KafkaAddress())
			o.at.Move(o.a.b.KafkaAddress())
		}
		o.at.Move(o.b.b.KafkaAddress())
		o.b.create(fmt.Sprintf("of-B-%d", turn), 1)
		if link := o.state("FAILED"); link.LinkError != "MISCONFIGURATION_ERROR" || link.LinkErrorMessage == nil ||
			!strings.Contains(strings.ToLower(*link.LinkErrorMessage), "this address belongs to another cluster") ||
			!strings.Contains(*link.LinkErrorMessage, o.a.b.ClusterID()) || !strings.Contains(*link.LinkErrorMessage, o.b.b.ClusterID()) {
			t.Fatalf("the link says %s %v", link.LinkError, *link.LinkErrorMessage)
		}
		o.onlyOfA()
		o.at.Move(o.a.b.KafkaAddress())
		o.state("ACTIVE")
		name := fmt.Sprintf("of-A-%d", turn)
		o.a.create(name, 1)
		o.a.must(o.a.put(name, 1, 1, "of-A"))
		o.d.status(name, "ACTIVE") // the tasks run again
		o.arrives(name)
		o.onlyOfA()
	}
	cancel()
	writers.Wait()
	level(t, o.a, o.d, "t")
	same(t, o.a, o.d, "t", 2)
	for p := range int32(2) {
		for _, value := range o.d.values("t", p) {
			if strings.Contains(value, "of-B") {
				t.Fatalf("D has B's record %s", value)
			}
		}
	}
}
