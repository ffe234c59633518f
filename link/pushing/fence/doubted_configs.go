package fence

import (
	"github.com/hawserio/hawser/link/state/footprint"
)

// DoubtsConfigs reports whether a temporary config of a topic has got no answer, and may still appear.
func (k *Keeper) DoubtsConfigs(topic string) (is bool) {
	k.doubt(func(d *footprint.Doubts) { is = d.HasConfigs(topic) })
	return is
}
