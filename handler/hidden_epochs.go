package handler

import (
	"encoding/binary"
	"os"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// This file keeps the leader epochs of an outage from consumers, who would not find them on the source (ADR 0040).

// hidesEpochs reports whether the client gets the records and offsets of a topic without leader epochs.
func (c *call) hidesEpochs(topic kafka.TopicID) bool {
	return c.follows() && c.Clients.HidesEpochs(topic) && !c.software().NeedsRecordEpochs()
}

// noteBlind tells the links that the connection could not notice a truncation of a topic.
func (c *call) noteBlind(topic kafka.TopicID) {
	if c.conn != nil && c.hidesEpochs(topic) {
		c.conn.arriving.blind.Reads(c.Clients.Arrivals(), c.consumer(), topic)
	}
}

// forgetsLeaderEpoch reports whether the client also gets the leaders of a topic without epochs, because the topic is failing back.
func (c *call) forgetsLeaderEpoch(topic kafka.TopicID) bool {
	return c.course.OneWay && c.Clients.Returns(topic) && c.software().MustForgetEarly()
}

// forgetLeaderEpoch makes such a consumer read the metadata. Afterwards, librdkafka sends 0 for the missing epoch.
func (f *fetching) forgetLeaderEpoch(part *fetchPart) {
	switch {
	case f.away || !f.forgetsLeaderEpoch(part.id.Topic):
	case part.want.currentEpoch <= 0:
		part.want.currentEpoch = kafka.NoEpoch
	default:
		part.p = nil
		part.err = kafka.FencedLeaderEpoch
		part.failed = true
	}
}

// withoutEpochs returns the same batches with the leader epoch -1, which their CRC does not cover. It takes over the slice.
func withoutEpochs(slice commitlog.Slice) commitlog.Slice {
	slice.File = &epochless{File: slice.File, next: slice.Position, end: slice.Position + slice.Length}
	return slice
}

// The positions of the length and the leader epoch in a batch, and the end of the epoch. The length counts the bytes from the epoch on.
const lengthAt, epochAt, epochEnd = 8, 12, 16

// epochless changes batches while they are sent, so a response needs no more memory. It must be read once, from front to back.
type epochless struct {
	store.File
	next, end int64 // of the first batch whose epoch has not been read completely, and of the slice
	length    [epochAt - lengthAt]byte
}

// OSFile implements store.File. It rules out sendfile.
func (*epochless) OSFile() *os.File { return nil }

// ReadAt implements store.File.
func (e *epochless) ReadAt(p []byte, at int64) (int, error) {
	n, err := e.File.ReadAt(p, at)
	to := at + int64(n)
	for e.next < min(to, e.end) {
		for i := max(e.next+lengthAt, at); i < min(e.next+epochEnd, to); i++ {
			if i < e.next+epochAt {
				e.length[i-e.next-lengthAt] = p[i-at]
			} else {
				p[i-at] = 0xff
			}
		}
		if e.next+epochEnd > to {
			break
		}
		e.next += epochAt + int64(binary.BigEndian.Uint32(e.length[:]))
	}
	return n, err
}
