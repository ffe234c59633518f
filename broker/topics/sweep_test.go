package topics

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/storetest"
)

// TestASweepMissesOnlyAbsentDirectories: a partition whose directory counts as missing stays offline, or is copied again.
func TestASweepMissesOnlyAbsentDirectories(t *testing.T) {
	t.Parallel()
	id, disk := kafka.NewTopicID(), storetest.NewMemory()
	if _, err := disk.Dir(kafka.PartitionID{Topic: id}); err != nil {
		t.Fatal(err)
	}
	used := meta.Partition{Role: meta.RoleMirror, Generation: 1}
	img := &meta.Image{
		Topics:     map[kafka.TopicID]*meta.Topic{id: {ID: id, Name: "orders", Partitions: 2}},
		Partitions: map[kafka.TopicID]*meta.Partitions{id: {Topic: id, List: []meta.Partition{used, used}}},
	}
	var log bytes.Buffer
	topics := New(Env{Store: disk, DataDir: "data", Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err := topics.Sweep(t.Context(), img); err != nil {
		t.Fatal(err)
	}
	if said := log.String(); strings.Contains(said, "partition=0") || !strings.Contains(said, "partition=1") {
		t.Errorf("only partition 1 has no directory, and the log says:\n%s", said)
	}
}
