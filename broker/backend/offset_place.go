package backend

import (
	"fmt"
	"math"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// offsetPlace is a partition where the offset of a group is changed.
type offsetPlace struct {
	old        int64 // the committed offset, or -1
	start, end int64 // of the partition; the end is exclusive
	since      int64 // with api.ToTimestamp: the first offset that is not older, or -1
}

// target returns the new offset, which is always within the partition. If it differs from the request, note explains why.
func (p offsetPlace) target(to string, value int64) (offset int64, note string, err error) {
	switch to {
	case api.ToEarliest:
		return p.start, "", nil
	case api.ToLatest:
		return p.end, "", nil
	case api.ToCurrent:
		if p.old < 0 {
			return p.end, "no offset was committed, so it is the end", nil
		}
		value = p.old
	case api.ToShift:
		if p.old < 0 {
			return 0, "", kafka.Errorf(kafka.InvalidRequest, "The offset cannot be shifted, because none is committed. Set an offset first.")
		}
		value = p.old + min(value, math.MaxInt64-p.old) // an overflow would move the group to the first offset
	case api.ToTimestamp:
		if p.since < 0 {
			return p.end, "no record is that new, so it is the end", nil
		}
		value = p.since
	}
	switch {
	case value < p.start:
		return p.start, fmt.Sprintf("%d is below the first offset", value), nil
	case value > p.end:
		return p.end, fmt.Sprintf("%d is above the end", value), nil
	}
	return value, "", nil
}
