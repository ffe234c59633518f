package link

import (
	"context"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

// places says where links are coordinated.
type places struct {
	Cluster // for the methods that the test never calls
	node    int32
}

func (p *places) Self() int32 { return 1 }

func (p *places) Coordinator(string) (partition, node int32) { return 3, p.node }

// TestDutyMoves takes and releases the partition to which a link belongs. Its work must have ended when Release returns.
func TestDutyMoves(t *testing.T) {
	id := kafka.TopicID{3}
	at := &places{node: 1}
	ls := &Links{env: Env{Cluster: at}, led: map[int32]bool{}, running: map[kafka.TopicID]*runner{}}
	r := &runner{ls: ls, id: id}
	ls.running[id] = r
	r.duty.begin(t.Context())
	works := make(chan bool)
	ended := false
	r.duty.take([]func(context.Context){func(ctx context.Context) { works <- true; <-ctx.Done(); ended = true }})
	<-works
	ls.Release(2)
	if ended {
		t.Error("the release of another partition has ended the work")
	}
	ls.Release(3)
	if !ended {
		t.Error("the work goes on after the partition was released")
	}
	if _, here := ls.coordinator(id); !here {
		t.Error("this broker does not coordinate the link")
	}
	at.node = 2
	if node, here := ls.coordinator(id); here || node != 2 {
		t.Errorf("broker %d coordinates the link (here: %v)", node, here)
	}
}

// Another broker finishes the step that a topic waits for. If the link comes back, nothing would remove the note.
func TestNotesEndWithTheDuty(t *testing.T) {
	id, topic := kafka.TopicID{3}, kafka.TopicID{4}
	ls := &Links{env: Env{Cluster: &places{}}, led: map[int32]bool{}, running: map[kafka.TopicID]*runner{}}
	r := &runner{ls: ls, id: id, notes: newNotes()}
	ls.running[id] = r
	r.notes.Note(topic, []mirror.Problem{{Text: "5 offsets are not mirrored yet"}})
	ls.Release(3)
	if left := r.notes.Noted(topic); len(left) > 0 {
		t.Errorf("the topic still shows %v", left)
	}
}
