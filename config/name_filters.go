package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// FiltersMax is the maximum number of filters in a config.
const FiltersMax = 1000

// Filter matches names. In a list, EXCLUDE filters have priority.
type Filter struct {
	Name        string   `json:"name"`
	PatternType string   `json:"patternType"` // LITERAL, PREFIXED or REGEXP; '*' with LITERAL matches everything
	FilterType  string   `json:"filterType"`  // INCLUDE or EXCLUDE
	TopicTypes  []string `json:"topicTypes,omitempty"`

	expression *regexp.Regexp // of REGEXP; must match the complete name
}

// Values in filters.
const (
	patternLiteral  = "LITERAL"
	patternPrefixed = "PREFIXED"
	patternRegex    = "REGEXP"
	filterInclude   = "INCLUDE"
	filterExclude   = "EXCLUDE"
	topicLocal      = "LOCAL_MIRROR"
	topicRemote     = "REMOTE_MIRROR"
)

// Filters is a parsed filter config. The zero value matches nothing.
type Filters struct{ list []Filter }

// ParseTopicFilters parses auto.create.mirror.topics.filters. An empty text matches nothing.
func ParseTopicFilters(text string) (Filters, error) {
	var doc struct {
		Filters *[]Filter `json:"topicFilters"`
	}
	if err := parseFilters("topicFilters", text, &doc); err != nil {
		return Filters{}, fmt.Errorf("auto.create.mirror.topics.filters: %w", err)
	}
	return checkFilters("auto.create.mirror.topics.filters", "topicFilters", text, doc.Filters)
}

// ParseGroupFilters parses consumer.offset.group.filters. An empty text matches nothing.
func ParseGroupFilters(text string) (Filters, error) {
	var doc struct {
		Filters *[]Filter `json:"groupFilters"`
	}
	if err := parseFilters("groupFilters", text, &doc); err != nil {
		return Filters{}, fmt.Errorf("consumer.offset.group.filters: %w", err)
	}
	return checkFilters("consumer.offset.group.filters", "groupFilters", text, doc.Filters)
}

func parseFilters(field, text string, into any) error {
	if strings.TrimSpace(text) == "" {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader([]byte(text)))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return fmt.Errorf(`is not JSON as {"%s":[{"name":"orders","patternType":"LITERAL","filterType":"INCLUDE"}]}: %w`, field, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("there is text after the JSON object")
	}
	return nil
}

func checkFilters(key, field, text string, list *[]Filter) (Filters, error) {
	if strings.TrimSpace(text) == "" {
		return Filters{}, nil
	}
	if list == nil || len(*list) == 0 {
		return Filters{}, fmt.Errorf("%s: %q is empty. Add at least one filter", key, field)
	}
	if len(*list) > FiltersMax {
		return Filters{}, fmt.Errorf("%s: there are %d filters. The maximum is %d", key, len(*list), FiltersMax)
	}
	out := slices.Clone(*list)
	for i, f := range out {
		f.PatternType, f.FilterType = strings.ToUpper(f.PatternType), strings.ToUpper(f.FilterType)
		switch {
		case f.Name == "":
			return Filters{}, fmt.Errorf("%s: filter %d has no name. Use '*' to match all", key, i+1)
		case !slices.Contains([]string{patternLiteral, patternPrefixed, patternRegex}, f.PatternType):
			return Filters{}, fmt.Errorf("%s: filter %d (%q): patternType is %q, want LITERAL or PREFIXED, or REGEXP for a regular expression", key, i+1, f.Name, f.PatternType)
		case f.FilterType != filterInclude && f.FilterType != filterExclude:
			return Filters{}, fmt.Errorf("%s: filter %d (%q): filterType is %q. It must be INCLUDE or EXCLUDE", key, i+1, f.Name, f.FilterType)
		}
		for _, t := range f.TopicTypes {
			if t != topicLocal && t != topicRemote {
				return Filters{}, fmt.Errorf("%s: filter %d (%q): topicTypes has %q. It must be LOCAL_MIRROR or REMOTE_MIRROR", key, i+1, f.Name, t)
			}
		}
		if f.PatternType == patternRegex {
			var err error
			if f.expression, err = regexp.Compile(`^(?:` + f.Name + `)$`); err != nil {
				return Filters{}, fmt.Errorf("%s: filter %d (%q) is not a regular expression that hawser supports: %w", key, i+1, f.Name, err)
			}
		}
		out[i] = f
	}
	return Filters{out}, nil
}

// Empty reports whether there are no filters, so nothing matches.
func (f Filters) Empty() bool { return len(f.list) == 0 }

