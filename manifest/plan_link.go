package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
)

// filters are the configs that a cluster removes when their feature is disabled.
var filters = map[string]string{
	"acl.filters": "acl.sync.enable", "auto.create.mirror.topics.filters": "auto.create.mirror.topics.enable",
	"consumer.offset.group.filters": "consumer.offset.sync.enable",
}

// PlanLink plans the steps for a link. have is nil if the cluster does not have the link. If the error is Held, the steps are still valid.
func PlanLink(want Link, have *LinkState) ([]Step, error) {
	for name := range want.Configs {
		if OwnConfig(name) {
			return nil, refuse("link %q has the config %s, which follows its field live. Remove the config", want.Name, name)
		}
	}
	if err := cmp.Or(want.checkMark(), want.CheckPurpose(), checkSide(want, have)); err != nil {
		return nil, err
	}
	want.Configs = want.AllConfigs()
	steps, err := planLinkConfigs(want, have)
	if err != nil {
		return nil, err
	}
	moves, err := planLive(want, have)
	switch {
	case err != nil && have == nil:
		return nil, err
	case err != nil:
		return steps, Held{err}
	}
	for i := range moves {
		moves[i].AfterConfigs = len(steps) > 0
		moves[i].OfPair = have != nil && have.IsPair()
	}
	return append(steps, moves...), nil
}

func planLinkConfigs(want Link, have *LinkState) ([]Step, error) {
	if have == nil {
		changes := changesOf(want.Configs, nil)
		for i := range changes {
			changes[i].Secret = want.hides(changes[i].Name)
		}
		if want.ClusterID != "" {
			changes = append([]Change{{Name: "cluster_id", To: want.ClusterID}}, changes...)
		}
		return []Step{{Action: CreateIt, Kind: KindLink, Name: want.Name, Link: want, Changes: changes}}, nil
	}
	if want.ClusterID != "" && have.ClusterID != "" && want.ClusterID != have.ClusterID {
		return nil, refuse("link %q leads to the cluster %s, not to %s. Correct cluster_id, or delete the link and create it again",
			want.Name, have.ClusterID, want.ClusterID)
	}
	var fixed []string
	var now, later []Change
	changes := changesOf(want.Configs, have.Configs)
	cleared := clearedBy(changes)
	for _, change := range changes {
		if have.Configs[change.Name].Fixed {
			fixed = append(fixed, fmt.Sprintf("%s is %q, not %q", change.Name, change.From, change.To))
			continue
		}
		change.Secret = change.Secret || want.hides(change.Name)
		if !cleared[change.Name] {
			now = append(now, change)
		}
	}
	for _, name := range sorted(cleared) {
		if want.Configs[name] != "" {
			later = append(later, Change{Name: name, From: have.Configs[name].Value, To: want.Configs[name], Secret: want.hides(name)})
		}
	}
	if len(fixed) > 0 {
		return nil, refuse("link %q cannot be changed in this way: %s. Correct the manifest, or delete the link and create it again",
			want.Name, strings.Join(fixed, "; "))
	}
	var steps []Step
	for _, changes := range [][]Change{now, later} {
		if len(changes) > 0 {
			steps = append(steps, Step{Action: ChangeIt, Kind: KindLink, Name: want.Name, Link: want, Changes: changes})
		}
	}
	return steps, nil
}

// clearedBy returns the filters that a cluster removes when it makes the changes.
func clearedBy(changes []Change) map[string]bool {
	cleared := map[string]bool{}
	for name, feature := range filters {
		if slices.ContainsFunc(changes, func(c Change) bool { return c.Name == feature && !isTrue(c.To) }) {
			cleared[name] = true
		}
	}
	return cleared
}

func (l Link) hides(name string) bool { return l.hidden[name] || isSecret(name, l.Configs[name]) }

// CheckLinkDeletion refuses to delete a standby or a move with mirror topics. They would accept writes while their source does too.
func CheckLinkDeletion(name string, have LinkState) error {
	if have.Status == nil || have.IsPair() || !have.Status.Protects || have.Status.TopicsOnSource == 0 {
		return CheckMoveEnds(name, have.Status)
	}
	return refuse("link %q protects its source, so it is not deleted: both clusters would accept writes. Keep it, or first run 'hawser link "+
		"failover %[2]s' or 'hawser link delete %[2]s'", name, shellword.Quote(name))
}

// PlanLinkDeletion plans how a link is deleted without losing a mirror topic: each one that is not stopped fails over first, and
// stays as a regular topic.
func PlanLinkDeletion(name string, mirrors map[string]MirrorState) []Step {
	var steps []Step
	for _, topic := range sorted(mirrors) {
		if m := mirrors[topic]; m.Link == name && m.Status != "STOPPED" {
			steps = append(steps, Step{Action: FailoverIt, Kind: KindMirror, Name: topic, Mirror: Mirror{Topic: topic, Link: name}})
		}
	}
	return append(steps, Step{Action: DeleteIt, Kind: KindLink, Name: name})
}
