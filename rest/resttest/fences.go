package resttest

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// Fence implements rest.Fences. A fence is in effect at once, and locks out User:app.
func (ls *Links) Fence(_ context.Context, name string, cmd fence.Command) (list []fence.Info, _ error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, err := ls.find(name); err != nil {
		return nil, err
	}
	for _, m := range ls.mirrors {
		if m.Link == name && m.Status == "STOPPED" && (len(cmd.Topics) == 0 || slices.Contains(cmd.Topics, m.Topic)) {
			list = append(list, fence.Info{Topic: m.Topic, SourceTopic: m.SourceTopic, State: aclplan.Fenced,
				ACLs: []aclplan.ACL{{Principal: "User:app", Permission: "DENY"}}})
		}
	}
	switch {
	case len(list) == 0:
		return nil, &link.Error{Kind: link.BadRequest, Text: "Cluster link '" + name + "' has no topic that was failed over or promoted."}
	case cmd.ValidateOnly:
	case cmd.Lift:
		ls.fences = nil
	default:
		ls.fences = list
	}
	return list, nil
}

// Fences implements rest.Fences.
func (ls *Links) Fences(name string) ([]fence.Info, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	_, err := ls.find(name)
	return ls.fences, err
}

// Footprint implements rest.Fences.
func (ls *Links) Footprint(name string) (items []api.FootprintItem, _ error) {
	fences, err := ls.Fences(name)
	for _, f := range fences {
		items = append(items, api.FootprintItem{Type: "FENCE", SourceTopicName: f.SourceTopic, Description: f.ACLs[0].String(),
			Reason: "producers belong on this cluster", Until: "a failback ends", Command: "kafka-acls.sh --remove"})
	}
	return items, err
}

// TryFailback implements rest.Links.
func (ls *Links) TryFailback(_ context.Context, name string, cmd push.TrialCommand) (push.TrialOutcome, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	_, err := ls.find(name)
	out := push.TrialOutcome{Changes: []string{"Create a scratch topic."}}
	if !cmd.ValidateOnly {
		out.Result = &api.FailbackTrial{AtMs: ls.nowMs, Principal: cmd.Principal, Method: string(pushplan.SameOffsets), Problems: []string{"There is no lock."}}
	}
	return out, err
}
