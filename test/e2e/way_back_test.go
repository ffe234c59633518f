//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// checks runs the check of the link "east" until it prints some texts. Other findings decide about its exit code.
func (h *Hawser) checks(texts ...string) {
	h.t.Helper()
	eventually.Within(h.t, pushPatience, fmt.Sprintf("the check says %q", texts), func() (bool, string) {
		out, _ := h.CLI("link", "check", "east")
		for _, text := range texts {
			if !strings.Contains(out, text) {
				return false, out
			}
		}
		return true, out
	})
}

// tries runs the trial of the link "east", and expects some texts.
func (h *Hawser) tries(flags string, texts ...string) string {
	h.t.Helper()
	out, _ := h.CLI(strings.Fields("link check east --try-failback " + flags)...)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			h.t.Fatalf("the trial does not say %q:\n%s", text, out)
		}
	}
	return out
}

func (h *Hawser) scratchTopic(link string) string {
	return fmt.Sprint("hawser.probe.", h.Must("GET", h.path("/links/%s", link), nil)["cluster_link_id"])
}

func TestLinkCheck_TellsAndTriesTheWayBack(t *testing.T) {
	t.Parallel()
	k, topic := GuardedKafka(t), again("wayback")
	source, h := Client(t, k.Bootstrap()), StartHawser(t)
	CreateTopic(t, source, topic, 1, 1, nil)
	fenceUsers(t, source, topic)
	h.says(0, "link create east --allow-anonymous * --source-bootstrap-server "+k.Logins()+" --config "+loginFile(t, topic+"-link"))
	h.says(0, "mirror create --link east --wait "+topic)
	h.checks("Way back: a failback at the same offsets", "It needs more permissions", "NO_FAILBACK_PERMISSION", "It was not tried")
	h.says(1, "link check east --dry-run", "Add --try-failback")
	scratch := h.scratchTopic("east")
	isClean := func(acls string) {
		t.Helper()
		_, _, _, err := leader(testContext(t), source, scratch, 0)
		if got := fmt.Sprint(topicACLs(t, source, scratch)); err == nil || got != acls {
			t.Fatalf("the scratch topic has the ACLs %s, and the error %v", got, err)
		}
	}

	admin := "--admin-config " + loginFile(t, topic+"-admin")
	allowOn(t, source, kadm.NewACLs().Topics(scratch), topic+"-admin", kadm.OpCreate, kadm.OpRead, kadm.OpWrite, kadm.OpAlterConfigs)
	h.tries(admin, "The trial has no result", "lacks DELETE")
	allowOn(t, source, kadm.NewACLs().Topics(scratch), topic+"-admin", kadm.OpDelete)
	eventually.Within(t, pushPatience, "the dry run passes", func() (bool, string) {
		out := h.tries(admin + " --dry-run")
		return strings.Contains(out, "Create the scratch topic '"+scratch) && strings.Contains(out, "Add the ACL"), out
	})
	granted := fmt.Sprint(topicACLs(t, source, scratch))                               // Kafka lists a new ACL only once it is in effect
	h.tries(admin+" --principal User:wrong", "The trial has no result", "--principal") // the lock keeps the real one out
	isClean(granted)
	h.checks("It was not tried")

	const result = "ago: a failback at the same offsets, with a lock, as User:"
	h.tries(admin, "Create the scratch topic", result+topic+"-admin")
	isClean(granted)
	if log, _ := os.ReadFile(filepath.Join(h.data(), "audit.log")); !strings.Contains(string(log), "try-failback") {
		t.Error("the trial has no audit entry")
	}
	h.says(0, "link update east --no-validate --config bootstrap.address.map="+k.Logins()+"="+refusing(t, k))
	h.Stop()
	h.Start()
	h.checks("SOURCE_NOT_READ", "Way back: a failback at the same offsets", result)
}

