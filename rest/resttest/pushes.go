package resttest

import (
	"context"
	"maps"
	"regexp"
	"slices"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// Push implements rest.Pushes. A failback completes at once.
func (ls *Links) Push(_ context.Context, name string, cmd push.Command) (list []push.Outcome, _ error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, err := ls.find(name); err != nil {
		return nil, err
	}
	for _, topic := range cmd.Topics {
		out := push.Outcome{Topic: topic, Method: pushplan.SameOffsets, Changes: []string{"Append the records."}}
		if cmd.Method != "" {
			out.Method = cmd.Method
		}
		switch m := ls.mirrors[topic]; {
		case cmd.Verb != push.Failback:
			out = push.Outcome{Topic: topic, Code: 404, Text: "Topic '" + topic + "' has no push over cluster link '" + name + "'."}
		case m == nil || m.Link != name || m.Status != "STOPPED":
			out = push.Outcome{Topic: topic, Code: 400, Text: "Topic '" + topic + "' is not STOPPED, so it cannot fail back."}
		case !cmd.ValidateOnly:
			m.Status = "ACTIVE"
			ls.pushes = append(ls.pushes, push.Info{Link: name, Topic: topic, TargetTopic: m.SourceTopic, Failback: true, Stage: pushplan.Complete,
				Method: out.Method, Finish: true, Partitions: []push.PartInfo{{}}})
		}
		list = append(list, out)
	}
	return list, nil
}

// Pushable implements rest.Pushes.
func (ls *Links) Pushable(name string, cmd push.Command) ([]string, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, err := ls.find(name); err != nil {
		return nil, err
	}
	whole, err := regexp.Compile(`\A(?:` + cmd.Pattern + `)\z`)
	if err != nil {
		return nil, &link.Error{Kind: link.BadRequest, Text: "The pattern is not a valid regular expression."}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(ls.mirrors)), func(topic string) bool {
		return ls.mirrors[topic].Link != name || ls.mirrors[topic].Status != "STOPPED" || !whole.MatchString(topic)
	}), nil
}

// Pushes implements rest.Pushes.
func (ls *Links) Pushes(name string) ([]push.Info, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, err := ls.find(name); err != nil && name != "" {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(ls.pushes), func(p push.Info) bool { return name != "" && p.Link != name }), nil
}
