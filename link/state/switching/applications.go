package switching

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/apps"
)

// planApplications names the applications that follow a failback, and those that must restart.
func (f *failback) planApplications() {
	if f.needs(Action{Verb: AskApplications}) {
		return
	}
	r := apps.PlanReturn(f.Running)
	switch {
	case !f.Settings.MovesClients:
		f.Lines.add(Note{Kind: RestartsAllOnSource, Names: slices.Concat(r.Groups, r.Producers)})
		return
	case f.Warnings.has(ClientsStay):
	case f.Settings.PinsClients:
		f.Warnings.say(ClientsPinned)
	default:
		f.Lines.add(Note{Kind: SendsClientsBack, N: int64(r.Following)})
	}
	f.Lines.about(RestartsDirect, slices.Concat(r.Groups, r.Producers))
	f.Lines.about(RestartsTransactional, r.Transactional)
	f.Lines.about(RestartsOutdated, r.Outdated)
	f.Warnings.about(PositionsChange, f.options.Translate)
	if f.Running.Incomplete {
		f.Warnings.say(ApplicationsUnknown)
	}
}

// planArrivals says what an emergency failover means for running applications.
func (d *deciding) planArrivals() {
	switch {
	case !d.Settings.HasAddress:
		d.Lines.add(Note{Kind: RestartsAll, Names: d.LastGroups})
	case d.Settings.PinsClients:
		d.Warnings.say(ClientsPinned)
	case d.sourceAnswers() && !d.failed(Probe):
		d.Lines.add(Note{Kind: Restarts, Names: d.LastGroups, Yes: true})
	default:
		d.Lines.say(SendsClients)
	}
	down := d.Now.Sub(d.LastContact)
	if d.LastContact.IsZero() { // this broker has started during the outage
		down = *cmp.Or(d.rpo(d.Topics), new(time.Hour))
	}
	d.Warnings.about(StreamsLoseState, apps.StreamsAtRisk(down, d.LastGroups, names(d.Topics, every)))
	d.planOutside()
}

// planOutside names the programs whose state does not go back with the topics. A gap protects only offsets.
func (d *deciding) planOutside() {
	offsets := names(d.Topics, func(t Topic) bool {
		return t.mirrors() && apps.MayHaveConnectors(t.Name, t.Topic.Configs["cleanup.policy"])
	})
	if len(offsets) > 0 && d.needs(Action{Verb: AskConnectors, Topics: offsets}) {
		return
	}
	var programs []string
	for _, name := range d.Connectors {
		programs = append(programs, "connector "+name)
	}
	d.Warnings.about(PositionsOutside, append(programs, apps.ChangelogOwners(d.LastGroups, names(d.Topics, Topic.mirrors))...))
}
