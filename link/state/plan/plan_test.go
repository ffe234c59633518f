package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
)

func TestSyncedConfigs(t *testing.T) {
	byDefault := Synced(nil)
	for _, c := range []struct {
		include []string
		name    string
		want    bool
	}{
		{nil, "cleanup.policy", true},
		{nil, "retention.ms", true},
		{nil, "compression.type", false},
		{nil, "min.insync.replicas", false},
		{[]string{"retention.ms"}, "max.message.bytes", true},
		{[]string{"retention.ms"}, "message.timestamp.before.max.ms", true},
		{[]string{"retention.ms"}, "retention.bytes", false},
		{[]string{"compression.type", " segment.ms "}, "compression.type", true},
		{[]string{"compression.type", " segment.ms "}, "segment.ms", true},
		{[]string{"min.insync.replicas"}, "min.insync.replicas", false},
		{[]string{"confluent.placement.constraints"}, "confluent.placement.constraints", false},
		{[]string{"confluent.value.schema.validation"}, "confluent.value.schema.validation", false},
		{[]string{"confluent.key.schema.validation"}, "confluent.key.schema.validation", false},
		{[]string{"confluent.tier.enable"}, "confluent.tier.enable", false},
		{[]string{"remote.storage.enable"}, "remote.storage.enable", false},
		{[]string{"local.retention.ms"}, "local.retention.ms", false},
		{[]string{"message.timestamp.difference.max.ms"}, "message.timestamp.difference.max.ms", false},
	} {
		if got := slices.Contains(Synced(c.include), c.name); got != c.want {
			t.Errorf("include %v: %s is synced: %v", c.include, c.name, got)
		}
	}
	for _, name := range []string{"retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms"} {
		if !slices.Contains(byDefault, name) || slices.Contains(Synced([]string{"segment.ms"}), name) {
			t.Errorf("%s follows by default: %v; with an include list without it: %v", name, slices.Contains(byDefault, name), slices.Contains(Synced([]string{"segment.ms"}), name))
		}
	}
	if len(byDefault) != len(config.AlwaysSynced())+len(config.DefaultSynced()) || !slices.IsSorted(byDefault) {
		t.Errorf("default: %v", byDefault)
	}
	if !FollowsLogStart(nil) || FollowsLogStart([]string{"retention.ms"}) || FollowsLogStart(config.AlwaysSynced()) {
		t.Error("log start follows the source only with both retentions synced")
	}
}

func TestReconfigure(t *testing.T) {
	taken := func(name, value string) error {
		if value == "bad" {
			return errors.New("not here")
		}
		return nil
	}
	source := map[string]string{"cleanup.policy": "compact", "max.message.bytes": "1", "retention.ms": "bad", "retention.bytes": "5", "message.timestamp.difference.max.ms": "77", "min.insync.replicas": "2"}
	set, skipped := Reconfigure(ConfigFacts{Source: source, Mirror: map[string]string{"max.message.bytes": "1", "retention.bytes": "9", "segment.ms": "3"}, Check: taken})
	want := map[string]string{"cleanup.policy": "compact", "retention.bytes": "5", timestampBefore: "77", timestampAfter: "77"}
	if !maps.Equal(set, want) {
		t.Errorf("set %v, want %v", set, want)
	}
	if len(skipped) != 1 || skipped[0].Name != "retention.ms" || skipped[0].Vital {
		t.Errorf("skipped %+v", skipped)
	}
	mirror := map[string]string{"max.message.bytes": "1"}
	maps.Copy(mirror, set)
	if again, _ := Reconfigure(ConfigFacts{Source: source, Mirror: mirror, Check: taken}); len(again) != 0 {
		t.Errorf("a second round sets %v", again)
	}
	_, skipped = Reconfigure(ConfigFacts{Source: map[string]string{"cleanup.policy": "bad"}, Check: taken})
	if len(skipped) != 1 || !skipped[0].Vital {
		t.Errorf("an always-synced value that is not taken: %+v", skipped)
	}
}