func TestOtherKafkaVersionsTakeAPushAndAFailback(t *testing.T) {
	tier.Nightly(t, "it needs four other versions of Kafka")
	t.Parallel()
	for _, c := range []struct {
		version, libs         string
		zooKeeper, alterMarks bool
	}{
		{"2.8", "HAWSER_KAFKA28_SERVER_LIBS", true, false}, {"3.5", "HAWSER_KAFKA35_LIBS", false, false},
		{"3.9", "HAWSER_KAFKA39_LIBS", false, true}, {"4.4", "HAWSER_KAFKA44_LIBS", false, true},
	} {
		t.Run(c.version, func(t *testing.T) {
			k := NewKafka(t, KafkaOptions{Brokers: 1, Libs: tool(t, c.libs), ZooKeeper: c.zooKeeper, Guarded: []plainUser{{"link", "secret"}}})
			source, h := Client(t, k.Bootstrap()), StartHawser(t, eagerCleaner...)
			own := Client(t, h.Kafka)
			CreateTopic(t, source, "orders", 2, 1, map[string]string{"retention.ms": "-1"})
			allowOn(t, source, kadm.NewACLs().Topics("*"), "link", kadm.OpAll)
			allowOn(t, source, kadm.NewACLs().Groups("*"), "link", kadm.OpAll)
			allowOn(t, source, kadm.NewACLs().Clusters(), "link", kadm.OpAlter, kadm.OpDescribeConfigs)
			allowOn(t, source, kadm.NewACLs().Topics("orders"), "app", kadm.OpWrite)
			writeEveryKind(t, k.Bootstrap(), "orders", "before", 2)
			login := " --sync-groups * --config security.protocol=SASL_PLAINTEXT,sasl.mechanism=PLAIN,sasl.username=link,sasl.password=secret"
			h.says(0, "link create east --allow-anonymous * --source-bootstrap-server "+k.Logins()+login)
			h.says(0, "mirror create orders --link east --wait")
			if !c.alterMarks {
				h.checks("CLUSTER_ACTION on the cluster")
				h.tries("", "only with --translate-offsets", "FAILBACK_TRIAL_FAILED")
				allowOn(t, source, kadm.NewACLs().Clusters(), "link", kadm.OpClusterAction)
			}
			eventually.Within(t, pushPatience, "the trial passes", func() (bool, string) {
				out := h.tries("")
				return strings.Contains(out, "ago: a failback at the same offsets, with a lock") && !strings.Contains(out, "NO_FAILBACK"), out
			})

			h.says(0, "mirror failover --wait --offset-gap 500 orders")
			writeEveryKind(t, h.Kafka, "orders", "during", 2)
			commit(t, own, "billing", "orders", 600)
			want, acls := []string{seen(visible(t, h.Kafka, "orders", 0)), seen(visible(t, h.Kafka, "orders", 1))}, topicACLs(t, source, "orders")
			h.says(0, "mirror failback --wait orders", "DENY")
			for p, records := range want {
				sameText(t, records, seen(visible(t, k.Bootstrap(), "orders", int32(p))))
			}
			sameText(t, fmt.Sprint(600, acls, "map[retention.ms:-1]"),
				fmt.Sprint(committed(t, source, "billing", "orders"), topicACLs(t, source, "orders"), fmt.Sprint(setConfigs(t, source, "orders"))))

			CreateTopic(t, own, "pushed", 2, 1, map[string]string{"retention.ms": "-1", "message.timestamp.before.max.ms": "31536000000"})
			startAt(t, own, "pushed", 100_000)
			writeEveryKind(t, h.Kafka, "pushed", "new", 2)
			changelog(t, h, "compacted", 700, 20)
			h.says(0, "link create out --config promote.quiet.ms=0 --target-bootstrap-server "+k.Logins()+login)
			h.says(0, "push create --link out --wait pushed compacted", "without a key")
			h.says(0, "push complete --wait pushed compacted")
			for _, topic := range []string{"pushed", "compacted"} {
				for p := range int32(2) {
					sameText(t, seen(visible(t, h.Kafka, topic, p)), seen(visible(t, k.Bootstrap(), topic, p)))
				}
			}
		})
	}
}

