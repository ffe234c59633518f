package task

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/agreement"
	"github.com/hawserio/hawser/link/state/configplan"
)

// topicView is what one response says of a source topic.
type topicView struct {
	topic   source.Topic
	configs source.TopicConfigs
}

// topicViews is by source topic.
type topicViews map[string]topicView

// read returns a read of the sources of some mirror topics.
func (c *Configs) read(src Source, mirrors []Mirror) func(context.Context) (topicViews, error) {
	asked := configplan.SourceConfigs(c.Include())
	if c.KeepsShapes != nil && c.KeepsShapes() {
		asked = nil // a deleted topic returns to its own cluster, so it needs all
	}
	return func(ctx context.Context) (topicViews, error) {
		found, err := topicsOfMirrors(ctx, src, mirrors)
		if err != nil {
			return nil, fmt.Errorf("list the topics of the source cluster: %w", err)
		}
		configs, err := src.SomeTopicConfigs(ctx, sourcesOf(mirrors), asked)
		if err != nil {
			return nil, fmt.Errorf("read the topic configs of the source cluster: %w", err)
		}
		views := make(topicViews, len(mirrors))
		for _, m := range mirrors {
			views[m.Source] = topicView{found[m.Source], configs[m.Source]}
		}
		return views, nil
	}
}

// insisting repeats a read that fails, because the broker that is left out could be the only one with the newest configs.
func insisting(read func(context.Context) (topicViews, error)) func(context.Context) (topicViews, error) {
	const tries = 3
	return func(ctx context.Context) (views topicViews, err error) {
		for range tries {
			views, err = read(ctx)
			if err == nil || ctx.Err() != nil {
				break
			}
		}
		return views, err
	}
}

// dissentMemory is how long a broker's silence does not end a disagreement. Afterwards, it counts as gone.
const dissentMemory = 30 * time.Second

// dissents has the topics about which the brokers have disagreed in their last syncs.
type dissents struct {
	mu   sync.Mutex
	seen map[kafka.TopicID]seenDissent
}

type seenDissent struct {
	text    string
	answers int
	at      time.Time
}

// recall returns the present disagreement, or the last one if fewer brokers have answered than then.
func (d *dissents) recall(topic kafka.TopicID, text string, answers int, now time.Time) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.seen, func(_ kafka.TopicID, one seenDissent) bool { return now.Sub(one.at) > dissentMemory })
	switch last := d.seen[topic]; {
	case text != "" && d.seen == nil:
		d.seen = map[kafka.TopicID]seenDissent{topic: {text, answers, now}}
	case text != "":
		d.seen[topic] = seenDissent{text, answers, now}
	case answers < last.answers:
		return last.text
	default:
		delete(d.seen, topic)
	}
	return text
}

// shows reports whether a response has the configs of a mirror topic's source, and not an error or a namesake.
func (v topicView) shows(m Mirror) bool {
	namesake := !m.SourceID.IsZero() && !v.topic.ID.IsZero() && v.topic.ID != m.SourceID
	return v.topic.Name != "" && cmp.Or(v.topic.Err, v.configs.Err) == nil && !namesake
}

// agreedView combines the responses that show the source topic. Without one, it returns the last response, which has the error.
func agreedView(m Mirror, answers []agreement.Answer[topicViews], include []string) topicView {
	view := answers[len(answers)-1].Value[m.Source]
	var counts []int32
	var values, sets []map[string]string
	for _, a := range answers {
		if one := a.Value[m.Source]; one.shows(m) {
			view = one
			counts, values, sets = append(counts, one.topic.Partitions), append(values, one.configs.Values), append(sets, one.configs.Set)
		}
	}
	if len(counts) == 0 {
		return view
	}
	if len(counts) == 1 { // nothing confirms it
		counts, values, sets = append(counts, m.Partitions), append(values, nil), append(sets, m.Copied)
	}
	view.topic.Partitions = agreement.AgreedPartitions(counts, m.Partitions)
	view.configs.Values = agreement.AgreedConfigs(values, m.Configs, configplan.FollowsLogStart(include))
	view.configs.Set = agreement.AgreedSetConfigs(sets, m.Copied)
	return view
}

// dissentOnOverrides is dissent about which configs are set on the source topic. In a migration, the others follow this cluster's defaults later. The
// target of a move gets all that are set, also those that no link syncs.
func dissentOnOverrides(m Mirror, answers []agreement.Answer[topicViews]) string {
	for _, a := range answers {
		for _, name := range slices.Sorted(maps.Keys(a.Value[m.Source].configs.Set)) {
			show := func(views topicViews) string {
				if value, isSet := views[m.Source].configs.Set[name]; isSet {
					return strconv.Quote(value)
				}
				return "inherited"
			}
			if text := agreement.Dissent(answers, name, "", show); text != "" {
				return text
			}
		}
	}
	return ""
}

// dissent names the first point of a source topic in which the brokers disagree, or returns "".
func dissent(m Mirror, answers []agreement.Answer[topicViews], include []string) string {
	if len(answers) < 2 {
		return ""
	}
	about := func(point, old string, show func(topicView) string) string {
		return agreement.Dissent(answers, point, old, func(views topicViews) string { return show(views[m.Source]) })
	}
	text := cmp.Or(
		about("topic "+m.Source, "", func(v topicView) string {
			if v.shows(m) {
				return "known"
			}
			return "unknown"
		}),
		about("the partition count", "", func(v topicView) string { return strconv.Itoa(int(v.topic.Partitions)) }))
	first := answers[0].Value[m.Source].configs
	differs := func(a agreement.Answer[topicViews]) bool {
		other := a.Value[m.Source].configs
		return !maps.Equal(first.Values, other.Values) || !maps.Equal(first.Set, other.Set)
	}
	if text != "" || !slices.ContainsFunc(answers, differs) {
		return text
	}
	for _, name := range configplan.Synced(include) {
		text = about(name, strconv.Quote(m.Configs[name]), func(v topicView) string { return strconv.Quote(v.configs.Values[name]) })
		isSet := func(a agreement.Answer[topicViews]) bool { return a.Value[m.Source].configs.Set[name] != "" }
		if text != "" && !slices.ContainsFunc(answers, isSet) {
			text += ". If the brokers have different defaults, set " + name + " on the source topic"
		}
		if text != "" {
			return text
		}
	}
	for _, name := range configplan.Added(include) {
		text = cmp.Or(text, about(name, strconv.Quote(m.Copied[name]), func(v topicView) string { return strconv.Quote(v.configs.Set[name]) }))
	}
	return text
}
