package link

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/meta"
)

func TestGroupOffsetAboveMirrorEndIsClamped(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyGroupFilters, `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.mirror("l", "t")
		r.part("t", 0).grow(90)
		r.source.commit("a", "t", 0, 80)
		r.source.commit("b", "t", 0, 95)
		r.source.commit("zero", "t", 0, 0)
		r.source.commit("none", "t", 0, -1)
		r.eventually("offsets are synced", func() bool {
			a, _ := r.commits.get("a", "t", 0)
			b, _ := r.commits.get("b", "t", 0)
			zero, is := r.commits.get("zero", "t", 0)
			return a == 80 && b == 90 && zero == 0 && is
		})
		if _, is := r.commits.get("none", "t", 0); is {
			t.Error("an offset of -1 was copied")
		}
		// nothing changes, nothing is written.
		n := r.commits.written()
		r.rounds(kmsg.ListGroups)
		if got := r.commits.written(); got != n {
			t.Errorf("%d offsets were written though nothing changed", got-n)
		}
		r.source.commit("a", "t", 0, 10)
		r.eventually("an offset goes back", func() bool { a, _ := r.commits.get("a", "t", 0); return a == 10 })
	})
}

// TestOffsetsComeOverWhenAMirrorHasCaughtUp: a mirror that was just made does not wait for the next round of offsets.
func TestOffsetsComeOverWhenAMirrorHasCaughtUp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 2)
		r.source.commit("a", "t", 0, 80)
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyOffsetSyncMs, "3600000", settings.KeyGroupFilters, `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.eventually("the first round is over, before there is a mirror", func() bool { return r.taskState(task.ConsumerOffsetSync) == task.StateActive })
		r.mirror("l", "t")
		r.part("t", 0).grow(90)
		r.eventually("t is fetched", func() bool { return r.pool().fetches("t") == 2 })
		caughtUp := func(p int32) {
			pool := r.pool()
			pool.mu.Lock()
			pool.status[kafka.TopicPartition{Topic: "t", Partition: p}] = fetcher.Status{CaughtUp: time.Now()}
			pool.mu.Unlock()
		}
		caughtUp(0)
		caughtUp(1)
		r.eventually("the offset is here", func() bool { at, _ := r.commits.get("a", "t", 0); return at == 80 })
	})
}

func (r *rig) taskState(name string) string {
	info, _ := r.links.Describe("l")
	return info.Tasks[slices.IndexFunc(info.Tasks, func(one Task) bool { return one.Name == name })].State
}

func TestGroupInUseIsSkippedAndReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.commits.members["busy"] = true
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyGroupFilters, `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.mirror("l", "t")
		r.part("t", 0).grow(100)
		r.source.commit("busy", "t", 0, 60)
		r.source.commit("idle", "t", 0, 60)
		r.eventually("the other group goes on", func() bool { o, _ := r.commits.get("idle", "t", 0); return o == 60 })
		r.eventually("the task tells", func() bool {
			info, _ := r.links.Describe("l")
			i := slices.IndexFunc(info.Tasks, func(one Task) bool { return one.Name == task.ConsumerOffsetSync })
			return info.Tasks[i].State == task.StateInError && info.Tasks[i].Errors[0].Code == "CONSUMER_GROUP_IN_USE_ERROR"
		})
	})
}

// TestLateSyncDoesNotPassTheClamp checks rule G1.
func TestLateSyncDoesNotPassTheClamp(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		if late := lateSync(r); late != "" {
			t.Error(late)
		}
	})
}

func lateSync(r *rig) string {
	held, free, written := make(chan struct{}), make(chan struct{}), make(chan int, 1)
	var once sync.Once
	r.commits.before = func() { once.Do(func() { close(held); <-free }) }
	r.commits.after = func(n int) {
		select {
		case written <- n:
		default:
		}
	}
	r.source.topic("t", 1)
	r.link("l", settings.KeyOffsetSync, "true", settings.KeyGroupFilters, everyGroup)
	r.mirror("l", "t")
	r.part("t", 0).grow(90)
	r.commits.set("late", "t", 0, 95) // as if an older sync had brought it
	r.source.commit("g", "t", 0, 85)
	<-held
	r.obeyed("l", Failover, "t")
	r.state("t", mirror.Stopped)
	close(free)
	if n := <-written; n != 0 {
		return fmt.Sprintf("%d offsets of a sync from before the stop were written", n)
	}
	if _, is := r.commits.get("g", "t", 0); is {
		return "the late offset is there"
	}
	if o, _ := r.commits.get("late", "t", 0); o > 90 {
		return fmt.Sprintf("a group stands at %d, the mirror stopped at 90", o)
	}
	return ""
}

func TestPartitionsAddedOnTheSource(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 3)
		r.link("l", settings.KeyStartSpec, "latest")
		r.source.end("t", 0, 50)
		r.mirror("l", "t")
		r.source.topic("t", 12, "retention.ms", "1000")
		r.source.end("t", 11, 50)
		r.eventually("twelve are fetched", func() bool { return r.pool().fetches("t") == 12 })
		if a, b := r.part("t", 0).Offsets(), r.part("t", 11).Offsets(); a.LogStart != 50 || b.LogStart != 0 {
			t.Errorf("first partition begins at %d, want 50 by the spec; a new one at %d, want the source's start", a.LogStart, b.LogStart)
		}
		r.eventually("configs follow", func() bool { return r.meta.Image().TopicByName("t").Configs["retention.ms"] == "1000" })
		r.eventually("the open partitions are told", func() bool { return slices.Contains(r.traced(), "configure t") })
	})
}

func TestNoWritesWhenNothingChanged(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 2)
		r.link("l")
		r.mirror("l", "t")
		r.rounds(kmsg.DescribeConfigs)
		rev := r.meta.Image().Revision
		r.rounds(kmsg.DescribeConfigs)
		if now := r.meta.Image().Revision; now != rev {
			t.Errorf("metadata went from revision %d to %d", rev, now)
		}
	})
}

func TestValuesThatAreNotTakenAreSkippedOneByOne(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l", settings.KeyConfigInclude, strings.Join(append(config.AlwaysSynced(), "retention.ms", "segment.bytes"), ","))
		r.mirror("l", "t")
		r.source.topic("t", 1, "retention.ms", "abc", "cleanup.policy", "compact", "max.message.bytes", "2000000")
		r.eventually("the good ones are taken", func() bool {
			c := r.meta.Image().TopicByName("t").Configs
			return c["cleanup.policy"] == "compact" && c["max.message.bytes"] == "2000000" && c["retention.ms"] == "604800000"
		})
		r.eventually("the task names the bad one", func() bool {
			info, _ := r.links.Describe("l")
			return info.Tasks[0].State == task.StateInError && strings.Contains(info.Tasks[0].Errors[0].Text, "retention.ms=abc")
		})
		if r.pool().fetches("t") != 1 {
			t.Error("data does not flow")
		}
	})
}

// TestAutoCreateRunsAtOnceWhenItIsSwitchedOn has rounds an hour apart: only the switch and the filters can have set one off.
func TestAutoCreateRunsAtOnceWhenItIsSwitchedOn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("a", 1)
		r.source.topic("b", 1)
		r.link("l", settings.KeyAutoCreateMs, "3600000")
		take := func(prefix string) *string {
			text := `{"topicFilters":[{"name":"` + prefix + `","patternType":"PREFIXED","filterType":"INCLUDE"}]}`
			return &text
		}
		on := "true"
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyAutoCreate, Value: &on}, {Name: settings.KeyTopicFilters, Value: take("a")}}, false); err != nil {
			t.Fatal(err)
		}
		r.eventually("switched on, it takes what its filters name", func() bool { return r.pool().fetches("a") == 1 })
		if r.pool().fetches("b") != 0 {
			t.Error("b is mirrored")
		}
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyTopicFilters, Value: take("b")}}, false); err != nil {
			t.Fatal(err)
		}
		r.eventually("with other filters it takes what they name", func() bool { return r.pool().fetches("b") == 1 })
	})
}

func TestAutoCreate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		for _, n := range []string{"a", "b", "c", "__consumer_offsets", "_schemas", "_confluent-x", "tmp.x"} {
			r.source.topic(n, 1)
		}
		taken := &meta.Topic{ID: kafka.NewTopicID(), Name: "a", Partitions: 1}
		if err := r.meta.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutTopic(taken)}, nil }); err != nil {
			t.Fatal(err)
		}
		r.link("l", settings.KeyAutoCreate, "true", settings.KeyTopicFilters, `{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"},{"name":"tmp","patternType":"PREFIXED","filterType":"EXCLUDE"}]}`)
		r.eventually("the free ones are mirrored", func() bool { return r.pool().fetches("b") == 1 && r.pool().fetches("c") == 1 })
		r.eventually("the taken one is reported", func() bool {
			info, _ := r.links.Describe("l")
			i := slices.IndexFunc(info.Tasks, func(one Task) bool { return one.Name == task.AutoCreateMirror })
			return len(info.Tasks[i].Errors) == 1 && info.Tasks[i].Errors[0].Code == "TOPIC_EXISTS_ERROR"
		})
		info, _ := r.links.Describe("l")
		if !slices.Equal(info.Topics, []string{"b", "c"}) {
			t.Errorf("mirrors %v, want b and c", info.Topics)
		}
		if err := r.meta.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
			return []meta.Change{meta.DeleteTopic(taken.ID, taken.Name)}, nil
		}); err != nil {
			t.Fatal(err)
		}
		r.eventually("and mirrored once it is free", func() bool { return r.pool().fetches("a") == 1 })
		off := "false"
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyAutoCreate, Value: &off}}, false); err != nil {
			t.Fatal(err)
		}
		if set := r.meta.Image().LinkByName("l").Configs; set[settings.KeyTopicFilters] != "" {
			t.Error("turning it off does not clear the filters")
		}
	})
}

