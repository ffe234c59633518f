package back

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/rest/api"
)

func TestAPlanSaysEachObstacleOnce(t *testing.T) {
	p := Plan{Topics: make([]push.Outcome, 1005)}
	for i := range p.Topics {
		p.Topics[i].Topic = fmt.Sprint("t", i)
		refuse(&p.Topics[i], obstacle.New(obstacle.TopicRefused, "Cause %d.", min(i, 1)))
	}
	got := p.OfLink("prod", Command{}, api.FailbackRequest{}).Obstacles
	if len(got) != 2 || len(got[0].Names) != 1 || len(got[1].Names) != 1004 {
		t.Fatalf("got %d obstacles, want one for t0 and one for the others", len(got))
	}
}
