package clients

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// sightingsMax limits the served acts that a broker remembers, and also the refused ones. sightingTime is how long it does.
	sightingsMax = 2048
	sightingTime = 15 * time.Minute
	// nameMax limits each name that a client has chosen, in bytes.
	nameMax = 249
	// activeTime is how long before the last mirrored record of a link a topic must have been written, so that its producers are expected.
	activeTime = 5 * time.Minute
)

// Sightings remembers what clients do on one broker while a link is failed over, and shortly afterwards.
type Sightings struct {
	Broker *local.Broker

	mu sync.Mutex
	// They are kept apart, so that clients without a login cannot displace the others.
	served, refused map[apps.Act]apps.Sighting
	fullMs          int64 // when an act last found no room
}

// isWatched reports whether the status of a link lists its applications.
func isWatched(img *meta.Image, link kafka.TopicID, now time.Time) bool {
	s := img.Switchovers[link]
	return s != nil && (stored.StepOf(img, link).Open() || now.Sub(time.UnixMilli(s.StepMs)) < returnTime)
}

// Wanted reports whether any link needs sightings.
func (s *Sightings) Wanted() bool {
	img := s.Broker.Metadata.Image()
	for link := range img.Switchovers {
		if isWatched(img, link, s.Broker.Now()) {
			return true
		}
	}
	return false
}

// Note remembers an act.
func (s *Sightings) Note(act apps.Act, resource string) {
	act = act.OfAnyCheckpoint()
	for _, name := range []*string{&act.ID, &act.TransactionalID, &act.Principal, &act.Software.Name, &act.Software.Version, &resource} {
		*name = printable(*name)
	}
	nowMs := s.Broker.Now().UnixMilli()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.served == nil {
		s.served = map[apps.Act]apps.Sighting{}
		s.refused = map[apps.Act]apps.Sighting{}
	}
	into := s.served
	if act.Refusal != kafka.None {
		into = s.refused
	}
	if !act.Link.IsZero() { // this broker may have learned only now that it is a guest
		direct := act
		direct.Link = kafka.TopicID{}
		delete(into, direct)
	}
	if _, known := into[act]; !known && len(into) >= sightingsMax {
		s.fullMs = nowMs
		return
	}
	into[act] = apps.Sighting{Act: act, Resource: resource, AtMs: nowMs}
}

// printable returns a short copy of a name that is safe on a terminal.
func printable(name string) string {
	return strings.Clone(strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, name[:min(len(name), nameMax)]))
}

// seen is what one broker knows of the applications of a link.
type seen struct {
	Groups    []apps.Group
	Sightings []apps.Sighting
	Full      bool
	// LastMs has the time of the last mirrored write of each topic. Written has those with later records.
	LastMs  map[string]int64
	Written map[string]bool
}

// Site implements leaders.Site.
func (s *Sightings) Site() (*local.Broker, kafka.TopicID) { return s.Broker.Site() }

// SeenCall asks a broker for the applications of a link.
var SeenCall = leaders.Call[*Sightings, kafka.TopicID, seen]{Name: "clients.seen",
	Here: func(_ context.Context, s *Sightings, link kafka.TopicID) (out seen, _ error) {
		img := s.Broker.Metadata.Image()
		out.Sightings, out.Full = s.of(img, link)
		out.LastMs, out.Written = s.writes(img, link)
		if s.Broker.Streams != nil {
			for _, g := range s.Broker.Streams.Readers(link) {
				out.Groups = append(out.Groups, apps.Group{Name: printable(g.Name), Follows: g.Follows})
			}
		}
		return out, nil
	}}

func (s *Sightings) of(img *meta.Image, link kafka.TopicID) (list []apps.Sighting, full bool) {
	oldestMs := s.Broker.Now().Add(-sightingTime).UnixMilli()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, some := range []map[apps.Act]apps.Sighting{s.served, s.refused} {
		maps.DeleteFunc(some, func(_ apps.Act, one apps.Sighting) bool { return one.AtMs < oldestMs })
		for _, one := range some {
			if concerns(img, link, one) {
				list = append(list, one)
			}
		}
	}
	return list, s.fullMs >= oldestMs
}

// concerns is true for a refusal that could belong to any link.
func concerns(img *meta.Image, link kafka.TopicID, s apps.Sighting) bool {
	topic := img.TopicByName(s.Resource)
	switch {
	case img.Switchovers[link] != nil && s.AtMs < img.Switchovers[link].FailoverMs:
		return false
	case !s.Link.IsZero():
		return s.Link == link
	case topic == nil:
		return s.Refusal != kafka.None
	case img.Mirrors[topic.ID] != nil:
		return img.Mirrors[topic.ID].Link == link
	}
	return img.Outages[link] != nil && topic.CreatedMs >= img.Outages[link].SinceMs
}

// writes reads only the producer state in memory, so it knows the last writes of idempotent producers.
func (s *Sightings) writes(img *meta.Image, link kafka.TopicID) (lastMs map[string]int64, written map[string]bool) {
	lastMs = map[string]int64{}
	written = map[string]bool{}
	for _, m := range stored.Mirrors(img, link) {
		entries := img.Partitions[m.Topic.ID]
		if entries == nil || stored.LeftOut(img, m.Rec) {
			continue
		}
		for n, entry := range entries.List {
			p := s.Broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: int32(n)})
			if p == nil || p.Err() != nil || entry.Stop == nil {
				continue
			}
			if p.Offsets().LogEnd > max(entry.Stop.Offset, entry.GapEnd()) {
				written[m.Topic.Name] = true
				break
			}
			for _, producer := range p.Producers() {
				lastMs[m.Topic.Name] = max(lastMs[m.Topic.Name], producer.LastTimestamp)
			}
		}
	}
	return lastMs, written
}