func TestACLsAreCopiedAndMarkedAsTheLinks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		acl := func(principal string) aclplan.ACL {
			return aclplan.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: "t", Principal: principal, Host: "*", Operation: "READ", Permission: "ALLOW"}
		}
		r.source.Grant(acl("User:a"), acl("User:b"))
		local := &meta.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: "t", Principal: "User:local", Host: "*", Operation: "READ", Permission: "ALLOW"}
		if err := r.meta.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutACL(local)}, nil }); err != nil {
			t.Fatal(err)
		}
		r.link("l", settings.KeyACLSync, "true", settings.KeyACLSyncMs, "100", settings.KeyACLFilters, `{"aclFilters":[{"resourceFilter":{"resourceType":"topic"},"accessFilter":{"principal":"User:a"}}]}`)
		r.eventually("the ACL that the filter takes is here", func() bool { return len(r.meta.Image().ACLs) == 2 })
		for _, a := range r.meta.Image().ACLs {
			if ours := a.Link == r.meta.Image().LinkIDs["l"]; ours != (a.Principal == "User:a") {
				t.Errorf("%+v is marked as the link's: %v", a, ours)
			}
		}
		lie(r.source, math.MaxInt, noAuthorizer)
		r.source.Revoke(acl("User:a"))
		r.eventually("a source without an authorizer is told", func() bool {
			info, _ := r.links.Describe("l")
			i := slices.IndexFunc(info.Tasks, func(one Task) bool { return one.Name == task.ACLSync })
			return len(info.Tasks[i].Errors) == 1 && info.Tasks[i].Errors[0].Code == "SECURITY_DISABLED_ERROR"
		})
		if n := len(r.meta.Image().ACLs); n != 2 {
			t.Errorf("%d ACLs after an error, want 2", n)
		}
		lie(r.source, 0, noAuthorizer)
		r.eventually("what went at the source goes here", func() bool { return len(r.meta.Image().ACLs) == 1 })
	})
}

