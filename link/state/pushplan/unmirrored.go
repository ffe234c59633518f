package pushplan

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/obstacle"
)

// Unmirrored describes the committed records of a partition that only the source has.
type Unmirrored struct {
	Records       int64              `json:",omitempty"` // at most
	Producers     []kafka.ProducerID `json:",omitempty"` // of transactions
	Transactional int64              `json:",omitempty"` // records in those, as far as they were read
	Keys          int                `json:",omitempty"` // different ones, in a compacted topic
	SomeKeys      []string           `json:",omitempty"` // quoted
	Schemas       []int64            `json:",omitempty"` // IDs that a schema registry has assigned
	Partial       bool               `json:",omitempty"` // there were too many records to read
	NewestMs      int64              `json:",omitempty"` // the largest timestamp that was read
	DueMs         int64              `json:",omitempty"` // see Rhythm.DueMs
	End           kafka.Offset       `json:",omitempty"` // after the last one, or after an open transaction
	// Appended says that a failback with translated offsets has written some of them.
	Appended bool `json:",omitempty"`
}

// SchemaID returns the ID that a record of a schema registry's topic assigns.
func SchemaID(key, value []byte) (id int64, is bool) {
	var k struct{ Keytype string }
	var v struct {
		ID      int64
		Deleted bool
	}
	is = json.Unmarshal(key, &k) == nil && k.Keytype == "SCHEMA" && json.Unmarshal(value, &v) == nil && !v.Deleted
	return v.ID, is
}

// Unmirrored sums up the records that only the source has.
func (f PushFacts) Unmirrored() (all Unmirrored) {
	for _, s := range f.Parts {
		u := s.Unmirrored
		all.Producers, all.SomeKeys = append(all.Producers, u.Producers...), append(all.SomeKeys, u.SomeKeys...)
		all.Records += u.Records
		all.Transactional += u.Transactional
		all.Schemas, all.Keys = append(all.Schemas, u.Schemas...), all.Keys+u.Keys
		all.Partial, all.Appended = all.Partial || u.Partial, all.Appended || u.Appended
	}
	slices.Sort(all.Producers)
	all.Producers = slices.Compact(all.Producers)
	return all
}

// Appended reports whether an earlier run has written records to the target at other offsets.
func (f PushFacts) Appended() bool {
	for n, s := range f.Parts {
		// The records of an earlier outage can be above a stop offset that the operator has chosen.
		if s.Unmirrored.Appended && (n >= len(f.Removed) || !f.Removed[n]) {
			return true
		}
		if n < len(f.Earlier) && !s.Restarted && s.Target.End > f.Earlier[n].Base && s.Written {
			return true
		}
	}
	return false
}

// twoHistories says why the records of this cluster must not join those that the target has.
func (f PushFacts) twoHistories(method Method) (o obstacle.Obstacle) {
	u := f.Unmirrored()
	appended := f.Appended() && !plant.On("appended-records-forgotten")
	switch {
	case appended && method.Writes() && len(f.Earlier) == 0:
		o = obstacle.New(obstacle.WouldDuplicate, "An earlier failback has appended records to topic '%s' on the source, and it is no longer known which.", f.Topic)
	case appended && method == SameOffsets && f.Failback:
		o = obstacle.New(obstacle.WouldDuplicate, "An earlier failback has appended records to topic '%s' on the source, so this one would write "+
			"them twice.", f.Topic).With(obstacle.TranslateOffsets)
	case method == TranslateOffsets && slices.ContainsFunc(f.Parts, func(s Survey) bool { return s.Copy }):
		o = obstacle.New(obstacle.WouldDuplicate, "Topic '%s' on the other cluster has records of this topic already, so they would be there twice.", f.Topic)
	case method.Writes() && len(u.Schemas) > 0:
		return obstacle.New(obstacle.SchemaIDsDiffer, "The schema registry of the source has assigned IDs that were not mirrored, such as %d in topic "+
			"'%s'. A registry on this cluster gives the same IDs to other schemas, so only those of one cluster can stay.", slices.Min(u.Schemas), f.Topic).
			With(obstacle.Recreate, obstacle.DiscardWrites)
	case f.LiveWins && u.Keys > 0 && u.Partial:
		o = obstacle.New(obstacle.TooManyKeys, "Topic '%s' has too many unmirrored records on the source to give their keys the values of this cluster.", f.Topic)
	default:
		return o
	}
	if f.Failback {
		return o.With(obstacle.Recreate)
	}
	o.Reason += " Delete the topic there first."
	return o.InvitingDeletion()
}

// Returning is a topic of a failback, now or earlier in the same outage.
type Returning struct {
	Topic     string
	Producers []kafka.ProducerID // as in Unmirrored
	Drops     bool               // the source loses its unmirrored records
	Refused   bool
	// Input says that groups have read further on the source, and go back only if it loses transactions, which may be their output.
	Input bool
}

func (r Returning) shares(other Returning) bool {
	if plant.On("transaction-returns-in-part") {
		return false
	}
	return r.Topic != other.Topic && slices.ContainsFunc(r.Producers, func(id kafka.ProducerID) bool {
		_, found := slices.BinarySearch(other.Producers, id)
		return found
	})
}

// MayTear reports whether Tears depends on the topics that have not begun to return.
func (r Returning) MayTear(earlier []Returning) bool {
	return len(r.Producers) > 0 && slices.ContainsFunc(earlier, func(e Returning) bool { return e.Drops != r.Drops })
}

// Tears says why a topic would tear transactions that it shares with one that has begun to return. A topic that
// returns later can connect both, and would then have no method left.
func (r Returning) Tears(earlier, later []Returning) (none obstacle.Obstacle) {
	if !r.MayTear(earlier) {
		return none
	}
	r.Refused = true
	connected := RefuseTogether(slices.Concat([]Returning{r}, earlier, later), false)
	for _, e := range earlier {
		if e.Drops == r.Drops || e.Topic == r.Topic || connected[e.Topic] == "" {
			continue
		}
		o := obstacle.New(obstacle.TearsTransactions, "Topic '%s' shares unmirrored transactions with topic '%s' on the source, directly or "+
			"through others.", r.Topic, e.Topic)
		if e.Drops {
			o.Reason += " That topic loses its part, and this one would keep its own."
			return o.With(obstacle.AcceptDifference, obstacle.Recreate)
		}
		o.Reason += " That topic keeps its part. This one loses its own if it is created again."
		return o.With(obstacle.AcceptDifference)
	}
	return none
}

// RefuseTogether returns the topics of a command that must wait for a refused one, with its name. With all, every topic does. Otherwise, those
// do that share transactions with it, or may be their input: the method that it needs decides whether the source keeps them (rule F7).
func RefuseTogether(list []Returning, all bool) map[string]string {
	waits := map[string]string{}
	queue := slices.DeleteFunc(slices.Clone(list), func(r Returning) bool { return !r.Refused })
	for ; len(queue) > 0; queue = queue[1:] {
		for _, r := range list {
			if !r.Refused && waits[r.Topic] == "" && (all || r.shares(queue[0]) || r.Input && len(queue[0].Producers) > 0) {
				waits[r.Topic], queue = cmp.Or(waits[queue[0].Topic], queue[0].Topic), append(queue, r)
			}
		}
	}
	return waits
}
