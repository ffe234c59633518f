package preview

import (
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// addAgent reports an error if a partition gets more commits than hawser can copy over the distance to the target. It does not refuse the link,
// because an agent can connect only to a link that exists.
func (m Move) addAgent(w moveWords, p *api.MovePlan) {
	var topics []string
	var highest float64
	for _, t := range w.Topics {
		if w.Refused[t.Name] == "" && t.CommitRate > pushplan.CommitsMost(w.RoundTrip) {
			topics = append(topics, t.Name)
			highest = max(highest, t.CommitRate)
		}
	}
	if len(topics) == 0 {
		return
	}
	side, link := w.ifStandby("standby", "target"), w.ifStandby(m.From.Link.Name, m.To.Link.Name)
	p.Overview = append(p.Overview,
		line("Error", "Without an agent, hawser cannot keep up with the transactions, because it is far from the %s (%s). %s Once the link exists, run "+
			"an agent beside the %[1]s, as docs/distance.md describes:", side, readiness.CodeNeedsAgent, readiness.CommitLimit(w.RoundTrip, topics, highest)),
		line("Agent", "%s", readiness.AgentCommand(link)))
}
