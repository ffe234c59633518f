package meta

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func stoppedPartitions(n int) *Partitions {
	p := &Partitions{Topic: kafka.TopicID{1}}
	for i := range n {
		stop := &StopPoint{Offset: kafka.Offset(i), Link: `"},{\`, LastBatches: []Fingerprint{{Base: 1, CRC: 2}}}
		p.List = append(p.List, Partition{Role: RoleOpen, Stop: stop, Handover: json.RawMessage(`{"a":[{}]}`)})
	}
	return p
}

func textOf(t testing.TB, p *Partitions) []byte {
	t.Helper()
	body, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestOnlyChangedEntriesAreDecodedAgain(t *testing.T) {
	for _, copyOf := range []kafka.TopicID{{}, {2}} {
		want := stoppedPartitions(3)
		want.CopyOf = copyOf
		first, hashes, err := decodePartitions(textOf(t, want), decodedEntries{})
		if err != nil {
			t.Fatal(err)
		}
		want.List[1].Stop.Offset = 7
		want.List = append(want.List, Partition{Role: RoleMirror})
		second, _, err := decodePartitions(textOf(t, want), decodedEntries{first.List, hashes})
		if err != nil || !reflect.DeepEqual(second, want) {
			t.Fatalf("%+v came back as %+v, %v", want, second, err)
		}
		if second.List[0].Stop != first.List[0].Stop || second.List[2].Stop != first.List[2].Stop {
			t.Error("entries that did not change were decoded again")
		}
		if first.List[1].Stop.Offset != 1 {
			t.Errorf("the earlier record has changed: %+v", first.List[1].Stop)
		}
	}
}

// FuzzDecodePartitions checks that the result does not depend on the earlier version of a record.
func FuzzDecodePartitions(f *testing.F) {
	two := string(textOf(f, stoppedPartitions(2)))
	for _, next := range []string{
		two, string(textOf(f, stoppedPartitions(0))), string(textOf(f, stoppedPartitions(1))), string(textOf(f, stoppedPartitions(3))),
		strings.Replace(two, `"offset":1`, `"offset":2`, 1),
		strings.Replace(two, `"offset":1`, `"unknown":1`, 1),
		strings.Replace(two, `"list":[`, `"list": [`, 1),
		strings.TrimSuffix(two, "]}") + `],"list":[{},{}]}`,
		strings.TrimSuffix(two, "]}") + `,]}`,
		two + "{}", two[:len(two)/2],
	} {
		f.Add([]byte(two), []byte(next))
	}
	f.Fuzz(func(t *testing.T, old, body []byte) {
		var before decodedEntries
		if p, hashes, err := decodePartitions(old, decodedEntries{}); err == nil {
			before = decodedEntries{p.List, hashes}
		}
		want, wantErr := decode[Partitions](body)
		got, _, err := decodePartitions(body, before)
		if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v\nwant %+v, %v", got, err, want, wantErr)
		}
	})
}