// changelog creates a topic with 2 partitions. Compaction has left one offset in every spacing of them, and cannot remove more.
func changelog(t *testing.T, h *Hawser, topic string, keys, spacing int) {
	t.Helper()
	client := producerFor(t, h.Kafka)
	defer client.Close()
	CreateTopic(t, client, topic, 2, 1, map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"})
	written, first := 0, time.Now().Add(-time.Hour) // fillers need rising timestamps
	write := func(n int, key func(int) int) {
		var records []*kgo.Record
		for range n {
			for _, r := range toEach(topic, 2, fmt.Append(nil, "value-", written)) {
				r.Key, r.Timestamp = fmt.Append(nil, "key-", key(written)), first.Add(time.Duration(written)*time.Millisecond)
				records = append(records, r)
			}
			written++
		}
		produce(t, client, records...)
	}
	write(keys*spacing, func(n int) int { return n / spacing })
	eventually.Within(t, pushPatience, "the topic is compacted", func() (bool, int) {
		first = first.Add(time.Second)
		write(1, func(n int) int { return n }) // it ends the segment
		n := len(visible(t, h.Kafka, topic, 0)) + len(visible(t, h.Kafka, topic, 1))
		return n == 2*(keys+written-keys*spacing), n
	})
}

// The source goes from cleanup.policy=delete to compact,delete only by way of compact, as Confluent Cloud does, and refuses retention.ms.
func TestFailback_FinishesAlthoughConfigsAreRefused(t *testing.T) {
	tier.Nightly(t, "it needs a Kafka with a policy. The simulator has the same rules")
	t.Parallel()
	dir := libsWithPolicy(t, tool(t, "HAWSER_KAFKA_LIBS"), "StrictPolicy")
	armed := filepath.Join(dir, "armed")
	w := newPairTo(t, NewKafka(t, KafkaOptions{Brokers: 1, Libs: dir, Java: []string{"-Darmed=" + armed},
		Properties: []string{"alter.config.policy.class.name=StrictPolicy"}}), nil)
	CreateTopic(t, w.source, "orders", 1, 1, map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "5000000"})
	produce(t, w.source, keyed("orders", "before", "a")...)
	w.failOver("orders", 1, "")
	produce(t, w.mirror, keyed("orders", "during", "b")...)
	w.h.says(0, "mirror failback orders --recreate --force --no-lock --prepare --wait")
	sameText(t, "delete", setConfigs(t, w.source, "orders")["cleanup.policy"])
	fatal(t, os.WriteFile(armed, nil, 0o644))
	w.h.says(0, "mirror failback orders --no-lock --wait", "could not set retention.ms=5000000")
	if refused, _ := os.ReadFile(armed); !strings.Contains(string(refused), "set compact first") {
		t.Errorf("the policy has refused only %q", refused)
	}
	sameText(t, "map[cleanup.policy:compact,delete retention.ms:-1]", fmt.Sprint(setConfigs(t, w.source, "orders")))
	w.source = Client(t, w.k.Bootstrap()) // the topic has a new ID
	produce(t, w.source, keyed("orders", "after", "c")...)
	w.level("orders", 1)
}

// libsWithPolicy returns a folder with the jars of a Kafka, and one with a class of testdata.
func libsWithPolicy(t *testing.T, libs, class string) string {
	dir := t.TempDir()
	jars, err := filepath.Glob(filepath.Join(libs, "*.jar"))
	fatal(t, err)
	for _, jar := range jars {
		fatal(t, os.Symlink(jar, filepath.Join(dir, filepath.Base(jar))))
	}
	for _, line := range [][]string{{"javac", "-proc:none", "-cp", libs + "/*", "-d", dir, "testdata/" + class + ".java"},
		{"jar", "cf", filepath.Join(dir, "policy.jar"), "-C", dir, class + ".class"}} {
		if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line[0], err, out)
		}
	}
	return dir
}
