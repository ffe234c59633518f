package local

import (
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// Promotion is one topic that is being promoted, and what was found out about it.
type Promotion struct {
	Mirror stored.Mirror
	Facts  promoteplan.PromoteFacts
	// Inherited has the configs that the topic of a migration has not set on the source, as in promoteplan.Inherited.
	Inherited map[string]string
}

// Obstacles returns what keeps the topic from stopping without loss.
func (p *Promotion) Obstacles() []mirror.Problem { return promoteplan.PromoteObstacles(p.Facts) }

// MirrorsOf returns the topics of promotions.
func MirrorsOf(list []*Promotion) []stored.Mirror {
	mirrors := make([]stored.Mirror, len(list))
	for i, p := range list {
		mirrors[i] = p.Mirror
	}
	return mirrors
}
