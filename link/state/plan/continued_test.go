package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

func TestFindLock(t *testing.T) {
	parse := func(text string) (list []ACL) { // each is PERMISSION:USER:OPERATION:TOPIC
		for word := range strings.FieldsSeq(text) {
			p := strings.Split(word, ":")
			list = append(list, ACL{ResourceType: aclTopic, Resource: p[3], PatternType: aclLiteral, Principal: "User:" + p[1], Host: aclEvery,
				Operation: p[2], Permission: p[0]})
		}
		return list
	}
	const allows, a, b, pass = "ALLOW:a:WRITE:* ALLOW:b:ALL:* ", "DENY:a:WRITE:t ", "DENY:b:WRITE:t ", "ALLOW:h:ALL:t "
	for _, c := range []struct {
		name, target, source, complete, others string
		open, closed                           bool
	}{
		{"a lock", allows + a + b + "DENY:b:READ:t DENY:c:WRITE:t", allows, a + b + "DENY:b:READ:t", "", false, true},
		{"a part of one", allows + a, allows, "", a, false, false},
		{"a DENY of the source", allows + a + b, allows + a, b, "", false, true},
		{"a moved topic", allows, allows, "", "", false, false},
		{"an ALLOW that waits for the promotion", pass, "ALLOW:a:WRITE:t", "", "", false, true},
		{"a permission of hawser", pass, "", "", "", false, false},
		{"the lock of an open cluster", pass + "ALLOW:*:READ:t", "", pass + "ALLOW:*:READ:t", "", true, true},
		{"no ACLs", "", allows, "", "", true, false},
	} {
		got := FindLock(LockFacts{Topic: "t", Principal: "User:h", Target: parse(c.target), Source: parse(c.source), MayBeOpen: c.open})
		if got.Closed != c.closed || !slices.Equal(got.Complete, parse(c.complete)) || !slices.Equal(got.Others, parse(c.others)) {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}

func TestChooseSideByPartition(t *testing.T) {
	side := func(offset kafka.Offset, partitions ...int32) GroupSide {
		s := GroupSide{State: ranges.Snapshot{Start: offset}, Group: TargetGroup{Active: true, Topics: []string{"t"}}}
		for _, p := range partitions {
			s.Group.Assigned = append(s.Group.Assigned, kafka.TopicPartition{Topic: "t", Partition: p})
		}
		return s
	}
	for p, want := range []Winner{SourceIsRead, TargetIsRead, BothAreRead, TargetIsAhead} {
		if got, _ := ChooseSide(kafka.TopicPartition{Topic: "t", Partition: int32(p)}, 0, side(5, 0, 2), side(9, 1, 2)); got != want {
			t.Errorf("partition %d: got %d, want %d", p, got, want)
		}
	}
}
