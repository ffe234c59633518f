package fetcher

import "time"

const (
	// frameGrowth limits a frame to this many times bandwidth x round trip. At least 6/7 of the time is then spent receiving.
	frameGrowth = 6
	// frameMost is the maximum frame in bytes. Kafka's brokers do not send more (fetch.max.bytes).
	frameMost = 55 << 20
	// frameLeast is the minimum frame of a loop, even if there is little memory.
	frameLeast = 256 << 10
	// frameTime is how long a response may take to arrive. If the request times out before that, the response is lost, and
	// would be requested again and again.
	frameTime = 5 * time.Second
	// frameFirst is the size of the first request on a new connection, in bytes. The throughput is unknown then, and with
	// packet loss, a normal response can take half a minute. frameStep is the factor by which the next response can be larger.
	frameFirst = 128 << 10
	frameStep  = 4
	// frameShares is how many partitions share a frame on a new connection.
	frameShares = 4
	// frameSample is what each partition gets while backlogs move to lanes, in bytes.
	frameSample = 64 << 10
	// calm is the number of small responses in a row after which a frame shrinks again.
	calm = 20
)

// frame is how many bytes a loop requests at once.
type frame struct {
	size int   // current size in bytes
	held int64 // bytes taken from Pool.spare, for two frames: one is appended while the other one is fetched
	want int   // size for the bandwidth and delay; 0 for the configured size
	slow int   // what the connection transfers in frameTime, if that is less; 0 for no limit
	idle int   // small responses in a row
	ramp int   // limit on a new connection; 0 for none
	// sampling says that the last response has moved partitions to lanes. Only a partition that gets a batch can follow them, so a few must
	// not fill the next response.
	sampling bool
}

// begin is called for a new connection.
func (fr *frame) begin() { fr.ramp = frameFirst }

// ramped returns the new limit after a response of this size. Half of one partition's share is enough to raise it, because a response can have
// only one partition: the others are caught up, or Kafka leaves them out because their first batch is larger than their share.
func ramped(bound, bytes int) int {
	switch {
	case bound == 0 || bytes < bound/frameShares/2:
		return bound
	case bound*frameStep > frameMost:
		return 0
	}
	return bound * frameStep
}

// size sets the frame of the loop: the configured size, or the one for its bandwidth and delay, as far as the pool has memory.
func (l *loop) size(cfg *Config) {
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spare += l.frame.held
	base := min(int64(cfg.ResponseMax), max(cfg.MemoryMax/int64(max(len(p.loops)-p.survey.quietLoops, 1))/2, frameLeast))
	if l.at.quiet > 0 { // together, they get as much as their main loop
		base = min(base, max(base/int64(max(l.sessions.Quiet, 1)), frameLeast))
	}
	grown := max(base, int64(l.frame.want))
	if l.frame.slow > 0 {
		grown = min(grown, int64(l.frame.slow))
	}
	size := max(min(grown, p.spare/2), min(base, frameLeast))
	if l.frame.ramp > 0 {
		size = min(size, int64(l.frame.ramp))
	}
	l.frame.held = 2 * size
	p.spare -= l.frame.held
	l.frame.size = int(size)
}

// note updates the frame after a response that took elapsed. roundTrip is the network delay in it, 0 for unknown. It returns
// the size of the response in bytes.
func (fr *frame) note(answers []Fetched, elapsed, roundTrip time.Duration) (bytes int) {
	for i := range answers {
		bytes += len(answers[i].Batches)
	}
	fr.ramp = ramped(fr.ramp, bytes)
	if receiving := max(elapsed-roundTrip, elapsed/20); bytes >= fr.size/2 {
		fr.slow = 0
		if carried := float64(bytes) / receiving.Seconds() * frameTime.Seconds(); carried < frameMost {
			fr.slow = max(int(carried), frameLeast)
		}
	}
	if bytes < fr.size/4 {
		fr.idle++
		if fr.idle >= calm {
			fr.want = 0
		}
		return bytes
	}
	fr.idle = 0
	if bytes < fr.size/4*3 || roundTrip <= 0 {
		return bytes
	}
	receiving := max(elapsed-roundTrip, elapsed/20)
	perRoundTrip := float64(bytes) / receiving.Seconds() * roundTrip.Seconds()
	fr.want = int(min(perRoundTrip*frameGrowth, frameMost))
	return bytes
}

// lost is called when a response did not arrive in time.
func (fr *frame) lost() {
	fr.slow, fr.want = max(fr.size/4, frameLeast), 0
}

// partitionMax returns how many bytes of the frame one partition can use. A large frame is for partitions that are behind, and
// leaves a quarter to the others. The first frame shows which partitions are behind.
func (fr *frame) partitionMax(cfg *Config, partitions int) int {
	if fr.sampling {
		return min(cfg.PartitionMax, frameSample)
	}
	if fr.ramp > 0 && fr.ramp <= fr.size {
		return min(cfg.PartitionMax, fr.size/min(max(partitions, 1), frameShares))
	}
	if fr.size > cfg.ResponseMax {
		return fr.size / 4 * 3
	}
	return min(cfg.PartitionMax, max(fr.size, frameLeast))
}
