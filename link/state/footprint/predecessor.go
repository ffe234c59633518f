package footprint

import (
	"cmp"
	"maps"
	"slices"
)

// A Kafka can have the undos of several pairs, and a link that replaces a lost hawser can get another name. So a new link recognizes the undos of
// its predecessor by their Kafkas and topics (rule B6). It must not miss one, because it would then lock a Kafka that may be live.

// FoundUndo is an undo that a new pair sees on one of its Kafkas.
type FoundUndo struct {
	Topic, Link string    // the names of the undo, and of the link that has written it
	Pair        *UndoPair // nil in the undo of a fence
	Topics      []string
}

// NewPair is a link that looks for its predecessor.
type NewPair struct {
	Name           string
	Source, Target string // cluster IDs, as the user has typed the addresses
	Selects        func(topic string) bool
	// SharesTopics says that the target has records in a selected topic which the source has too.
	SharesTopics bool
	// InUse has the undos of the other links of this hawser.
	InUse []string
}

// EarlierLink is the undos that one pair has left, under any of its names.
type EarlierLink []FoundUndo

// Has reports whether an undo is one of them.
func (l EarlierLink) Has(topic string) bool {
	return slices.ContainsFunc(l, func(u FoundUndo) bool { return u.Topic == topic })
}

// Newest returns the undo that says which Kafka is live. With the same count, that of the standby is the newer one.
func (l EarlierLink) Newest() FoundUndo {
	rank := func(u FoundUndo) int64 {
		switch {
		case u.Pair == nil:
			return -1
		case u.standsBy():
			return 2*u.Pair.Count + 1
		}
		return 2 * u.Pair.Count
	}
	return slices.MaxFunc(l, func(a, b FoundUndo) int { return cmp.Compare(rank(a), rank(b)) })
}

func (u FoundUndo) standsBy() bool { return u.Pair != nil && u.Pair.Live != u.Pair.Own }

// Predecessors returns the earlier link that a new one replaces. It returns several if their undos contradict each other.
//
// The undo of a standby lists its topics, so it settles the question. After an emergency, only the undo of the live Kafka may be left, which lists
// none. Such an undo counts if it calls the target live, and the target has records in the link's topics.
func (n NewPair) Predecessors(found []FoundUndo) []EarlierLink {
	var certain, likely []EarlierLink
	for _, l := range byLink(slices.DeleteFunc(slices.Clone(found), func(u FoundUndo) bool { return !n.isAboutItsKafkas(u) })) {
		hasName := slices.ContainsFunc(l, func(u FoundUndo) bool { return u.Link == n.Name })
		switch newest := l.Newest(); {
		case newest.Pair == nil, !hasName && slices.ContainsFunc(n.InUse, l.Has):
		case newest.standsBy():
			if hasName || slices.ContainsFunc(newest.Topics, n.Selects) {
				certain = append(certain, l)
			}
		case hasName, n.SharesTopics && slices.ContainsFunc(l, n.isOnTarget):
			likely = append(likely, l)
		}
	}
	if len(certain) > 0 || len(likely) == 0 {
		return certain
	}
	contradicts := func(l EarlierLink) bool { return l.Newest().Pair.Live != likely[0].Newest().Pair.Live }
	if slices.ContainsFunc(likely, contradicts) {
		return likely
	}
	return []EarlierLink{slices.Concat(likely...)}
}

func (n NewPair) isOnTarget(u FoundUndo) bool { return u.Pair != nil && u.Pair.Own == n.Target }

// isAboutItsKafkas is true for a fence, whose undo names no Kafka.
func (n NewPair) isAboutItsKafkas(u FoundUndo) bool {
	kafkas := []string{n.Source, n.Target}
	return u.Pair == nil || slices.Contains(kafkas, u.Pair.Own) && slices.Contains(kafkas, u.Pair.Live)
}

// byLink puts the undos together that share the name of their link, or of their topic. A successor with another name keeps the topic.
func byLink(found []FoundUndo) (links []EarlierLink) {
	byName := map[string]EarlierLink{}
	for _, u := range found {
		byName[u.Link] = append(byName[u.Link], u)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		joined := byName[name]
		var others []EarlierLink
		for _, l := range links {
			if slices.ContainsFunc(byName[name], func(u FoundUndo) bool { return l.Has(u.Topic) }) {
				joined = slices.Concat(l, joined)
			} else {
				others = append(others, l)
			}
		}
		links = append(others, joined)
	}
	return links
}
