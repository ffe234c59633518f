package pushplan

import "time"

// AssumedRate is the speed of a new copy in bytes per second, for the estimate of a plan. It was not measured for the clusters of that plan.
const AssumedRate = 20e6

// NewCopyTime estimates how long it takes to replace topics of this size on a standby. Hawser first mirrors them, and then writes them.
func NewCopyTime(bytes int64) time.Duration {
	return max(time.Duration(2*float64(bytes)/AssumedRate*float64(time.Second)), 10*time.Second)
}
