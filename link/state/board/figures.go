package board

import (
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// Measures says how far the destination of a link is behind its source. The destination is the target if the link has one, and otherwise this
// cluster. They do not say whether a topic can move, so they serve links of every purpose.
type Measures struct {
	Topics map[string]Measure
	// RPO is the highest one of the topics that mirror the source. It is nil if one is unknown, or if there are none.
	RPO *time.Duration
	// Target adds up the topics that have not moved. It is nil for a link without a target.
	Target *api.TargetFlow
}

// Measure has the figures of one topic, in a row without a state.
type Measure struct {
	api.TopicRow
	// IsBehind says that its RPO is unknown, or above RPOMax.
	IsBehind bool
}

// Figures measures the whole way of each topic. It needs neither the errors nor the groups among the facts.
func Figures(f Facts) Measures {
	all := Measures{Topics: map[string]Measure{}}
	var rows []api.TopicRow
	var rpos []*int64
	for _, t := range f.Topics {
		row := f.figures(t)
		if f.Target != nil {
			row.LiveOn, row.CopyOn = t.Place.Live.String(), t.Place.Copy.String()
			row.Missing = f.missing(t)
		}
		all.Topics[t.Name] = Measure{TopicRow: row, IsBehind: row.RPOMs == nil || *row.RPOMs > RPOMax.Milliseconds()}
		rows = append(rows, row)
		if t.isMirrored() {
			rpos = append(rpos, row.RPOMs)
		}
	}
	all.RPO = highest(rpos)
	all.Target = f.total(rows)
	return all
}

func highest(rposMs []*int64) (most *time.Duration) {
	for _, ms := range rposMs {
		if ms == nil {
			return nil
		}
		if one := time.Duration(*ms) * time.Millisecond; most == nil || one > *most {
			most = &one
		}
	}
	return most
}
