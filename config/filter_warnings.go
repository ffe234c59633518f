package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
)

// A filter can be valid, and still not mean what its author thinks. A user of MirrorMaker types orders.* as a regular expression, but in a flag
// that is the prefix "orders." with its dot. Only the names on the source can show such a mistake.

// leftOutShown is how many of the names that no filter includes a warning lists.
const leftOutShown = 5

// Selects reports whether there is a filter other than *.
func (f Filters) Selects() bool {
	return slices.ContainsFunc(f.list, func(one Filter) bool { return !one.isAll() })
}

// OfLiveKafka leaves out the filters that need not match anything if the standby is another Kafka. An exclusion can be meant for a name that
// only the standby has, and the topic of a schema registry is included by default.
func (f Filters) OfLiveKafka() Filters {
	return Filters{slices.DeleteFunc(slices.Clone(f.list), func(one Filter) bool { return one.FilterType == filterExclude || one.Name == SchemasTopic })}
}

// TopicWarnings names each filter that matches none of the source's topics, and topics that the filters leave out. It does not repeat Useless.
func (f Filters) TopicWarnings(topics []string) []string {
	return f.warnings("topic", topics, func(one Filter) bool { return len(Filters{[]Filter{one}}.Useless()) > 0 })
}

// GroupWarnings is TopicWarnings for groups.
func (f Filters) GroupWarnings(groups []string) []string {
	return f.warnings("group", groups, func(one Filter) bool { return slices.Equal(one.TopicTypes, []string{topicRemote}) })
}

func (f Filters) warnings(noun string, names []string, isSpared func(Filter) bool) (texts []string) {
	var unmatched []string
	lacksNames := false
	notIncluded := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(f.list, func(one Filter) bool { return one.matches(name) })
	})
	for _, one := range f.list {
		if one.isAll() || isSpared(one) {
			continue
		}
		if !slices.ContainsFunc(names, one.matches) {
			unmatched = append(unmatched, one.String())
			lacksNames = lacksNames || one.FilterType == filterInclude
		}
		if missed := one.missedByDot(notIncluded); len(missed) > 0 {
			texts = append(texts, fmt.Sprintf("The %s filter %s is no regular expression, but a prefix that ends with a dot, so it leaves out %s. To "+
				"include those, use '%s*'.", noun, one, brief.List(missed, leftOutShown), strings.TrimSuffix(one.Name, ".")))
		}
	}
	if len(unmatched) == 0 {
		return texts
	}
	text := fmt.Sprintf("No %s of the source matches the filter %s.", noun, unmatched[0])
	if len(unmatched) > 1 {
		text = fmt.Sprintf("No %s of the source matches the filters %s.", noun, strings.Join(unmatched, ", "))
	}
	if lacksNames && len(notIncluded) > 0 && len(texts) == 0 {
		text += " The filters leave out " + brief.List(notIncluded, leftOutShown) + "."
	}
	return append([]string{text}, texts...)
}

// missedByDot returns the names that a prefix would include without the dot at its end.
func (f Filter) missedByDot(names []string) []string {
	begin, hasDot := strings.CutSuffix(f.Name, ".")
	if !hasDot || f.PatternType != patternPrefixed || f.FilterType != filterInclude {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, begin) })
}

func (f Filter) isAll() bool { return f.Name == "*" && f.PatternType == patternLiteral }

// String returns a filter in quotes, as the flags of the command line take it.
func (f Filter) String() string {
	text := f.Name
	if f.PatternType == patternPrefixed {
		text += "*"
	}
	if f.FilterType == filterExclude {
		text = "!" + text
	}
	return "'" + text + "'"
}
