package explain

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The scenarios of test/sim/life have the other screens. They lack a schema registry, a bootstrap address, and a login without a name.
func TestScreensThatNoScenarioHas(t *testing.T) {
	f := sw.NewFacts()
	f.Observed = sw.Observed{Health: mirror.LinkActive, CheckedMs: 1, Seen: map[string]sw.Seen{"a": {Mirror: board.Mirror{RPO: new(time.Second)}}, "b": {Mirror: board.Mirror{RPO: new(time.Second)}}}}
	f.Registry = sw.Registry{Unfinished: "The registry does not follow the source yet.", Problem: "no answer"}
	f.Results[sw.PlanSchemas] = sw.Result{Problem: mirror.Problem{Code: "TIMEOUT", Text: "the registry does not answer"}}
	f.Assessed = []sw.Assessment{{Topic: "a", Method: pushplan.SameOffsets, Found: pushplan.Found{Assessed: true}, Shown: api.PushOutcome{ErrorCode: 400},
		Obstacle: obstacle.New(obstacle.CannotLock, "Topic 'a' cannot be locked.").With(obstacle.NamePrincipal, obstacle.NoLock)}}
	in := func(state mirror.State) sw.State {
		s := sw.Read(sw.Records{Image: &meta.Image{}, Link: &meta.Link{Name: "prod"}, Settings: sw.Settings{HasAddress: true}}, time.Unix(1000, 0))
		s.Began = func(ms int64) int64 { return ms }
		for _, name := range []string{"a", "b"} {
			s.Topics = append(s.Topics, sw.Topic{Name: name, Side: apps.SideOfTopic(state, ""),
				Mirror: stored.Mirror{Rec: &meta.Mirror{}, Topic: &meta.Topic{Name: name}, State: state}})
		}
		return s
	}
	planned := func(state mirror.State, cmd sw.Command) string {
		p := sw.Decide(in(state), cmd, f)
		for ; p.Action != nil; p = sw.Decide(in(state), cmd, f) {
			f.Results[p.Action.Verb] = sw.Result{}
		}
		return fmt.Sprint(Plan("prod", cmd, p))
	}
	shows := func(screen string, parts ...string) {
		for _, part := range parts {
			if !strings.Contains(screen, part) {
				t.Errorf("%q is not in %s", part, screen)
			}
		}
	}
	shows(fmt.Sprint(Status(sw.Judge(in(mirror.Active), sw.Wait{}, f))), api.NotProtected, "follow the source yet. No answer.", "hawser link task list prod")
	shows(planned(mirror.Active, sw.Command{Failover: &api.FailoverRequest{Mode: api.Emergency, Leave: []string{"b"}}}),
		"with the link's bootstrap address, which then leads to this cluster", "these topics stay read-only: b. Give their clients the addresses of the source.")
	shows(planned(mirror.Stopped, sw.Command{Failback: &api.FailbackRequest{}}), "--principal=User:NAME. To continue without a lock",
		"registry does not answer. To fail back without them, run 'hawser link update prod --config schema.sync.enable=false'.")
}
