package replay

import (
	"context"
	"fmt"
	"strconv"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// A dry run sends no record, so it applies the live topic's limits itself.

// readLimits gives each debt the configs that its live topic has now. Those of its mirror topic can be some seconds old.
func (r *repairRun) readLimits(ctx context.Context, debts []*debt) error {
	var names []string
	for _, d := range debts {
		if !r.ValidateOnly || d.Err != nil || len(d.parts) == 0 {
			continue
		}
		if d.OnSource {
			names = append(names, d.mirror.SourceTopic)
		} else if d.moved == nil {
			d.limits = d.topic.Configs
		}
	}
	if len(names) == 0 {
		return nil
	}
	target, err := r.admin()
	if err != nil {
		return err
	}
	found, err := target.Describe(ctx, distinct(names))
	if err != nil {
		return fmt.Errorf("read the configs of the source: %w", err)
	}
	for _, d := range debts {
		if d.OnSource && d.Err == nil && len(d.parts) > 0 {
			d.limits = found[d.mirror.SourceTopic].Configs
		}
		if d.limits[configplan.TimestampType] == logAppendTime && !d.admitsOld {
			d.warn("The topic has %s=%s, so the records get the time of the repair.", configplan.TimestampType, logAppendTime)
		}
	}
	return nil
}

// tryWrite returns the error with which the live topic would refuse one of the records.
func (p *pieceRun) tryWrite(records []batch.Record) error {
	limits := p.debt.limits
	if limits == nil {
		return nil
	}
	ageMax, err := strconv.ParseInt(pushplan.AgeLimit(limits), 10, 64)
	limitsAge := err == nil && !p.debt.admitsOld && limits[configplan.TimestampType] != logAppendTime
	for _, r := range records {
		switch {
		case limitsAge && r.Timestamp >= 0 && p.Broker.Now().UnixMilli()-r.Timestamp > ageMax:
			return kafka.Errorf(kafka.InvalidTimestamp, "the record at offset %d is older than the topic allows", r.Offset)
		case r.Key == nil && configplan.Compacts(limits["cleanup.policy"]):
			return fmt.Errorf("the record at offset %d has no key, and the topic is compacted now. Set cleanup.policy=delete until it is repaired", r.Offset)
		case sizeOf(r)+batch.HeaderSize > configplan.BatchMax(limits):
			b, err := build(batch.Spec{Codec: p.codec}, []batch.Record{r})
			if err == nil && len(b) > configplan.BatchMax(limits) {
				return fmt.Errorf("the record at offset %d needs %d bytes. Raise max.message.bytes of the topic until it is repaired", r.Offset, len(b))
			}
		}
	}
	return nil
}

const logAppendTime = "LogAppendTime"
