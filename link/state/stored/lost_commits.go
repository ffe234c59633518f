package stored

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// OwedCommits returns the lost commits of a link whose records only a repair can bring.
func OwedCommits(img *meta.Image, link kafka.TopicID) (list []meta.LostCommit) {
	if o := img.Outages[link]; o != nil {
		for _, c := range o.LostCommits {
			if c.Sink && !c.Repaired {
				list = append(list, c)
			}
		}
	}
	return list
}
