package outage

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Left is what stays on this cluster when some topics of a link fail back.
type Left struct {
	Stopped []string // former mirror topics of the link's source that do not return
	// Created and Deleted are topics, Granted and Revoked ACLs, and Users those whose credentials have changed, all since the outage began.
	Created, Deleted []string
	Granted, Revoked []string
	Users            []string
	Lost             []string // ACLs that the link has synced, and that the source no longer has
	// Unrecorded says that this cluster has ACLs or users, and that those at the stop are unknown.
	Unrecorded bool
}

// Began returns when a link last had all records of a partition that has stopped since stoppedMs, or stoppedMs if that is unknown. Applications
// can have created topics here from then on. Both times are Unix ms.
func Began(img *meta.Image, link kafka.TopicID, stoppedMs int64) int64 {
	var lastMs int64
	for _, m := range img.Mirrors {
		if m.Link != link || m.LastStop == nil || m.LastStop.AtMs < stoppedMs {
			continue
		}
		for _, rpoMs := range m.LastStop.RPOMs {
			if rpoMs >= 0 {
				lastMs = max(lastMs, m.LastStop.AtMs-rpoMs)
			}
		}
	}
	return min(cmp.Or(lastMs, stoppedMs), stoppedMs)
}

// LeftBehind compares this cluster with the beginning of the outage. there has the ACLs of the source, or is nil if they are unknown.
func LeftBehind(img *meta.Image, link kafka.TopicID, returning map[string]bool, there map[aclplan.ACL]bool) (left Left) {
	o := meta.Outage{SinceMs: math.MaxInt64}
	for _, m := range stored.Mirrors(img, link) {
		switch stop := stored.AtStop(img, m.Rec); {
		case !hasStopped(m):
		case !returning[m.Topic.Name] && !stored.Running(img.FailbackOf(m.Topic.ID)):
			left.Stopped = append(left.Stopped, m.Topic.Name)
		case stop != nil && img.Outages[stop.Outage] != nil:
			o = *img.Outages[stop.Outage]
		default:
			o.SinceMs = min(o.SinceMs, m.Rec.StateMs)
		}
	}
	sinceMs := Began(img, link, o.SinceMs)
	for id, t := range img.Topics {
		switch {
		case img.Links[link] != nil && Orphan(img, img.Links[link], t) != nil:
			left.Stopped = append(left.Stopped, t.Name)
		case RefuseReleased(img, id, kafka.InvalidRequest) != nil && img.Links[link] != nil && settings.Protecting(img.Links[link]): // a repair returns it
		case t.CreatedMs >= sinceMs && img.Mirrors[id] == nil && !kafka.IsInternal(t.Name) && !quarantine.Is(t.Name):
			left.Created = append(left.Created, t.Name)
		}
	}
	for _, h := range img.Histories {
		if h.Stop != nil && h.Stop.Outage == o.Link && img.Topics[h.Topic] == nil && img.Mirrors[img.TopicIDs[h.Name]] == nil {
			left.Deleted = append(left.Deleted, h.Name)
		}
	}
	left.compareAccess(link, accessIn(img, &o), accessOf(img), there)
	return left
}

func (l *Left) compareAccess(link kafka.TopicID, then, now *meta.Access, there map[aclplan.ACL]bool) {
	if then == nil {
		l.Unrecorded = len(now.ACLs)+len(now.Users) > 0
		then = &meta.Access{Users: now.Users} // each ACL may be new
	}
	gone := map[aclplan.ACL]bool{}
	for _, a := range then.ACLs {
		gone[stored.PlanACL(&a)] = true
	}
	for _, own := range now.ACLs {
		a := stored.PlanACL(&own)
		switch {
		case there[a]:
		case own.Link == link && there != nil:
			l.Lost = append(l.Lost, a.String())
		case own.Link.IsZero() && !gone[a]:
			l.Granted = append(l.Granted, a.String())
		}
		delete(gone, a)
	}
	for a := range gone {
		if there == nil || there[a] {
			l.Revoked = append(l.Revoked, a.String())
		}
	}
	l.Users = changedUsers(then, now)
}

func changedUsers(then, now *meta.Access) (list []string) {
	for _, users := range []map[string]string{then.Users, now.Users} {
		for user := range users {
			if then.Users[user] != now.Users[user] {
				list = append(list, user)
			}
		}
	}
	return list
}

// AccessAtStop returns who could use this cluster when the outage of a link began, or nil if that was not recorded.
func AccessAtStop(img *meta.Image, link kafka.TopicID) *meta.Access {
	if o := img.Outages[link]; o != nil {
		return accessIn(img, o)
	}
	return nil
}

// ChangedUsers lists the users that were created or deleted since then, or have another password. A name can be in it twice.
func ChangedUsers(img *meta.Image, link kafka.TopicID) []string {
	if then := AccessAtStop(img, link); then != nil {
		return changedUsers(then, accessOf(img))
	}
	return nil
}

// namedMax is how many things of one kind a warning names. The operator needs all of them to act, so it is high.
const namedMax = 100

// Warnings says what is left behind, and what to do about it.
func (l Left) Warnings() (list []string) {
	say := func(names []string, format string) {
		if len(names) > 0 {
			list = append(list, fmt.Sprintf(format, brief.List(slices.Compact(slices.Sorted(slices.Values(names))), namedMax)))
		}
	}
	if len(l.Stopped) > 0 {
		list = append(list, "The link is split: the topics "+brief.Quoted(l.Stopped)+" still accept writes on this cluster. Fail them back too, "+
			"unless they have moved for good.")
	}
	say(l.Created, "These topics were created on this cluster during the outage, and do not return: %s. Copy them with 'hawser push create'.")
	say(l.Deleted, "These topics were deleted on this cluster during the outage, but stay on the source: %s. Delete them there if they are obsolete.")
	say(l.Granted, "These ACLs were created on this cluster, and do not return: %s. Create them on the source.")
	say(l.Revoked, "These ACLs were deleted on this cluster, but stay on the source: %s. Delete them there.")
	say(l.Lost, "The source no longer has these ACLs: %s. Create those that applications need there. ACL sync removes the others on this cluster.")
	say(l.Users, "These users were created or deleted on this cluster, or have another password: %s. Change them on the source too.")
	if l.Unrecorded {
		list = append(list, "The failover has not recorded the ACLs and users. If you have deleted ACLs or changed users on this cluster since, do the same "+
			"on the source.")
	}
	return list
}