// Without returns filters that also exclude some names.
func (f Filters) Without(names []string) Filters {
	list := slices.Clip(f.list)
	for _, name := range names {
		list = append(list, Filter{Name: name, PatternType: patternLiteral, FilterType: filterExclude})
	}
	return Filters{list}
}

// Match reports whether a name is included and not excluded.
func (f Filters) Match(name string) bool { return f.match(name, func(Filter) bool { return true }) }

// MatchLocal is like Match, but uses only filters for mirror topics on this cluster: those with LOCAL_MIRROR, or without a
// topic type.
func (f Filters) MatchLocal(name string) bool {
	return f.match(name, func(one Filter) bool {
		return len(one.TopicTypes) == 0 || slices.Contains(one.TopicTypes, topicLocal)
	})
}

// MatchRemote is like Match, but uses only filters with REMOTE_MIRROR. They apply to topics of this cluster that the other
// cluster mirrors. The offsets of groups there are synced back to this cluster.
func (f Filters) MatchRemote(name string) bool {
	return f.match(name, func(one Filter) bool { return slices.Contains(one.TopicTypes, topicRemote) })
}

// Useless explains which filters match no topic, because they have characters that topic names cannot have.
func (f Filters) Useless() []string {
	var texts []string
	for _, one := range f.list {
		bad := strings.IndexFunc(one.Name, func(c rune) bool {
			return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-')
		})
		if one.PatternType == patternRegex || one.isAll() || bad < 0 {
			continue
		}
		text := fmt.Sprintf("The filter %q (%s) matches no topic, because topic names cannot contain %q", one.Name, one.PatternType, one.Name[bad:bad+1])
		if begin := strings.TrimSuffix(strings.TrimSuffix(one.Name, "*"), "."); one.Name[bad] == '*' && bad == len(one.Name)-1 && begin != "" {
			text += fmt.Sprintf(". For all names that begin with %q, use that name with the patternType PREFIXED", begin)
		}
		texts = append(texts, text+".")
	}
	return texts
}

// NamesRemote reports whether a filter has REMOTE_MIRROR.
func (f Filters) NamesRemote() bool {
	return slices.ContainsFunc(f.list, func(one Filter) bool { return slices.Contains(one.TopicTypes, topicRemote) })
}

// NamesLiterally reports whether a LITERAL filter includes exactly this name, and no filter excludes it.
func (f Filters) NamesLiterally(name string) bool {
	return f.Match(name) && slices.ContainsFunc(f.list, func(one Filter) bool {
		return one.FilterType == filterInclude && one.PatternType == patternLiteral && one.Name == name
	})
}

// MatchesPrefix reports whether all names that begin with a prefix are sure to match.
func (f Filters) MatchesPrefix(prefix string) (all bool) {
	for _, one := range f.list {
		begin, wide := one.prefix()
		if one.FilterType != filterExclude {
			all = all || wide && strings.HasPrefix(prefix, begin)
		} else if strings.HasPrefix(begin, prefix) || (wide || one.PatternType == patternRegex) && strings.HasPrefix(prefix, begin) {
			return false
		}
	}
	return all
}

// prefix returns how all matching names begin, and whether anything may follow.
func (f Filter) prefix() (begin string, wide bool) {
	switch {
	case f.PatternType == patternRegex:
		if bare, err := regexp.Compile(f.Name); err == nil { // the anchors of f.expression can hide its prefix
			begin, _ = bare.LiteralPrefix()
		}
		return begin, f.Name == regexp.QuoteMeta(begin)+".*"
	case f.isAll():
		return "", true
	}
	return f.Name, f.PatternType == patternPrefixed
}

// Examples returns a name for each INCLUDE. That of a pattern is its beginning with a suffix.
func (f Filters) Examples(suffix string) (names []string) {
	for _, one := range f.list {
		name, wide := one.prefix()
		if wide || one.PatternType == patternRegex {
			name += suffix
		}
		if one.FilterType == filterInclude {
			names = append(names, name)
		}
	}
	return names
}

func (f Filters) match(name string, of func(Filter) bool) bool {
	included := false
	for _, one := range f.list {
		if !of(one) || !one.matches(name) {
			continue
		}
		if one.FilterType == filterExclude {
			return false
		}
		included = true
	}
	return included
}

func (f Filter) matches(name string) bool {
	switch {
	case f.isAll():
		return true
	case f.PatternType == patternPrefixed:
		return strings.HasPrefix(name, f.Name)
	case f.PatternType == patternRegex:
		return f.expression.MatchString(name)
	default:
		return name == f.Name
	}
}

func checkTopicFilters(text string) error {
	_, err := ParseTopicFilters(text)
	return err
}

func checkGroupFilters(text string) error {
	_, err := ParseGroupFilters(text)
	return err
}
