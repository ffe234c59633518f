package push

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// After a long outage, the copy on a standby can be unfit to go on. A table keeps the keys whose tombstones have expired meanwhile, and a busy topic
// would need a marker for each expired offset. No application uses a standby, so hawser replaces such a copy by itself. Package overlap does that,
// once hawser has the whole topic, and has saved the records that only the standby has (rule B4).

// renewCopies stores those decisions. After an error, the next step tries again.
func (r *Runner) renewCopies(ctx context.Context) {
	img, lacking := r.broker.Metadata.Image(), r.link.LackingOnStandby()
	for _, rec := range stored.PushesOver(img, r.id) {
		if img.Topics[rec.Topic] == nil || !stored.MayRenewCopy(img, rec) {
			continue
		}
		j := r.jobOf(img, rec)
		why, common := j.whyRenew()
		if why == "" && r.hasLostHistory(ctx, img, j, lacking) {
			why = stored.LacksHistory
		}
		if why == "" {
			continue
		}
		err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			if now := img.Pushes[j.ID()]; now != nil && now.Run == j.Run {
				return stored.RenewCopy(img, now, why, common, r.broker.Now().UnixMilli()), nil
			}
			return nil, nil
		})
		if err == nil {
			r.broker.Logger.Warn("the standby gets a new copy of a topic", "link", r.name, "topic", j.Target.Name, "why", why)
		}
	}
}

// whyRenew returns "" if a copy can go on. It also returns the offsets up to which the standby has only records of the live Kafka.
func (j *job) whyRenew() (why string, common []kafka.Offset) {
	for p := range j.topic.Partitions {
		part := j.live.parts[p]
		switch {
		case part.Inspection.DeletedKeys != "" && !part.Inspection.Due:
			why = stored.KeepsDeletedKeys
		case part.Outrun:
			why = stored.LacksExpired
		}
		common = append(common, max(part.Compared.Target, stored.PartOf(j.Push, p).Target))
	}
	return why, common
}