func TestSyncedConfigsCannotBeOverridden(t *testing.T) {
	if err := CheckOverrides(map[string]string{"min.insync.replicas": "1", "segment.ms": "1"}, nil); err != nil {
		t.Error(err)
	}
	err := CheckOverrides(map[string]string{"cleanup.policy": "compact"}, nil)
	if err == nil || strings.Contains(err.Error(), "topic.config.sync.include") {
		t.Errorf("an always-synced one cannot be left out: %v", err)
	}
	if err := CheckOverrides(map[string]string{"retention.ms": "1"}, nil); err == nil || !strings.Contains(err.Error(), "topic.config.sync.include") {
		t.Errorf("%v", err)
	}
	if err := CheckOverrides(map[string]string{"retention.ms": "1"}, config.AlwaysSynced()); err != nil {
		t.Error(err)
	}
}

func TestWiden(t *testing.T) {
	if to, p := Widen(12, 3); to != 12 || p.Code != "" {
		t.Error(to, p)
	}
	if to, p := Widen(3, 3); to != 3 || p.Code != "" {
		t.Error(to, p)
	}
	if to, p := Widen(2, 3); to != 3 || p.Code != codePartitionsFewer {
		t.Error(to, p)
	}
}

func TestOffsetsAreClampedToTheMirror(t *testing.T) {
	tp := func(p int32) kafka.TopicPartition { return kafka.TopicPartition{Topic: "s", Partition: p} }
	bound := func(at kafka.TopicPartition) (Bound, bool) {
		if at.Topic != "s" || at.Partition > 2 {
			return Bound{}, false
		}
		return Bound{Mirror: kafka.TopicPartition{Topic: "m", Partition: at.Partition}, Start: 10, End: 90}, true
	}
	mirror := kafka.TopicPartition{Topic: "m", Partition: 2}
	p := CopyOffsets([]Commit{{tp(0), 95, "x"}, {tp(1), 0, ""}, {tp(2), 50, "same"}, {tp(3), 50, ""}, {kafka.TopicPartition{Topic: "other"}, 1, ""}, {tp(0), -1, ""}}, bound,
		map[kafka.TopicPartition]Commit{mirror: {mirror, 50, "same"}})
	want := []Commit{{kafka.TopicPartition{Topic: "m"}, 90, "x"}, {kafka.TopicPartition{Topic: "m", Partition: 1}, 10, ""}}
	if !slices.Equal(p.Copies, want) || p.Lowered != 1 || p.Raised != 1 || p.Equal != 1 || p.Absent != 3 {
		t.Errorf("%+v", p)
	}
	p = CopyOffsets([]Commit{{tp(2), 40, "same"}}, bound, map[kafka.TopicPartition]Commit{mirror: {mirror, 80, "same"}})
	if len(p.Copies) != 1 || p.Copies[0].Offset != 40 {
		t.Errorf("an offset that went back: %+v", p)
	}
	p = CopyOffsets([]Commit{{tp(2), 50, "new"}}, bound, map[kafka.TopicPartition]Commit{mirror: {mirror, 50, "same"}})
	if len(p.Copies) != 1 {
		t.Errorf("other metadata at the same offset: %+v", p)
	}
	zero := func(at kafka.TopicPartition) (Bound, bool) { return Bound{Mirror: at, End: 10}, true }
	if p := CopyOffsets([]Commit{{tp(0), 0, ""}}, zero, nil); len(p.Copies) != 1 || p.Copies[0].Offset != 0 {
		t.Errorf("offset 0: %+v", p)
	}
}

