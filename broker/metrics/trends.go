package metrics

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/trend"
)

// The numbers of objects with graphs of their own. The rest is only in the totals.
const (
	trendLinks  = 20
	trendTopics = 30
	trendGroups = 20
)

// Trends samples what the console shows in graphs.
type Trends struct {
	env     *Env
	ring    *trend.Ring
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu                    sync.Mutex // guards what follows
	at                    time.Time  // of the last sample, or the start of the broker
	produced, fetched     int64      // counters at the last sample
	mirrored              map[mirrorKey]int64
	links, topics, groups trend.Worst
}

type mirrorKey struct{ link, topic string }

// OpenTrends keeps a sample of each minute in a file, until Close.
func OpenTrends(env *Env, path string) (*Trends, error) {
	ring, err := trend.Open(path)
	if err != nil {
		return nil, err
	}
	stop, cancel := context.WithCancel(context.Background())
	t := &Trends{env: env, ring: ring, cancel: cancel, at: env.Started, links: trend.Worst{Most: trendLinks}, topics: trend.Worst{Most: trendTopics},
		groups: trend.Worst{Most: trendGroups}}
	t.running.Go(func() { t.run(stop) })
	return t, nil
}

// Close stops sampling and closes the file.
func (t *Trends) Close() error {
	t.cancel()
	t.running.Wait()
	return t.ring.Close()
}

// run takes a sample at the beginning of each minute.
func (t *Trends) run(stop context.Context) {
	failed := false
	for {
		now := time.Now()
		timer := time.NewTimer(now.Truncate(trend.Every).Add(trend.Every).Sub(now))
		select {
		case now = <-timer.C:
		case <-stop.Done():
			timer.Stop()
			return
		}
		err := t.Take(now)
		if err != nil && !failed {
			t.env.Logger.Warn("the graphs of the last 24 hours have a gap", "error", err)
		}
		failed = err != nil
	}
}

// Take stores a sample.
func (t *Trends) Take(now time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ring.Add(t.sample(now))
}

// sample reads the present numbers.
func (t *Trends) sample(now time.Time) trend.Sample {
	passed := max(now.Sub(t.at), time.Second)
	rate := func(more int64) int64 { return int64(float64(max(more, 0)) / passed.Seconds()) }
	stats := t.env.Kafka.Stats()
	broker := trend.Entry{Object: trend.Object{Kind: trend.Broker}, Values: trend.None}
	broker.Produced, broker.Fetched = rate(stats.Produced-t.produced), rate(stats.Fetched-t.fetched)
	t.at, t.produced, t.fetched = now, stats.Produced, stats.Fetched
	totals := []trend.Entry{broker}
	all, links, topics := t.mirrors(rate)
	if len(topics) > 0 {
		totals = append(totals, all)
	}
	groups := t.env.groupTrends()
	if len(groups) > 0 {
		sum := trend.Entry{Object: trend.Object{Kind: trend.Groups}, Values: trend.None}
		for i, one := range groups {
			addLag(&sum.Values, one.Values, i == 0)
		}
		totals = append(totals, sum)
	}
	return trend.Sample{At: now, Entries: append(totals, trend.Mix(t.links.Choose(links), t.topics.Choose(topics), t.groups.Choose(groups))...)}
}

// mirrors returns the numbers of all mirror topics together, of each link and of each mirror topic.
func (t *Trends) mirrors(rate func(int64) int64) (all trend.Entry, links, topics []trend.Entry) {
	_, list, _ := t.env.Links.Own()
	all = trend.Entry{Object: trend.Object{Kind: trend.Mirrors}, Values: trend.None}
	counters := make(map[mirrorKey]int64, len(list))
	at := map[string]int{} // index of each link
	for _, m := range list {
		if m.Status == "STOPPED" || len(m.Lags) == 0 {
			continue // a regular topic, whose lag no longer changes, or one of other brokers
		}
		key := mirrorKey{m.Link, m.Topic}
		one := trend.Entry{Object: trend.Object{Kind: trend.Mirror, Link: m.Link, Name: m.Topic}, Values: mirrorValues(m)}
		for _, lag := range m.Lags {
			counters[key] += lag.FetchedBytes
		}
		more := counters[key] - t.mirrored[key]
		if more < 0 {
			more = counters[key] // it has begun again
		}
		one.Mirrored = rate(more)
		i, found := at[m.Link]
		if !found {
			i = len(links)
			at[m.Link] = i
			links = append(links, trend.Entry{Object: trend.Object{Kind: trend.Link, Link: m.Link}, Values: trend.None})
		}
		addMirror(&links[i].Values, one.Values, !found)
		addMirror(&all.Values, one.Values, len(topics) == 0)
		topics = append(topics, one)
	}
	t.mirrored = counters
	return all, links, topics
}

// mirrorValues returns the lag and RPO of a mirror topic.
func mirrorValues(m link.MirrorInfo) trend.Values {
	v := trend.None
	for i, lag := range m.Lags {
		one := trend.None
		if lag.Records != link.LagUnknown {
			one.Lag = lag.Records
		}
		if lag.RPO != nil {
			one.RPO = lag.RPO.Milliseconds()
		}
		addMirror(&v, one, i == 0)
	}
	return v
}

// addMirror adds lag and rate, and keeps the highest RPO. A sum with an unknown part is unknown.
func addMirror(sum *trend.Values, one trend.Values, first bool) {
	addLag(sum, one, first)
	switch {
	case first:
		sum.RPO, sum.Mirrored = one.RPO, one.Mirrored
		return
	case sum.RPO == trend.Unknown || one.RPO == trend.Unknown:
		sum.RPO = trend.Unknown
	default:
		sum.RPO = max(sum.RPO, one.RPO)
	}
	sum.Mirrored += max(one.Mirrored, 0)
}

func addLag(sum *trend.Values, one trend.Values, first bool) {
	switch {
	case first:
		sum.Lag = one.Lag
	case sum.Lag == trend.Unknown || one.Lag == trend.Unknown:
		sum.Lag = trend.Unknown
	default:
		sum.Lag += one.Lag
	}
}

// groupTrends returns the lag of each consumer group over all its topics.
func (env *Env) groupTrends() []trend.Entry {
	var list []trend.Entry
	for _, lag := range env.groupLags() {
		one := trend.None
		one.Lag = max(lag.records, trend.Unknown)
		first := len(list) == 0 || list[len(list)-1].Name != lag.group
		if first {
			list = append(list, trend.Entry{Object: trend.Object{Kind: trend.Group, Name: lag.group}, Values: trend.None})
		}
		addLag(&list[len(list)-1].Values, one, first)
	}
	return list
}

// Read returns the samples of the day before now, oldest first.
func (t *Trends) Read(now time.Time) ([]trend.Sample, error) {
	if t == nil {
		return nil, kafka.Errorf(kafka.KafkaStorageError, "The broker could not open the file of its graphs. Its log has the reason.")
	}
	return t.ring.Read(now)
}
