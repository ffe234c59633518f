package writer

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
)

// TimestampQuery returns the first timestamp of the batch at an offset of each partition, in Unix ms. It is 0 if there is no such batch, or no offset
// was given. It does not need the target.
var TimestampQuery = leaders.Query[*Leader, leaders.Parts[kafka.Offset], int64]{Name: "push.timestamps",
	Here: func(_ context.Context, _ *Leader, led []leaders.Led, offsets leaders.Parts[kafka.Offset]) ([]int64, error) {
		return leaders.Each(led, func(part leaders.Led) int64 {
			at, isAsked := offsets[part.ID.Topic][part.ID.Partition]
			l, err := logOf(part.MirrorPartition)
			if !isAsked || err != nil {
				return 0
			}
			header, err := l.HeaderAt(at)
			switch {
			case err != nil || header == nil:
				return 0
			case header.IsLogAppendTime():
				return header.MaxTimestamp()
			}
			return min(header.BaseTimestamp(), header.MaxTimestamp()) // compaction can replace the first one with a time in the future
		}), nil
	}}
