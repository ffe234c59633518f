package stored

import (
	"bytes"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// PushesOver lists the pushes of a link in a fixed order.
func PushesOver(img *meta.Image, link kafka.TopicID) []*meta.Push {
	return pushesWhere(img, func(rec *meta.Push) bool { return rec.Link == link })
}

// PushesIn is PushesOver for one stage.
func PushesIn(img *meta.Image, link kafka.TopicID, stage pushplan.Stage) []*meta.Push {
	return pushesWhere(img, func(rec *meta.Push) bool { return rec.Link == link && StageOf(rec) == stage })
}

func pushesWhere(img *meta.Image, is func(*meta.Push) bool) (list []*meta.Push) {
	for _, rec := range img.Pushes {
		if is(rec) {
			list = append(list, rec)
		}
	}
	slices.SortFunc(list, func(a, b *meta.Push) int { return bytes.Compare(a.Topic[:], b.Topic[:]) })
	return list
}

// MethodOf returns the method of a push.
func MethodOf(rec *meta.Push) pushplan.Method { return pushplan.Method(rec.Method) }

// PlanACLs converts the ACLs of a lock or fence.
func PlanACLs(acls []meta.ACL) (list []aclplan.ACL) {
	for _, a := range acls {
		list = append(list, PlanACL(&a))
	}
	return list
}

// PartOf returns a partition of a push. One that was added since begins at 0.
func PartOf(rec *meta.Push, partition int32) pushplan.PushPart {
	if int(partition) < len(rec.Parts) {
		return pushplan.PushPart(rec.Parts[partition])
	}
	return pushplan.PushPart{Tail: kafka.NoOffset}
}

// FillStep returns how far the fillers of a push are, or "" if it has none.
func FillStep(rec *meta.Push) pushplan.FillStep {
	if fill := rec.Merged().Fill; fill != nil {
		return pushplan.FillStep(fill.Step)
	}
	return ""
}

// FillPart returns the fillers of a partition.
func FillPart(rec *meta.Push, partition int32) pushplan.FillPart {
	if fill := rec.Merged().Fill; fill != nil && int(partition) < len(fill.Parts) {
		return pushplan.FillPart(fill.Parts[partition])
	}
	return pushplan.FillPart{}
}

// Decided reports whether a failback has decided about the unmirrored records of its topic.
func Decided(rec *meta.Push) bool {
	return Running(rec) || StageOf(rec) == pushplan.Complete || rec.Target.Deleted
}

// DropsTransactions reports whether a failback removes committed transactions from the source, or overwrites the state that they wrote.
func DropsTransactions(rec *meta.Push) bool {
	m := rec.Merged()
	return len(m.Producers) > 0 && (MethodOf(rec) == pushplan.Recreate || m.Contested && m.OwnOffsets)
}

// MetaACLs is the inverse of PlanACLs.
func MetaACLs(acls []aclplan.ACL) (list []meta.ACL) {
	for _, a := range acls {
		list = append(list, *MetaACL(a, kafka.TopicID{}))
	}
	return list
}
