package release

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
)

// describeRelease lists each change of a release. If nothing vouches for its undo, most of them become commands for the operator.
func describeRelease(r undo.Release, address string) cli.Release {
	p := cli.Release{Undo: r.Topic, Vouched: r.Vouched, Users: r.Users, Topics: r.Where(func(t undo.Topic) bool { return !t.Fillers }),
		WithFillers: r.Where(func(t undo.Topic) bool { return t.Fillers }), Contested: r.Where(func(t undo.Topic) bool { return t.Contested })}
	p.Standby = r.Pair != nil
	hasGap := map[string]bool{}
	for _, g := range r.Gaps {
		hasGap[g.Topic] = g.Largest() > 0
	}
	if p.Standby {
		p.Gap = r.Gaps.Largest()
		p.WithoutGap = slices.DeleteFunc(slices.Clone(p.Topics), func(name string) bool { return hasGap[name] })
	}
	p.Incomplete = r.Where(func(t undo.Topic) bool { return t.Incomplete && !t.Fillers })
	if r.AtMs > 0 {
		p.CompleteMs = &r.AtMs
	}
	for _, a := range r.Locks {
		p.Locks = append(p.Locks, a.String())
	}
	add := func(text string, command []string) {
		if r.Vouched {
			p.Changes = append(p.Changes, text)
			return
		}
		p.Commands = append(p.Commands, footprint.Typed(command, address))
	}
	for _, change := range r.ACLs {
		add(describeACL(change))
	}
	for _, entity := range r.Quotas.Entities() {
		for _, key := range slices.Sorted(maps.Keys(r.Quotas[entity])) {
			add(describeQuota(entity, key, r.Quotas[entity][key]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Configs)) {
		for _, key := range slices.Sorted(maps.Keys(r.Configs[name])) { // cleanup.policy comes before retention, which could delete its keys
			add(describeConfig(name, []string{"--entity-type", "topics", "--entity-name", name}, key, r.Configs[name][key]))
		}
	}
	for _, a := range r.Doubted {
		add(describeACL(aclplan.ACLChange{ACL: a, Remove: true}))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Purged)) {
		if r.Empties(name) {
			p.Changes = append(p.Changes, "Empty    the partitions of "+name+" that end with hawser's fillers")
		} else {
			p.MayEndWithFillers = append(p.MayEndWithFillers, name)
		}
	}
	return p
}

func describeACL(change aclplan.ACLChange) (text string, command []string) {
	text = "Grant    "
	if change.Remove {
		text = "Revoke   "
	}
	return text + change.ACL.String(), footprint.ACLCommand(change)
}

func describeQuota(entity aclplan.QuotaEntity, key string, limit float64) (text string, command []string) {
	var flags []string
	for _, part := range [][2]string{{"users", entity.User}, {"clients", entity.ClientID}, {"ips", entity.IP}} {
		if part[1] == "<default>" {
			flags = append(flags, "--entity-type", part[0], "--entity-default")
		} else if part[1] != "" {
			flags = append(flags, "--entity-type", part[0], "--entity-name", part[1])
		}
	}
	var value *string
	if limit != 0 {
		value = new(strconv.FormatFloat(limit, 'f', -1, 64))
	}
	return describeConfig("the quota of "+entity.String(), flags, key, value)
}

// describeConfig takes a nil value for the removal of the config.
func describeConfig(owner string, flags []string, key string, value *string) (text string, command []string) {
	command = footprint.ConfigCommand(flags, key, value)
	if value == nil {
		return fmt.Sprintf("Unset    %s on %s", key, owner), command
	}
	return fmt.Sprintf("Set      %s=%s on %s", key, *value, owner), command
}
