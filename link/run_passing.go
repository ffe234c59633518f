package link

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// Topics come and go all day. The status and the check give a link the seconds that it needs to follow.

// goneFor is how long a protecting link may take to set a deleted topic aside.
const goneFor = 30 * time.Second

// highestRPO returns that of a topic's partitions, or nil if it is unknown. A new topic cannot lack records from before it appeared.
func highestRPO(info MirrorInfo, rec *meta.Mirror, now time.Time) *time.Duration {
	most := new(time.Duration)
	for _, lag := range info.Lags {
		switch {
		case lag.RPO != nil:
			*most = max(*most, *lag.RPO)
		case rec == nil || rec.AppearedMs == 0 || now.Sub(time.UnixMilli(rec.AppearedMs)) > goneFor:
			return nil
		default:
			*most = max(*most, now.Sub(time.UnixMilli(rec.AppearedMs)))
		}
	}
	return most
}

// isLeaving reports whether the error of a topic only says that the source has just deleted it, so that the link is about to set it aside.
func isLeaving(link *meta.Link, info MirrorInfo, rpo *time.Duration) bool {
	deleted := []mirror.Reason{mirror.UnknownTopicOrPartition, mirror.SourceTopicMayBeDeleted, mirror.SourceTopicIDChanged}
	return link != nil && link.SetsAside && rpo != nil && *rpo < goneFor && slices.Contains(deleted, mirror.Reason(info.Err)) && settings.Protecting(link)
}
