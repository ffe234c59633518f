// Package undo keeps, in a compacted topic of the source, what makes that cluster live again if hawser is lost after a failover (rule F15). The
// standby of a pair has one too, for the day on which hawser and the live Kafka are both lost (rule B6).
// Package fence writes it, and 'hawser link release' applies it without a broker. docs/format/undo.md has the format.
package undo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// The keys of the records begin with these words.
const (
	KeyLink     = "link"
	KeyTopic    = "topic/"
	KeyPatterns = "patterns"
	KeyAccess   = "access/"
	KeyAddress  = "address"
)

// Version is that of the format. Version 1 lacks KeyPatterns, and version 2 lacks Link.Pair. An undo has the lowest one that can hold it.
const Version = 3

// Link is the record about the whole failback.
type Link struct {
	Version int    `json:"version"`
	Name    string `json:"name"`
	// AtMs is the Unix time in ms up to which the source has all records and group offsets; 0 if it has not caught up.
	AtMs  int64    `json:"at_ms,omitempty"`
	Users []string `json:"users,omitempty"` // whose passwords have changed during the outage
	// Pair is set if the cluster is the standby of another Kafka.
	Pair *footprint.UndoPair `json:"pair,omitempty"`
	// LiveAddress has the bootstrap servers of that Kafka, or is empty. It has a record of its own, which older versions vouch for and ignore.
	LiveAddress string `json:"-"`
}

// Topic is what must be undone for one topic.
type Topic = footprint.UndoTopic

// Records returns the records for the fences and locks of a link.
func Records(link Link, content footprint.Undo) map[string]any {
	records := map[string]any{}
	link.Version = 1
	if content.Whole {
		link.Version, records[KeyPatterns] = 2, content.Patterns
	}
	if content.Pair != nil {
		link.Version, link.Name, link.Pair = Version, content.Name, content.Pair
	}
	records[KeyLink] = link
	if link.LiveAddress != "" {
		records[KeyAddress] = link.LiveAddress
	}
	for name, t := range content.Topics {
		records[KeyTopic+name] = t
	}
	return records
}

// Access is one change of an ACL or a quota.
type Access struct {
	ACL    *meta.ACL   `json:"acl,omitempty"`
	Remove bool        `json:"remove,omitempty"`
	Quota  *meta.Quota `json:"quota,omitempty"`
}

// AccessRecords returns the records for the ACLs and quotas of an outage. Their keys keep the order of the changes.
func AccessRecords(acls []aclplan.ACLChange, quotas aclplan.Quotas) map[string]any {
	records := map[string]any{}
	add := func(one Access) { records[fmt.Sprintf("%s%08d", KeyAccess, len(records))] = one }
	for _, entity := range quotas.Entities() {
		add(Access{Quota: &meta.Quota{Entity: meta.QuotaEntity(entity), Values: quotas[entity]}})
	}
	for _, change := range acls {
		add(Access{ACL: stored.MetaACL(change.ACL, kafka.TopicID{}), Remove: change.Remove})
	}
	return records
}

// Undo is the content of one topic.
type Undo struct {
	Link
	Topic  string
	Topics map[string]Topic
	ACLs   []aclplan.ACLChange
	Quotas aclplan.Quotas
	// Owners is nil unless the undo of a pair has some.
	Owners *meta.Owners
	// Vouched says that an administrator of the source has written it. Otherwise, an earlier version or any application may have.
	Vouched bool
	// Voucher is the ACL with which an administrator can vouch for the content. It is nil if that would not help, because the credentials may not
	// list ACLs, or a record is not one of hawser's.
	Voucher *aclplan.ACL
	// MissesSwitch says that only an ACL shows that the Kafka has become live. Pair is corrected, but the records are those of a standby.
	MissesSwitch bool
	// Locks has the ACLs that a release deletes. Doubted has those that it leaves, although they exist and the undo names them.
	Locks, Doubted []aclplan.ACL
	patterns       []meta.ACL
	// unlisted is why the locks that it names cannot be seen.
	unlisted error
	// opened has the topics without a lock. An application can have written what looks like a filler.
	opened map[string]bool
}

const markerSuffix = ".released"

// Marker returns the name of the empty topic that makes hawser look for the Mark. Asking for it costs less than listing the ACLs.
func Marker(topic string) string { return topic + markerSuffix }

// Is reports whether a topic has the name of an undo. One with another dot could have the name of a statement, which its release would delete.
func Is(topic string) bool {
	id, is := strings.CutPrefix(topic, topicplan.UndoPrefix)
	return is && !strings.Contains(id, ".")
}

