package manifest

import (
	"fmt"
	"slices"
	"strings"
)

// check returns the errors that can be found without a cluster.
func (m Manifest) check() error {
	var faults Faults
	topics := map[string]string{}
	unique := func(set map[string]string, kind, name string) {
		if other := set[name]; other != "" && name != "" {
			faults.add("%q is listed under %s and under %s. List it once", name, other, kind)
		}
		set[name] = kind
	}
	for i, t := range m.Topics {
		if t.Name == "" {
			faults.add("topic %d has no name. Add name", i+1)
		}
		if t.Partitions < 0 || t.ReplicationFactor < 0 {
			faults.add("topic %q: partitions and replication_factor are at least 1. Remove them to use the broker's defaults", t.Name)
		}
		unique(topics, "topics", t.Name)
	}
	links := map[string]string{}
	for i, l := range m.Links {
		if l.Name == "" {
			faults.add("link %d has no name. Add name", i+1)
		}
		oneOf(&faults, fmt.Sprintf("link %q", l.Name), "live", l.Live, Sides()...)
		faults.err(l.checkMark())
		faults.err(l.CheckPurpose())
		unique(links, "links", l.Name)
	}
	for i, mirror := range m.Mirrors {
		if mirror.Topic == "" {
			faults.add("mirror topic %d has no name. Add topic", i+1)
			continue
		}
		faults = append(faults, mirror.check()...)
		unique(topics, "mirrors", mirror.Topic)
	}
	for i, a := range m.ACLs {
		a.check(i+1, &faults)
	}
	quotas := map[string]string{}
	for i, q := range m.Quotas {
		q.check(i+1, &faults)
		unique(quotas, "quotas", q.name())
	}
	return faults.orNil()
}

func oneOf[T ~string](faults *Faults, of, field string, value T, allowed ...T) {
	if value != "" && !slices.Contains(allowed, value) {
		words := make([]string, len(allowed))
		for i, word := range allowed {
			words[i] = string(word)
		}
		faults.add("%s: %s is %q. Use %s", of, field, value, strings.Join(words, ", "))
	}
}

// Check returns the errors of a mirror topic that can be found without a cluster.
func (m Mirror) Check() error { return m.check().orNil() }

func (m Mirror) check() Faults {
	var faults Faults
	of := fmt.Sprintf("mirror topic %q", m.Topic)
	if m.Link == "" {
		faults.add("%s has no link. Add link, the name of its cluster link", of)
	}
	oneOf(&faults, of, "status", m.Status, Active, Paused, Stopped)
	oneOf(&faults, of, "stop_with", m.StopWith, Promote, Failover, Reverse)
	oneOf(&faults, of, "start_with", m.StartWith, Create, Restore, Follow, Failback)
	if (m.TranslateOffsets || m.NoLock) && m.StartWith != Failback {
		faults.add("%s: translate_offsets and no_lock are options of a failback. Remove them, or set start_with to failback", of)
	}
	return faults
}

func (a ACL) check(number int, faults *Faults) {
	of := fmt.Sprintf("ACL %d", number)
	if a.Principal == "" {
		faults.add("%s has no principal. Add one, such as User:alice", of)
	} else if !strings.Contains(a.Principal, ":") {
		faults.add("%s: the principal %q has no type. Add one, such as User:alice", of, a.Principal)
	}
	if a.ResourceType == "" {
		faults.add("%s has no resource_type. Use TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN or USER", of)
	} else if a.resource() == "" {
		faults.add("%s has no resource_name. Add one, or * for all", of)
	}
	if len(a.Operations) == 0 {
		faults.add("%s has no operations. Add a list, such as [READ, DESCRIBE]", of)
	}
}

func (q Quota) check(number int, faults *Faults) {
	if q.name() == "" {
		faults.add("quota %d has no user, client_id or ip. Add one of them. Use <default> for all that have no quota of their own", number)
	}
	if len(q.Limits) == 0 {
		faults.add("quota %d has no limits. Add limits, such as {producer_byte_rate: 1048576}", number)
	}
}
