// Package trend stores lag, RPO and rates of the last 24 hours on disk, for the graphs of the console. The broker writes one sample a
// minute. The file has a fixed size, so with many topics it has only the totals and the worst ones.
package trend

import (
	"time"
)

// The limits of what is kept.
const (
	Every = time.Minute    // time between two samples
	Keep  = 24 * time.Hour // age of the oldest sample
	slots = int64(Keep / Every)
)

// Unknown is the value of a number that was not known. It is a gap in the graph.
const Unknown = int64(-1)

// Kind is the type of an object with graphs.
type Kind byte

// The kinds. The file has these numbers.
const (
	Broker  Kind = 1 // the broker itself
	Mirrors Kind = 2 // all mirror topics together
	Groups  Kind = 3 // all consumer groups together
	Link    Kind = 4
	Mirror  Kind = 5
	Group   Kind = 6
)

// Object identifies an object. Link is empty except for links and mirror topics.
type Object struct {
	Kind       Kind
	Link, Name string // Name is a topic or a group
}

// Values are the numbers of an object at one time, each at least 0 or Unknown.
type Values struct {
	Lag      int64 // records
	RPO      int64 // ms
	Mirrored int64 // bytes a second, copied from the source
	Produced int64 // bytes a second, from producers
	Fetched  int64 // bytes a second, to consumers
}

// None has no known value.
var None = Values{Unknown, Unknown, Unknown, Unknown, Unknown}

func (v *Values) list() [5]*int64 {
	return [...]*int64{&v.Lag, &v.RPO, &v.Mirrored, &v.Produced, &v.Fetched}
}

// Entry has the numbers of one object.
type Entry struct {
	Object
	Values
}

// Sample has the numbers of one minute, most important first.
type Sample struct {
	At      time.Time
	Entries []Entry
}

// Series has the numbers of one object over time. All slices have the same length.
type Series struct {
	Object
	Points []Values
	Seen   []bool // whether a sample of the interval has the object
}

// Graphs has all series of the time from Start, with one point for each Interval.
type Graphs struct {
	Start    time.Time
	Interval time.Duration
	Series   []Series
}

// pointsMax is the number of points of a series. More would not be visible.
const pointsMax = 288

// Draw returns the series of the given length that ends at now. A point has the highest lag and RPO of its interval, and the mean of its
// rates. It is Unknown if no sample of the interval has the value.
func Draw(samples []Sample, now time.Time, length time.Duration) Graphs {
	length = min(max(length, Every), Keep)
	minutes := int64(length / Every)
	g := Graphs{Interval: Every * time.Duration((minutes+pointsMax-1)/pointsMax)}
	end := now.Truncate(g.Interval).Add(g.Interval)
	points := int(length / g.Interval)
	g.Start = end.Add(-time.Duration(points) * g.Interval)
	at := map[Object]int{}
	var counts [][][3]int64 // of the samples with each rate, to compute its mean
	for _, s := range samples {
		n := int(s.At.Sub(g.Start) / g.Interval)
		if s.At.Before(g.Start) || n >= points {
			continue
		}
		for _, e := range s.Entries {
			i, found := at[e.Object]
			if !found {
				i = len(g.Series)
				at[e.Object] = i
				g.Series = append(g.Series, Series{e.Object, unknown(points), make([]bool, points)})
				counts = append(counts, make([][3]int64, points))
			}
			g.Series[i].Seen[n] = true
			merge(&g.Series[i].Points[n], e.Values, &counts[i][n])
		}
	}
	return g
}

func unknown(n int) []Values {
	list := make([]Values, n)
	for i := range list {
		list[i] = None
	}
	return list
}

// merge adds the numbers of one sample to a point. counts is how many samples each rate of the point has.
func merge(point *Values, more Values, counts *[3]int64) {
	point.Lag, point.RPO = max(point.Lag, more.Lag), max(point.RPO, more.RPO)
	rates, added := point.list(), more.list()
	for i := range counts {
		mean, one := rates[i+2], *added[i+2]
		if one == Unknown {
			continue
		}
		*mean = (max(*mean, 0)*counts[i] + one) / (counts[i] + 1)
		counts[i]++
	}
}