// Read reads an undo. It has no Topics if it is missing, or if nothing is left to undo.
func Read(ctx context.Context, target source.Target, topic string) (Undo, error) {
	u := Undo{Topic: topic, Topics: map[string]Topic{}, Quotas: aclplan.Quotas{}}
	j := &Journal{Topic: topic}
	if exists, err := j.load(ctx, target); !exists {
		return u, err
	}
	authority, err := ReadAuthority(ctx, target)
	u.Vouched = authority.vouches(topic, j.values)
	if authority.Refusal == nil {
		u.Voucher = &voucher(topic, j.values)[0]
	}
	for _, key := range slices.Sorted(maps.Keys(j.values)) {
		if u.add(key, j.values[key]) != nil { // one foreign record must not prevent the release
			u.Vouched, u.Voucher = false, nil
		}
	}
	if u.Vouched && u.Version > Version {
		return u, fmt.Errorf("a newer version of hawser has written topic '%s'. Use that version", topic)
	}
	u.sortLocks(authority)
	u.heedSwitch(authority)
	return u, err
}

func (u *Undo) add(key string, value []byte) (err error) {
	switch name, isTopic := strings.CutPrefix(key, KeyTopic); {
	case key == KeyLink:
		err = json.Unmarshal(value, &u.Link)
	case key == KeyAddress:
		err = json.Unmarshal(value, &u.LiveAddress)
	case key == KeyPatterns:
		err = json.Unmarshal(value, &u.patterns)
	case isTopic:
		var t Topic
		err = json.Unmarshal(value, &t)
		if slices.ContainsFunc(t.ACLs, func(a meta.ACL) bool { return a.ResourceType != "TOPIC" || a.Resource != name }) {
			return errors.New("its lock has an ACL of another resource")
		}
		if err = cmp.Or(err, kafka.CheckTopicName(name)); err == nil {
			u.Topics[name] = t
		}
	case strings.HasPrefix(key, KeyOwners):
		err = u.addOwner(value)
	case strings.HasPrefix(key, KeyAccess):
		var a Access
		err = json.Unmarshal(value, &a)
		if a.ACL != nil {
			u.ACLs = append(u.ACLs, aclplan.ACLChange{ACL: stored.PlanACL(a.ACL), Remove: a.Remove})
		}
		if a.Quota != nil {
			u.Quotas[aclplan.QuotaEntity(a.Quota.Entity)] = a.Quota.Values
		}
	}
	return err
}

// sortLocks sets Locks and Doubted. Consumers stay locked out of fillers.
func (u *Undo) sortLocks(authority Authority) {
	granted := map[aclplan.ACL]bool{}
	for _, change := range u.ACLs {
		granted[change.ACL] = !change.Remove
	}
	names := u.Where(func(t Topic) bool { return !t.Fillers })
	claimed := map[string][]aclplan.ACL{}
	for _, name := range names {
		claimed[name] = slices.DeleteFunc(stored.PlanACLs(u.Topics[name].ACLs), func(a aclplan.ACL) bool { return granted[a] })
	}
	exists := aclplan.ACLSet(authority.ACLs, true)
	shaped := aclplan.ShapedLikeLocks(authority.ACLs, u.Topic, claimed)
	u.opened = map[string]bool{}
	patterns := slices.DeleteFunc(stored.PlanACLs(u.patterns), func(a aclplan.ACL) bool { return granted[a] })
	index := aclplan.IndexACLs(patterns)
	all := patterns
	for _, name := range names {
		lock := slices.Concat(claimed[name], index.Of(name))
		u.opened[name] = !authority.Open && !slices.ContainsFunc(lock, func(a aclplan.ACL) bool { return exists[a] })
		all = append(all, claimed[name]...)
	}
	for _, a := range all {
		if u.Vouched || shaped[a] {
			u.Locks = append(u.Locks, a)
		} else if exists[a] {
			u.Doubted = append(u.Doubted, a)
		}
	}
	if len(all) > 0 && !authority.Open {
		u.unlisted = authority.Refusal
	}
}

// Credible reports whether more than the topic itself says that a failback has changed the source.
func (u Undo) Credible() bool { return u.Vouched || len(u.Locks) > 0 }

// Where returns the sorted names of the topics that pass a test.
func (u Undo) Where(test func(Topic) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(u.Topics)), func(name string) bool { return !test(u.Topics[name]) })
}