func TestFaultsFailATopicAfterTheirTimeLimit(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	lim := Limits{Retry: 5 * time.Minute, Unreachable: 15 * time.Second}
	for _, c := range []struct {
		fault Fault
		age   time.Duration
		want  Judgement
	}{
		{NoFault, time.Hour, Well},
		{SourceUnreachable, 14 * time.Second, Wait},
		{SourceUnreachable, 15 * time.Second, Unavailable},
		{SourceUnreachable, 100 * time.Hour, Unavailable},
		{SourceAuth, 100 * time.Hour, Wait},
		{SourceDenied, 4 * time.Minute, Wait},
		{SourceDenied, 5 * time.Minute, Fail},
		{TopicMissing, 5*time.Minute - 1, Wait},
		{TopicMissing, 5 * time.Minute, Fail},
		{TopicIDChanged, 0, Fail},
		{OldFormat, 0, Fail},
		{Truncated, 0, Fail},
		{AppendEpochBack, 0, Fail},
		{PartitionsFewer, 29 * time.Second, Wait},
		{PartitionsFewer, 30 * time.Second, Fail},
		{EpochWentBack, time.Minute, Fail},
		{OverlappingBatch, time.Minute, Wait},
		{CorruptBatch, 100 * time.Hour, Wait},
		{TargetFailed, 100 * time.Hour, Wait},
		{"SOMETHING_NEW", 100 * time.Hour, Wait},
	} {
		j := JudgeFault(PartitionFault{Partition: 3, Fault: c.fault, Since: now.Add(-c.age)}, now, lim)
		if j.Judgement != c.want {
			t.Errorf("%s for %v: %v, want %v", c.fault, c.age, j.Judgement, c.want)
		}
		if c.want != Well && (j.Problem.Code == "" || !strings.Contains(j.Problem.Text, "partition 3")) {
			t.Errorf("%s: %+v", c.fault, j.Problem)
		}
	}
	worst := JudgeFaults([]PartitionFault{{0, SourceUnreachable, now, ""}, {1, OldFormat, now, ""}, {2, TopicIDChanged, now, ""}}, now, lim)
	if worst.Judgement != Fail || worst.Partition != 1 {
		t.Errorf("the worst of three: %+v", worst)
	}
	for protects, want := range map[bool]Judgement{true: Wait, false: Fail} {
		if j := JudgeFault(PartitionFault{Fault: SourceDenied, Since: now.Add(-time.Hour)}, now, Limits{Protects: protects}); j.Judgement != want {
			t.Errorf("an hour without READ, protects=%t: %+v", protects, j)
		}
	}
	short := Limits{Retry: time.Second}
	if j := JudgeFault(PartitionFault{Fault: PartitionsFewer, Since: now.Add(-time.Second)}, now, short); j.Judgement != Fail {
		t.Errorf("a shorter retry time-out shortens the wait for metadata: %+v", j)
	}
}

func TestResumeNeedsTheSameSourceTopic(t *testing.T) {
	a, b := kafka.NewTopicID(), kafka.NewTopicID()
	if !MayResume(a, a, 3, 3) || !MayResume(a, a, 3, 5) || !MayResume(kafka.TopicID{}, kafka.TopicID{}, 1, 1) {
		t.Error("the same topic is refused")
	}
	if MayResume(a, b, 3, 3) || MayResume(a, a, 3, 2) {
		t.Error("another topic is taken")
	}
}

func TestContactFollowsProbes(t *testing.T) {
	at := time.Unix(1000, 0)
	ok, refused, auth := Probed{At: at}, Probed{At: at, Class: "BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR", Text: "refused"}, Probed{At: at, Class: codeAuthentication, Text: "bad password"}
	steps := []struct {
		probe Probed
		want  Reach
		code  string
	}{
		{refused, Unproven, refused.Class},
		{ok, Reachable, ""},
		{refused, Reachable, refused.Class},
		{refused, Reachable, refused.Class},
		{refused, Unreachable, refused.Class},
		{refused, Unreachable, refused.Class},
		{ok, Reachable, ""},
		{auth, Misconfigured, auth.Class},
		{refused, Misconfigured, auth.Class}, // a network error does not correct a wrong password
		{ok, Reachable, ""},
		{refused, Reachable, refused.Class},
	}
	var c Contact
	for i, s := range steps {
		c = c.After(s.probe, 3)
		if c.Reach != s.want || c.Problem.Code != s.code {
			t.Errorf("step %d: %+v, want reach %d, %s", i, c, s.want, s.code)
		}
	}
	if c.LastOK != at {
		t.Errorf("last success %v", c.LastOK)
	}
	if w := ProbeWait(Contact{Reach: Misconfigured}, 100*time.Millisecond); w < time.Second {
		t.Errorf("refused credentials are tried again after %v", w)
	}
}

