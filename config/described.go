package config

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Shown is what a broker of another cluster says about one of its configs.
type Shown struct {
	Value  string
	Set    bool // it is not the default
	Hidden bool // it is set, and its value is unknown
}

// Described has the broker configs of another cluster. Services leave out many names, so a missing one is unknown.
type Described map[string]Shown

// Complete reports whether the cluster lists its configs as Apache Kafka does. A missing name then is not set.
func (d Described) Complete() bool {
	_, lists := d["authorizer.class.name"]
	return lists
}

// OfListener returns the value for a listener: that of one of its mechanisms, its own, or that of the broker.
func (d Described) OfListener(listener string, mechanisms []string, name string) Shown {
	own := listenerPrefix + strings.ToLower(listener) + "."
	for _, m := range mechanisms {
		if found, is := d[own+strings.ToLower(m)+"."+name]; is {
			return found
		}
	}
	if found, is := d[own+name]; is {
		return found
	}
	return d[name]
}

// Combine returns the configs of a cluster from those of its brokers. Of different limits it keeps the widest, because some client may depend on it.
func Combine(brokers ...Described) Described {
	all := Described{}
	for _, broker := range brokers {
		for name, next := range broker.normalized() {
			old, seen := all[name]
			if width := kafkaConfigs()[name].Widens(old.Value, next.Value); !seen || width > 0 || width == 0 && next.Set && !old.Set {
				all[name] = next
			}
		}
	}
	return all
}

// normalized puts the values of synonyms under the names of Kafka 4.
func (d Described) normalized() Described {
	d = maps.Clone(d)
	for _, s := range Synonyms("retention.ms") {
		if found := d[s.Name]; found.Value != "" {
			found.Value, _ = TopicDefault("retention.ms", map[string]string{s.Name: found.Value})
			d["log.retention.ms"] = found
			break
		}
	}
	older, before4 := d["log.message.timestamp.difference.max.ms"]
	if !before4 {
		return d
	}
	for _, name := range []string{"log.message.timestamp.before.max.ms", "log.message.timestamp.after.max.ms"} {
		if cmp.Or(d[name].Value, noEnd) == noEnd {
			d[name] = older
		}
	}
	maps.DeleteFunc(d, func(name string, s Shown) bool { // the defaults of previews that are turned off
		return !s.Set && (strings.HasPrefix(name, "group.consumer.") || strings.HasPrefix(name, "group.share."))
	})
	return d
}

// Widens is positive if clients may do more with the value to than with from, and negative if they may do less. It is 0 if the config is no limit.
func (c KafkaConfig) Widens(from, to string) int {
	a, okFrom := magnitude(from)
	b, okTo := magnitude(to)
	switch {
	case !okFrom || !okTo:
	case c.Treatment == TakeMinimum:
		return cmp.Compare(a, b)
	case c.Treatment == TakeMaximum, c.Treatment == TakeIfHigher, c.Treatment == CompareMaximum:
		return cmp.Compare(b, a)
	}
	return 0
}

func magnitude(text string) (int64, bool) {
	if i := slices.Index([]string{"false", "true"}, strings.ToLower(text)); i >= 0 {
		return int64(i), true
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if n < 0 { // no limit
		n = math.MaxInt64
	}
	return n, err == nil
}

// Serves reports whether clients that work with the value of the source notice nothing of the value here.
func (c KafkaConfig) Serves(here, source string) bool {
	_, isNumber := magnitude(source)
	key, _ := Broker.Key(c.Name)
	within := func(some, all string) bool {
		return !slices.ContainsFunc(splitList(some), func(item string) bool { return !slices.Contains(splitList(all), item) })
	}
	switch {
	case c.Treatment == TakeIfHigher, c.Treatment == CompareMaximum:
		return isNumber && c.Widens(here, source) <= 0
	case c.Treatment == TakeMaximum, c.Treatment == TakeMinimum:
		return isNumber && c.Widens(here, source) == 0
	case c.Name == "group.coordinator.rebalance.protocols":
		return within(strings.ToLower(source), here+",share")
	case c.Name == "ssl.enabled.protocols":
		return within(source, here)
	case key.Type == List:
		return within(source, here) && within(here, source)
	case key.Type == Class: // the table accepts only classes that do what hawser does
		return Broker.CheckOne(c.Name, source) == nil
	case c.Treatment == CompareIdentity:
		return here == source
	}
	return strings.EqualFold(here, source)
}
