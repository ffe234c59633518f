package share

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// The epochs of a request that opens a session, and of one that closes it.
const (
	openingEpoch = 0
	closingEpoch = -1
)

// sessionPartitionsMost limits the partitions of one session.
const sessionPartitionsMost = 10_000

type member struct{ group, id string }

// session has the partitions that a member fetches from this broker.
type session struct {
	member
	connection any
	ended      chan struct{} // closed when it is closed or replaced
	epoch      int32         // of the next request
	order      []kafka.PartitionID
	added      map[kafka.PartitionID]time.Time
	settings   settings
	image      *meta.Image // from which the settings are
}

func (s *session) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// begin checks the epoch of a request, and updates its session.
func (l *Leader) begin(rq *Request) (*turn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, err := l.sessionOf(rq)
	if err != nil {
		return nil, err
	}
	if img := l.env.Image(); img != s.image {
		s.settings, s.image = settingsOf(l.env.Configs(rq.Group)), img
	}
	t := &turn{l: l, rq: rq, session: s, settings: s.settings, parts: rq.Parts}
	if rq.Epoch == closingEpoch {
		return t, nil
	}
	if rq.Fetch != nil {
		if len(s.order)+len(rq.Parts) > sessionPartitionsMost && s.sizeWith(rq.Parts) > sessionPartitionsMost {
			return nil, kafka.Errorf(kafka.InvalidRequest, "A share session can have at most %d partitions.", sessionPartitionsMost)
		}
		s.update(rq)
		t.parts = s.parts(rq.Parts)
	}
	s.epoch = s.epoch%math.MaxInt32 + 1
	return t, nil
}

// awaitRoom is begin for a fetch that has met the limit of sessions. Clients repeat that at once, so it waits as a fetch without records does.
// It takes the first room that becomes free: a client that connects again can be faster than the end of its old connection.
func (l *Leader) awaitRoom(ctx context.Context, rq *Request) (*turn, error) {
	ctx, cancel := context.WithTimeout(ctx, rq.Fetch.MaxWait)
	defer cancel()
	defer rq.Fetch.Waiting(cancel)()
	end := time.Now().Add(rq.Fetch.MaxWait)
	for {
		l.mu.Lock()
		closed := l.closed
		l.mu.Unlock()
		t, err := l.begin(rq)
		if kafka.CodeOf(err) != kafka.ShareSessionLimitReached {
			rq.Fetch.MaxWait = time.Until(end)
			return t, err
		}
		select {
		case <-closed:
		case <-ctx.Done():
			return nil, err
		}
	}
}

// sessionOf finds or opens the session of a request. It needs mu.
func (l *Leader) sessionOf(rq *Request) (*session, error) {
	who := member{rq.Group, rq.Member}
	s := l.sessions[who]
	switch {
	case rq.Epoch == openingEpoch && rq.Fetch == nil:
		return nil, kafka.Errorf(kafka.InvalidShareSessionEpoch, "Only a ShareFetch request can open a share session.")
	case rq.Epoch == openingEpoch:
	case s == nil:
		return nil, kafka.Errorf(kafka.ShareSessionNotFound, "Member %s has no share session on this broker.", rq.Member)
	case rq.Epoch != closingEpoch && rq.Epoch != s.epoch:
		return nil, kafka.Errorf(kafka.InvalidShareSessionEpoch, "The share session has the epoch %d, not %d.", s.epoch, rq.Epoch)
	default:
		return s, nil
	}
	switch {
	case slices.ContainsFunc(rq.Parts, (*Part).acknowledges):
		return nil, kafka.Errorf(kafka.InvalidRequest, "The request that opens a share session cannot have acknowledgements.")
	case s != nil:
		close(s.ended) // as in Kafka, the member keeps its records
	case len(l.sessions) >= l.env.SessionsMost:
		return nil, kafka.Errorf(kafka.ShareSessionLimitReached, "This broker has %d share sessions, which is its limit (group.share.max.share.sessions).",
			len(l.sessions))
	}
	s = &session{member: who, connection: rq.Connection, ended: make(chan struct{}), added: map[kafka.PartitionID]time.Time{}}
	l.sessions[who] = s
	return s, nil
}

func (s *session) sizeWith(parts []*Part) int {
	n := len(s.order)
	for _, part := range parts {
		if _, has := s.added[part.ID]; !has {
			n++
		}
	}
	return n
}

func (s *session) update(rq *Request) {
	for _, part := range rq.Parts {
		if _, has := s.added[part.ID]; !has {
			s.order, s.added[part.ID] = append(s.order, part.ID), time.Now()
		}
	}
	for _, id := range rq.Fetch.Forget {
		delete(s.added, id)
	}
	if len(s.added) < len(s.order) {
		s.order = slices.DeleteFunc(s.order, func(id kafka.PartitionID) bool { return s.added[id].IsZero() })
	}
}

// parts returns the partitions of the session and of the request. Each request begins with another one, so that none starves.
func (s *session) parts(named []*Part) []*Part {
	byID := make(map[kafka.PartitionID]*Part, len(named))
	list := make([]*Part, 0, len(s.order))
	for _, part := range named {
		byID[part.ID] = part
		if s.added[part.ID].IsZero() {
			list = append(list, part)
		}
	}
	for i := range s.order {
		id := s.order[(i+int(s.epoch))%len(s.order)]
		part := byID[id]
		if part == nil {
			part = &Part{ID: id, implied: true}
		}
		part.since = s.added[id]
		list = append(list, part)
	}
	return list
}

// Disconnected closes the sessions that a connection has opened.
func (l *Leader) Disconnected(connection any) {
	l.mu.Lock()
	all := slices.Collect(maps.Values(l.sessions))
	l.mu.Unlock()
	for _, s := range all {
		if s.connection == connection {
			l.closeSession(s)
		}
	}
}

// closeSession takes back the records of a member, and returns the writes that store this.
func (l *Leader) closeSession(s *session) (writes []*job) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sessions[s.member] != s {
		return nil
	}
	close(s.ended)
	delete(l.sessions, s.member)
	close(l.closed)
	l.closed = make(chan struct{})
	for _, n := range l.lanes[s.group] {
		writes = append(writes, n.leave(s.id))
	}
	return writes
}
