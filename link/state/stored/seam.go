package stored

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// If a target has the history of a topic already, its mirror topic begins at a seam: where both Kafkas were last equal. The mirror topic is then
// only a buffer, and no decision may depend on where it begins (rule F31).

// SeamStart returns the offset at which such a mirror topic begins. It is one below the seam, so that the comparison with the target notices a
// source that has lost its last records meanwhile (rule F17). A partition that was added since begins at 0.
func SeamStart(seam *meta.Seam, partition int32) kafka.Offset {
	return max(SeamEnd(seam, partition)-1, 0)
}

// SeamEnd returns where both logs of a partition ended. It is 0 if seam is nil.
func SeamEnd(seam *meta.Seam, partition int32) kafka.Offset {
	if seam == nil || int(partition) >= len(seam.Ends) {
		return 0
	}
	return seam.Ends[partition]
}

// IsSeamStart reports whether the log start of a mirror partition only says where this cluster has begun to copy. The source and the target may
// both have older records. rec can be nil.
func IsSeamStart(rec *meta.Mirror, partition int32, start kafka.Offset) bool {
	if rec == nil || start == 0 {
		return false
	}
	skippedToSeam := rec.Move != nil && start == SeamEnd(rec.Seam, partition) // see RejoinsAtSeam
	return start <= SeamStart(rec.Seam, partition) || skippedToSeam
}

// RejoinsAtSeam reports whether a mirror topic follows a return that has not completed, and begins at its seam. The target has all records up to
// there, so a failover skips those that the mirror topic has not fetched. ret can be nil.
func RejoinsAtSeam(ret *meta.TopicReturn, rec *meta.Mirror) bool {
	return ReturnIn(ret, ReturnRejoining) && rec.Seam != nil && !rec.Seam.Broken && rec.Recopy == nil
}

// StartForGroups returns the offset below which the groups of a mirror partition can have no records left to read. It is the log start, unless
// that is only the seam, and the groups continue on a target.
func StartForGroups(img *meta.Image, id kafka.PartitionID, start kafka.Offset) kafka.Offset {
	if rec := img.Mirrors[id.Topic]; IsSeamStart(rec, id.Partition, start) && TargetName(img.Links[rec.Link]) != "" {
		return 0
	}
	return start
}

// BeginsAtSeam reports whether a mirror topic has left out the older records of its source. rec can be nil.
func BeginsAtSeam(rec *meta.Mirror) bool { return rec != nil && rec.Seam != nil }

// NeedsHistory reports whether a mirror topic that begins at a seam must be mirrored again from its beginning.
func NeedsHistory(rec *meta.Mirror) bool { return rec.Seam != nil && rec.Seam.Broken }

// awaitsSeamPush reports whether a target has yet to get the records after a seam. Compaction must keep their tombstones, because without the
// older records no comparison would find the values that they delete. rec can be nil.
func awaitsSeamPush(img *meta.Image, rec *meta.Mirror) bool {
	return BeginsAtSeam(rec) && TargetName(img.Links[rec.Link]) != "" && !OnTarget(img, rec)
}
