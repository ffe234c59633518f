package fetchplan

import (
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
)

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
