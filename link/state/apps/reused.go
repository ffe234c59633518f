package apps

import (
	"fmt"

	"github.com/hawserio/hawser/kafka"
)

// Reused is a range of offsets that the source has used beyond the gap of a failover. This cluster gives them to other records, which a reader
// skips if it brings its position from the source.
type Reused struct {
	Topic     string
	Partition int32
	From, To  kafka.Offset // To is exclusive
}

func (r Reused) String() string {
	return fmt.Sprintf("%d to %d of %s-%d", r.From, r.To-1, r.Topic, r.Partition)
}
