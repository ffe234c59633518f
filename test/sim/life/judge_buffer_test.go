package life

import (
	"fmt"
	"math/bits"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/stubtest"
)

const (
	bufferConfig  = "hawser.buffer.bytes"
	noBufferLimit = "buffer has-no-limit" // a line that counts from the beginning of its scenario
)

// judgeBuffer wants the target to have had each offset that hawser frees. roomJudge has the rules for reads, the limit and waits. The judges of
// deletions look only at the Kafkas and the quarantine topics, so they also cover freed records.
//
// Half of the twins get a limit, and HAWSER_BUFFER gives every world one.
func judgeBuffer(w *world) {
	// The story of slow brokers times the healthy partitions. With a full buffer, their transactions rightly wait for the others (rule U3).
	isTwin := strings.HasPrefix(w.t.Name(), "TestTwinsOf") && !strings.HasSuffix(w.t.Name(), "/brokers")
	if limit := os.Getenv("HAWSER_BUFFER"); limit != "" {
		w.hawser.settings[bufferConfig] = limit
	} else if isTwin && bits.OnesCount64(w.seed)%2 == 1 { // the stories choose by the remainders of the seed
		w.hawser.settings[bufferConfig] = "20000"
	}
	ends := &highestEnds{w: w, byPartition: map[kafka.PartitionID]kafka.Offset{}}
	w.room = &roomJudge{w: w, fullAt: map[string]time.Time{}}
	w.afterLine = append(w.afterLine, func() {
		limit, _ := strconv.ParseInt(w.hawser.settings[bufferConfig], 10, 64)
		if limit > 0 {
			ends.look(w.image())
		}
		if limit > 0 && w.hawser.process != nil {
			w.room.look(limit)
		}
	})
	w.onStored = append(w.onStored, func(before, after *meta.Image) {
		for id, entries := range after.Partitions {
			if rec := after.Mirrors[id]; entries != before.Partitions[id] && rec != nil && !stored.NeedsHistory(rec) {
				ends.judge(before, after, rec)
			}
		}
	})
	w.verbs["buffer freed"] = func(args []string) (string, error) {
		tp := w.partition(args[0])
		freed := stored.FreedOf(w.image(), w.image().TopicIDs[tp.Topic], tp.Partition)
		if freed.From >= freed.To {
			return "nothing", nil
		}
		return fmt.Sprintf("from %d to %d", freed.From, freed.To), nil
	}
	w.act(noBufferLimit, func([]string) {})
	w.act("buffer stays-below", func(args []string) { // BYTES
		w.afterLine = append(w.afterLine, func() {
			if used, most := w.mirroredBytes(), int64(w.number(args, 0)); used > most {
				w.fail("the mirror topics have %d bytes on the disk, more than %d", used, most)
			}
		})
	})
}

// highestEnds has how far the partitions of the targets have ever reached, because a line can make them lose records.
type highestEnds struct {
	w           *world
	mu          sync.Mutex
	byPartition map[kafka.PartitionID]kafka.Offset // by the ID of the target's topic
}

func (e *highestEnds) look(img *meta.Image) {
	e.mu.Lock()
	defer e.mu.Unlock()
	clusters := []*stubtest.Cluster{e.w.kafka}
	if k := e.w.target.Load(); k != nil {
		clusters = append(clusters, k.Cluster)
	}
	for _, k := range clusters {
		for _, push := range img.Pushes {
			there := k.Topic(push.Target.Name)
			for p := int32(0); there.ID == push.Target.ID && p < there.Partitions; p++ {
				id := kafka.PartitionID{Topic: there.ID, Partition: p}
				e.byPartition[id] = max(e.byPartition[id], k.Partition(kafka.TopicPartition{Topic: push.Target.Name, Partition: p}).Bounds().High)
			}
		}
	}
}

func (e *highestEnds) judge(before, after *meta.Image, rec *meta.Mirror) {
	for p, entry := range after.Partitions[rec.Topic].List {
		if entry.Freed.To <= stored.FreedOf(before, rec.Topic, int32(p)).To {
			continue
		}
		e.look(after)
		var end kafka.Offset
		if target := stored.TargetOf(after, rec.Link); target != nil && after.Pushes[meta.PushID(target.ID, rec.Topic)] != nil {
			e.mu.Lock()
			end = e.byPartition[kafka.PartitionID{Topic: after.Pushes[meta.PushID(target.ID, rec.Topic)].Target.ID, Partition: int32(p)}]
			e.mu.Unlock()
		}
		if end < entry.Freed.To {
			e.w.fail("hawser frees %s-%d up to offset %d, but the target has had it only up to offset %d", rec.SourceTopic, p, entry.Freed.To, end)
		}
	}
}

// mirroredBytes adds up the segment files of the mirror topics of applications.
func (w *world) mirroredBytes() (bytes int64) {
	img := w.image()
	for id := range img.Mirrors {
		if img.Partitions[id] == nil || kafka.IsInternal(img.Topics[id].Name) {
			continue
		}
		for p, entry := range img.Partitions[id].List {
			dir, err := w.hawser.store.Dir(entry.LogID(kafka.PartitionID{Topic: id, Partition: int32(p)}))
			if err != nil { // hawser has just crashed
				return 0
			}
			files, _ := dir.List()
			for _, f := range files {
				if strings.HasSuffix(f.Name, ".log") {
					bytes += f.Size
				}
			}
		}
	}
	return bytes
}
