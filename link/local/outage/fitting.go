package outage

import "encoding/json"

// Fitting returns how many of the first items one metadata transaction can store: one at least, if there are any. Histories and pushes have group
// offsets, so their number does not tell whether etcd accepts them. records returns what is stored for an item.
func Fitting[T any](items []T, most int, records func(T) any) int {
	most = min(most, len(items))
	if most < 2 {
		return most
	}
	size := 0
	for n, item := range items[:most] {
		encoded, _ := json.Marshal(records(item)) //nolint:errchkjson // the transaction reports the same error
		size += len(encoded)
		if size > 2*bytesAtOnce {
			return max(n, 1)
		}
	}
	return most
}
