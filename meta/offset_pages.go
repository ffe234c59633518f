package meta

import (
	"crypto/sha256"
	"encoding/json"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// offsetPageBytes limits the JSON of the group offsets in one record, and so fits any offsets into a request of an external etcd.
const offsetPageBytes = txnBytes * 3 / 4

// OffsetPage is a part of the group offsets of a topic that is set aside. It is stored before the topic names it, and never changes.
type OffsetPage struct {
	Topic   kafka.TopicID `json:"topic"`
	Offsets []GroupOffset `json:"offsets"`
}

// ID is a digest of the page, so that a repeated attempt stores nothing new.
func (p *OffsetPage) ID() kafka.TopicID {
	text, _ := json.Marshal(p) //nolint:errchkjson // it has only texts, numbers and an ID
	sum := sha256.Sum256(text)
	return kafka.TopicID(sum[:16])
}

// PageOffsets divides the offsets of a topic. It returns nil if they fit into the topic's record, of which one update can have two.
func PageOffsets(topic kafka.TopicID, offsets []GroupOffset) (pages []*OffsetPage) {
	var from, size, total int
	for i, o := range offsets {
		text, _ := json.Marshal(o) //nolint:errchkjson // as in ID
		if size+len(text) > offsetPageBytes && i > from {
			pages = append(pages, &OffsetPage{topic, offsets[from:i]})
			from, size = i, 0
		}
		size += len(text) + 1
		total += len(text) + 1
	}
	if total <= offsetPageBytes/2 {
		return nil
	}
	return append(pages, &OffsetPage{topic, offsets[from:]})
}

// PutOffsetPage writes a page.
func PutOffsetPage(p *OffsetPage) Change { return Change{key: idKey(kindOffsetPage, p.ID()), value: p} }

// KeepOffsetPage is KeepLink for a page.
func KeepOffsetPage(id kafka.TopicID) Change {
	return Change{key: idKey(kindOffsetPage, id), keep: true}
}

// GroupOffsets returns the offsets that a topic had when it was set aside.
func (img *Image) GroupOffsets(w *WholeTopic) []GroupOffset {
	all := slices.Clip(w.Offsets)
	for _, id := range w.Pages {
		if page := img.OffsetPages[id]; page != nil {
			all = append(all, page.Offsets...)
		}
	}
	return all
}

// DropUnusedOffsetPage returns the changes that delete one page that its topic does not name, or nil if there is none. They fail if the topic
// has changed meanwhile.
func (img *Image) DropUnusedOffsetPage() []Change {
	for id, page := range img.OffsetPages {
		drop := []Change{{key: idKey(kindOffsetPage, id)}}
		switch topic := img.Topics[page.Topic]; {
		case topic == nil && !img.IsKept(page.Topic):
			return drop
		case topic != nil && (topic.Aside == nil || topic.Aside.Whole == nil || !slices.Contains(topic.Aside.Whole.Pages, id)):
			return append(drop, Change{key: idKey(kindTopic, topic.ID), keep: true})
		}
	}
	return nil
}
