package readiness

import (
	"context"
	"slices"
)

// readSizes returns how many bytes one copy of each topic has on the source. Kafka tells only what its brokers have on their disks, but a mirror
// topic also gets the records in tiered storage. So for a tiered topic, the offsets that its mirror lacks count with the size of those that it has.
func readSizes(ctx context.Context, src Source, mirrors map[string]Mirror) (map[string]int64, error) {
	sizes, err := src.TopicBytes(ctx)
	if err != nil {
		return nil, err
	}
	var larger []string
	for name, m := range mirrors {
		if m.Lacks > 0 && m.bytesWhenCaughtUp() > sizes[name] {
			larger = append(larger, name)
		}
	}
	if len(larger) == 0 {
		return sizes, nil
	}
	slices.Sort(larger)
	found, err := src.Describe(ctx, larger)
	for _, name := range larger {
		if found[name].Configs["remote.storage.enable"] == "true" {
			sizes[name] = mirrors[name].bytesWhenCaughtUp()
		}
	}
	return sizes, err
}

// bytesWhenCaughtUp is an estimate. It is 0 while the mirror topic is empty.
func (m Mirror) bytesWhenCaughtUp() int64 {
	const most = 1 << 60 // the lag comes from outside
	return m.Bytes + int64(min(float64(m.Bytes)/float64(max(m.Offsets, 1))*float64(m.Lacks), most))
}
