package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/rest/api"
)

// Note is one thing that a plan or a status tells the operator. Its kind decides which fields it has.
type Note struct {
	Kind  Kind
	Names []string // mostly of topics
	N     int64
	Yes   bool
	Time  time.Time
	Span  *time.Duration // nil if unknown
	// Text and Each quote other parts of the link. Code replaces the code of the kind with theirs.
	Text, Code string
	Each       []TopicText
	Cause      *Note
	Damage     loss.Total
	// Clusters is set by package explain, where a sentence names them.
	Clusters api.LinkClusters
	// Remedies has only what removes the cause of the note, with the least harmful one first.
	Remedies []obstacle.Remedy
	// Advice is the command that fixes all findings of the note, if there is one. Paused has those of Each that somebody has paused.
	Advice Advice
	Paused []string
	// OmitsDestination is set when some topics have moved to a target that the link no longer has, so that no one cluster can be named.
	OmitsDestination bool
}

// Notes is a part of a plan or a status.
type Notes []Note

func (l *Notes) add(n Note) { *l = append(*l, n) }

func (l *Notes) say(k Kind) { l.add(Note{Kind: k}) }

// about adds a note about some names, if there are any.
func (l *Notes) about(k Kind, names []string) {
	if len(names) > 0 {
		l.add(Note{Kind: k, Names: names})
	}
}

// each adds a note with the texts of some topics, if there are any.
func (l *Notes) each(k Kind, list []TopicText) {
	if len(list) > 0 {
		l.add(aboutEach(k, list))
	}
}

func (l *Notes) has(k Kind) bool {
	return slices.ContainsFunc(*l, func(n Note) bool { return n.Kind == k })
}

func (l *Notes) hasAny(kinds []Kind) bool { return slices.ContainsFunc(kinds, l.has) }

func (l *Notes) only(k Kind) bool { return len(*l) == 1 && l.has(k) }

func aboutEach(k Kind, list []TopicText) Note {
	n := Note{Kind: k, Each: list}
	for _, one := range list {
		n.Names = append(n.Names, one.Topic)
	}
	n.Names = union(n.Names, nil)
	return n
}