func TestPromoteObstacles(t *testing.T) {
	caughtUp := PromoteFacts{Topic: "t", CaughtUp: true, SourcePartitions: 3, MirrorPartitions: 3}
	if got := PromoteObstacles(caughtUp); len(got) != 0 {
		t.Errorf("nothing stands in the way, but %v", got)
	}
	for name, change := range map[string]func(*PromoteFacts){
		"lag":        func(f *PromoteFacts) { f.CaughtUp = false },
		"fault":      func(f *PromoteFacts) { f.Judged = Judged{Judgement: Wait, Problem: Problem{codeAuthorization, "x"}} },
		"configs":    func(f *PromoteFacts) { f.ConfigProblems = []Problem{{codeAuthorization, "x"}} },
		"changed":    func(f *PromoteFacts) { f.ConfigsChanged = true },
		"partitions": func(f *PromoteFacts) { f.SourcePartitions = 4 },
		"fewer":      func(f *PromoteFacts) { f.SourcePartitions = 2 },
		"offsets":    func(f *PromoteFacts) { f.OffsetsWanted = true },
		"group":      func(f *PromoteFacts) { f.OffsetProblems = []Problem{{"CONSUMER_GROUP_IN_USE_ERROR", "x"}} },
	} {
		f := caughtUp
		change(&f)
		if got := PromoteObstacles(f); len(got) != 1 {
			t.Errorf("%s: %v, want one obstacle", name, got)
		}
	}
	done := caughtUp
	done.OffsetsWanted, done.OffsetsDone = true, true
	if got := PromoteObstacles(done); len(got) != 0 {
		t.Errorf("offsets are synced, but %v", got)
	}
}

func TestAutoCreate(t *testing.T) {
	filters, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	free := func(string, string) Taken { return Free }
	none := func(string) string { return "" }
	names := []string{
		"x.internal", "heartbeats", "__mine", "__consumer_timestamps", "__consumer_offsets", "__transaction_state", "__cluster_metadata", "__share_group_state",
		"_confluent-x", "__confluent.y", "confluent-audit-log-events", "_schemas", "hawser.cut.t.1",
	}
	facts := Selection{Filters: filters, Taken: free, Collides: none}
	var topics []SourceTopic
	for _, n := range names {
		topics = append(topics, SourceTopic{Name: n, Internal: strings.HasPrefix(n, "__consumer_o")})
	}
	got, problems := AutoCreate(facts, topics)
	if want := []string{"__consumer_timestamps", "__mine", "heartbeats", "x.internal"}; !slices.Equal(got, want) || len(problems) != 0 {
		t.Errorf("%v, %v; want %v", got, problems, want)
	}
	but, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"},{"name":"__consumer_timestamps","patternType":"LITERAL","filterType":"EXCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	facts.Filters = but
	if got, _ := AutoCreate(facts, topics); !slices.Equal(got, []string{"__mine", "heartbeats", "x.internal"}) {
		t.Errorf("without what an EXCLUDE names: %v", got)
	}
	literal, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"_schemas","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	facts.Filters = literal
	if got, _ := AutoCreate(facts, topics); !slices.Equal(got, []string{"_schemas"}) {
		t.Errorf("by its name: %v", got)
	}
	long := Selection{Filters: filters, Prefix: strings.Repeat("p", 10), Taken: free, Collides: none}
	longTopics := []SourceTopic{
		{Name: strings.Repeat("a", 239)}, {Name: strings.Repeat("a", 240)}, {Name: "b"}, {Name: "mirrored", IsMirror: true}, {Name: "closed", Denied: true},
	}
	got, problems = AutoCreate(long, longTopics)
	if len(got) != 2 || len(problems) != 1 || problems[0].Code != codeInvalidTopic {
		t.Errorf("%d created, problems %v", len(got), problems)
	}
	alike := Selection{Filters: filters, Taken: free, Collides: func(m string) string {
		if m == "usa_clicks" {
			return "usa.clicks"
		}
		return ""
	}}
	got, problems = AutoCreate(alike, []SourceTopic{{Name: "usa_clicks"}, {Name: "fine"}})
	if !slices.Equal(got, []string{"fine"}) || len(problems) != 1 || !strings.Contains(problems[0].Text, "usa.clicks") {
		t.Errorf("%v, %v", got, problems)
	}
}