func noAuthorizer(resp *kmsg.DescribeACLsResponse) { resp.ErrorCode = int16(kafka.SecurityDisabled) }

// Two clusters sync ACLs from each other, over one link or two. An ACL that is deleted where it was created disappears on both. If its
// copy were synced back, nobody could ever delete it.
func TestACLsThatAreCopiedBothWaysCanBeRemoved(t *testing.T) {
	for _, mode := range []string{protocol.Bidirectional, protocol.Destination} {
		t.Run(mode, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				a, b := newPair(t)
				shown := func(r *rig) (list []aclplan.ACL) {
					for _, one := range r.meta.Image().ACLs {
						list = append(list, aclplan.ACL{ResourceType: one.ResourceType, PatternType: one.PatternType, Resource: one.Resource,
							Principal: one.Principal, Host: one.Host, Operation: one.Operation, Permission: one.Permission})
					}
					return list
				}
				for r, other := range map[*rig]*rig{a: b, b: a} {
					r.source.before(kmsg.DescribeACLs, func() {
						r.source.Revoke(r.source.ACLs()...)
						r.source.Grant(shown(other)...)
					})
				}
				right := &meta.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: "t", Principal: "User:eve", Host: "*", Operation: "READ", Permission: "ALLOW"}
				change := func(changes ...meta.Change) {
					t.Helper()
					if err := a.meta.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return changes, nil }); err != nil {
						t.Fatal(err)
					}
				}
				change(meta.PutACL(right))
				for _, r := range []*rig{a, b} {
					r.link("l", settings.KeyMode, mode, settings.KeyACLSync, "true", settings.KeyACLSyncMs, "100", settings.KeyACLFilters, `{"aclFilters":[{"resourceFilter":{"resourceType":"any"},"accessFilter":{}}]}`)
				}
				b.eventually("b has the copy", func() bool { return len(b.meta.Image().ACLs) == 1 })
				if own := a.meta.Image().ACLs[right.Key()]; own == nil || !own.Link.IsZero() {
					t.Errorf("a's own is %+v", own)
				}
				// While b cannot follow, a looks at b twice.
				lie(b.source, math.MaxInt, noAuthorizer)
				change(meta.DeleteACL(right))
				a.rounds(kmsg.DescribeACLs)
				if back := len(a.meta.Image().ACLs); back != 0 {
					t.Errorf("a has taken its own ACL back from b: %d are there", back)
				}
				lie(b.source, 0, noAuthorizer)
				b.eventually("the copy goes with what it was copied from", func() bool { return len(b.meta.Image().ACLs) == 0 })
			})
		})
	}
}

// A partition that could not be opened says that it is empty: no group's offset goes back to 0 for that, neither by a sync nor by a stop.
func TestOffsetsOnAPartitionOutOfServiceStay(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 2)
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyGroupFilters, `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.mirror("l", "t")
		broken := kafka.Errorf(kafka.KafkaStorageError, "the log is corrupt")
		part := r.part("t", 0)
		part.mu.Lock()
		part.err = broken
		part.mu.Unlock()
		r.part("t", 1).grow(90)
		r.commits.set("a", "t", 0, 80)
		r.source.commit("a", "t", 0, 85)
		r.source.commit("a", "t", 1, 70)
		r.eventually("the other partition's offset is synced", func() bool { at, _ := r.commits.get("a", "t", 1); return at == 70 })
		if at, _ := r.commits.get("a", "t", 0); at != 80 {
			t.Errorf("a sync moved the offset from 80 to %d", at)
		}
		m := stored.Mirror{Topic: r.meta.Image().Topics[r.meta.Image().TopicIDs["t"]]}
		states, err := leaders.States(t.Context(), r.links.broker, leaders.Of(m))
		if err != nil {
			t.Fatal(err)
		}
		ends, _ := failover.Ends(r.meta.Image(), m, states[m.Topic.ID])
		if ends[0] != math.MaxInt64 || ends[1] != 90 {
			t.Errorf("a stop clamps to %v", ends)
		}
	})
}
