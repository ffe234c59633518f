package partition

import (
	"github.com/hawserio/hawser/meta"
)

// RaiseEpochs stores and publishes a higher leader epoch, as a move to another broker does. Clients then look for the leader again. It
// returns the open partitions for which this has failed.
func (o *Owner) RaiseEpochs(list []*Partition) (left []*Partition) {
	var raises []*change
	for _, p := range list {
		if p.Err() == nil {
			raises = append(raises, &change{p: p, mutate: func(now meta.Partition) (meta.Partition, error) {
				now.Epoch++
				return now, nil
			}})
		}
	}
	if len(raises) > 0 {
		o.storer.store(raises)
	}
	for _, c := range raises {
		if c.err != nil {
			left = append(left, c.p)
		}
	}
	return left
}
