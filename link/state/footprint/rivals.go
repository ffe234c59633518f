package footprint

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/meta"
)

// A topic can have two standbys, each with a hawser of its own. A switch to one of them fences the live Kafka, and later locks it as its own
// standby. The other pair finds that in the undos of its source, and must not make a second Kafka live (rule B14).

// Rival is the undo of another link, which has closed topics of a pair on its source.
type Rival FoundUndo

// OwnUndos lists the undos that the links of this hawser have written for a pair.
func OwnUndos(img *meta.Image, pair *meta.Link) (names []string) {
	if pair.Pair != nil {
		names = append(slices.Clone(pair.Pair.OldUndos), pair.Pair.Undo)
	}
	for _, f := range img.Fences {
		if by := img.Links[f.Link]; by == pair || by != nil && by.ReplacedBy == pair.ID {
			names = append(names, f.Undo)
		}
	}
	return names
}

// IsOfOtherKafkas is false if the undo calls one of these Kafkas live. A hawser that has looked after the same two Kafkas has left it then.
func (r Rival) IsOfOtherKafkas(kafkas ...string) bool {
	return r.Pair == nil || !slices.Contains(kafkas, r.Pair.Live)
}

func (r Rival) String() string {
	if r.Pair == nil {
		return fmt.Sprintf("Link '%s' of another hawser has fenced %s on the source, in a failover to its own standby.", r.Link, brief.Quoted(r.Topics))
	}
	return fmt.Sprintf("Link '%s' of another hawser has made the Kafka with the cluster ID %s live for %s, and the source is its standby.", r.Link,
		r.Pair.Live, brief.Quoted(r.Topics))
}