func TestMirrorNames(t *testing.T) {
	for _, c := range []struct {
		prefix, source, given, want string
		ok                          bool
	}{
		{"", "t", "", "t", true},
		{"", "t", "t", "t", true},
		{"", "t", "u", "", false},
		{"w_", "t", "w_t", "w_t", true},
		{"w_", "t", "", "", false},
		{"w_", "t", "t", "", false},
		{"w_", "t", "x_t", "", false},
		{"", "a/b", "", "", false},
		{"", "", "", "", false},
		{"p", strings.Repeat("a", 249), "p" + strings.Repeat("a", 249), "", false},
	} {
		got, err := MirrorName(c.prefix, c.source, c.given)
		if got != c.want || (err == nil) != c.ok {
			t.Errorf("MirrorName(%q, %.20q, %.20q) = %.20q, %v", c.prefix, c.source, c.given, got, err)
		}
	}
}

func TestLinkNames(t *testing.T) {
	for _, good := range []string{"a", "a.b", "a-b", "_x", "configs", "mirrors", "...", strings.Repeat("x", 200)} {
		if err := CheckLinkName(good); err != nil {
			t.Errorf("%q: %v", good, err)
		}
	}
	for _, bad := range []string{"", ".", "..", "-", "a b", "a/b", "ü", "a\n", strings.Repeat("x", 201)} {
		if err := CheckLinkName(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
	if config.CheckPrefix("usa_") != nil || config.CheckPrefix("") != nil || config.CheckPrefix("a/b") == nil || config.CheckPrefix(strings.Repeat("x", 249)) == nil {
		t.Error("prefixes")
	}
}

func allow(kind, pattern, name, who string) ACL {
	return ACL{ResourceType: kind, PatternType: pattern, Resource: name, Principal: who, Host: "*", Operation: "READ", Permission: "ALLOW"}
}

func deny(kind, pattern, name, who string) ACL {
	a := allow(kind, pattern, name, who)
	a.Permission = "DENY"
	return a
}

func TestDenyIsCreatedBeforeAllow(t *testing.T) {
	oldAllow, oldDeny := allow("TOPIC", "LITERAL", "old", "User:u"), deny("TOPIC", "LITERAL", "old", "User:u")
	newAllow, newDeny := allow("TOPIC", "LITERAL", "t", "User:*"), deny("TOPIC", "LITERAL", "t", "User:u")
	changes, problems := SyncACLs(ACLFacts{Source: []ACL{newAllow, newDeny}, Copied: []ACL{oldDeny, oldAllow}, Match: func(ACL) bool { return true }})
	want := []ACLChange{{oldAllow, true}, {newDeny, false}, {newAllow, false}, {oldDeny, true}}
	if !slices.Equal(changes, want) || len(problems) != 0 {
		t.Errorf("%v, %v", changes, problems)
	}
}

func TestOtherACLsStay(t *testing.T) {
	local, copied, both := allow("TOPIC", "LITERAL", "local", "User:a"), allow("GROUP", "LITERAL", "g", "User:a"), allow("TOPIC", "LITERAL", "both", "User:a")
	topics := func(a ACL) bool { return a.ResourceType == "TOPIC" }
	changes, _ := SyncACLs(ACLFacts{Source: []ACL{both, allow("GROUP", "LITERAL", "h", "User:a")}, Copied: []ACL{copied}, Others: []ACL{local, both}, Match: topics})
	if len(changes) != 0 {
		t.Errorf("changes %v: nothing here is this link's and matched", changes)
	}
}

func TestUnknownACLValuesAreReported(t *testing.T) {
	known, newer := allow("TRANSACTIONAL_ID", "LITERAL", "x", "User:a"), allow("TRANSACTIONAL_ID", "LITERAL", "x", "User:a")
	known.Operation, newer.Operation = "TWO_PHASE_COMMIT", "UNKNOWN(99)"
	odd := allow("UNKNOWN", "LITERAL", "x", "User:a")
	changes, problems := SyncACLs(ACLFacts{Source: []ACL{known, newer, odd}, Match: func(ACL) bool { return true }})
	if !slices.Equal(changes, []ACLChange{{ACL: known}}) || len(problems) != 2 || !strings.Contains(fmt.Sprint(problems), "UNKNOWN(99)") {
		t.Errorf("%v, problems %v", changes, problems)
	}
}

func TestACLsWithAPrefix(t *testing.T) {
	f := ACLFacts{TopicPrefix: "usa_", Match: func(ACL) bool { return true }, Source: []ACL{
		allow("TOPIC", "LITERAL", "clicks", "User:a"), allow("TOPIC", "PREFIXED", "cl", "User:a"), allow("TOPIC", "LITERAL", "*", "User:a"),
		allow("GROUP", "LITERAL", "g", "User:a"), allow("CLUSTER", "LITERAL", "kafka-cluster", "User:a"),
	}}
	changes, problems := SyncACLs(f)
	want := map[ACL]bool{
		allow("TOPIC", "LITERAL", "usa_clicks", "User:a"): true, allow("TOPIC", "PREFIXED", "usa_cl", "User:a"): true,
		allow("GROUP", "LITERAL", "g", "User:a"): true, allow("CLUSTER", "LITERAL", "kafka-cluster", "User:a"): true,
	}
	for _, c := range changes {
		if c.Remove || !want[c.ACL] {
			t.Errorf("unexpected %+v", c)
		}
		delete(want, c.ACL)
		f.Copied = append(f.Copied, c.ACL)
	}
	if len(want) != 0 || len(problems) != 1 || !strings.Contains(problems[0].Text, "*") {
		t.Errorf("missing %v, problems %v", want, problems)
	}
	if again, _ := SyncACLs(f); len(again) != 0 {
		t.Errorf("a second round changes %v", again)
	}
	f.GroupPrefix, f.Copied = "usa_", nil
	changes, _ = SyncACLs(f)
	if !slices.Contains(changes, ACLChange{ACL: allow("GROUP", "LITERAL", "usa_g", "User:a")}) {
		t.Errorf("groups with a prefix: %v", changes)
	}
}

// TestOlderTimestampLimit: Kafka 3.6 to 3.9 have the old limit and the new ones. The old one applies while the new ones have
// their defaults.
func TestOlderTimestampLimit(t *testing.T) {
	const never = "9223372036854775807"
	for _, row := range []struct{ before, after, difference, wantBefore, wantAfter string }{
		{never, never, "1000", "1000", "1000"}, {"5", never, "1000", "5", "1000"}, {never, never, never, never, never}, {"5", "6", "", "5", "6"}, {"", "", "7", "7", "7"},
	} {
		source := map[string]string{}
		for name, value := range map[string]string{timestampBefore: row.before, timestampAfter: row.after, timestampDifference: row.difference} {
			if value != "" {
				source[name] = value
			}
		}
		set, _ := Reconfigure(ConfigFacts{Source: source, Check: func(string, string) error { return nil }})
		if set[timestampBefore] != row.wantBefore || set[timestampAfter] != row.wantAfter {
			t.Errorf("%v: %v", source, set)
		}
	}
}
