package handler

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka/wire"
)

const (
	// elementsMax limits how many elements (topics, partitions, groups, names and so on) a request can have. 16 MiB have room for
	// millions of short names, and the response needs hundreds of bytes for each. One request could otherwise use all memory.
	elementsMax = 100_000
	// nameBytesMax limits wire.Size.NameBytes. It is enough for elementsMax partitions of topics with the longest valid names.
	nameBytesMax = elementsMax * 256
	// laidOut is the factor between the size of a request without records and the memory for it. Decoded lists of short names need
	// this much or more.
	laidOut = 8
	// laidOutLeast is the smallest size that is counted in this way, in bytes.
	laidOutLeast = 256 << 10
	// configsMax limits the resources in a DescribeConfigs request, because the response has about forty configs for each.
	configsMax = 20_000
	// elementCost and configsCost are the approximate memory for the response to one element, in bytes.
	elementCost = 1 << 10
	configsCost = 16 << 10
	// countedLeast is the smallest request whose elements are counted, in bytes.
	countedLeast = 16 << 10
)

// account checks the bytes of a request before they are decoded. It rejects too many elements, and reserves memory for the decoded request
// and its response from the memory of all requests.
func (c *conn) account(rq kmsg.Request, rest []byte) error {
	if len(rest) < countedLeast {
		return nil
	}
	most, cost := elementsMax, int64(elementCost)
	if rq.Key() == kmsg.DescribeConfigs.Int16() {
		most, cost = configsMax, configsCost
	}
	size, err := wire.Measure(rq, rest, most)
	switch {
	case err != nil:
		return err
	case size.Elements > most:
		return fmt.Errorf("a request of API key %d has more than %d elements. Split it into several requests", rq.Key(), most)
	case size.NameBytes > nameBytesMax:
		return fmt.Errorf("a request of API key %d has too many elements for such long names. Split it into several requests", rq.Key())
	case rq.Key() == kmsg.Produce.Int16():
		return nil
	}
	limit := c.server.Settings.QueuedMaxBytes / 2
	need := min(int64(size.Elements)*cost+laidOut*size.NameBytes, limit) - c.held.bytes
	if len(rest) >= laidOutLeast {
		need = max(need, min(laidOut*int64(len(rest)), limit))
	}
	if need <= 0 {
		return nil
	}
	return c.reserve(int(need))
}
