// Package purpose has the table of what a link is for. Its row chooses the defaults of a new link, and the headline, findings, alerts and next
// commands of its status. It has no clock and no I/O.
//
// Two invariants hold. Nothing that mirrors, syncs or protects reads a purpose: the defaults are stored as configs when the link is created, so a
// later change of the purpose changes only how the link is judged, which configs a promoted topic inherits, and whether its source is fenced. The
// exception is a link with a target, whose purpose cannot change (stored.IsPair). And no status advises a command that works against its purpose.
//
//	row := purpose.Of(link.Configs[config.LinkPurpose], protecting)
//	if row.Advises(obstacle.FailBack) { … }
package purpose

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/rest/api"
)

// Row is what a purpose means. The zero value judges as a standby does, and has no steps.
type Row struct {
	// Name is empty for a link that has no purpose. Explicit says that its config has the name.
	Name     string
	Explicit bool
	// Headline replaces the states of a standby while no switch runs. It is empty for a standby.
	Headline string
	// ReadyFor ends the sentence "The link is ready for".
	ReadyFor string
	// Moves says that topics leave the source for good, so that the status needs their readers and writers there.
	Moves bool
	// NoWayBack says that nobody plans a failback, or is paged because the link is no standby.
	NoWayBack bool
	// TakesOver says that applications will leave the source. So a new link takes over its broker configs, and a topic that opens fences it.
	TakesOver bool
	Steps     []api.PurposeStep

	defaults func(given map[string]string, can config.Protectable) map[string]string
	// finds selects the findings of the check, and blames those that are errors of the status. nil selects all.
	finds, blames func(Finding) bool
	never         []obstacle.Remedy
}

// The steps of the purposes.
const (
	StepProtect  = "PROTECT"
	StepStandBy  = "STAND_BY"
	StepFailOver = "FAIL_OVER"
	StepRepair   = "REPAIR"
	StepFailBack = "FAIL_BACK"
	StepChoose   = "CHOOSE"
	StepMirror   = "MIRROR"
	StepPrepare  = "PREPARE"
	StepMove     = "MOVE"
	StepDelete   = "DELETE"
)

var (
	undoing  = []obstacle.Remedy{obstacle.Protect, obstacle.Prepare, obstacle.PlanFailback, obstacle.FailBack}
	disaster = append([]obstacle.Remedy{obstacle.FailOver}, undoing...)
)

var table = map[string]Row{
	api.PurposeStandby: {ReadyFor: "a failover", TakesOver: true, defaults: standbyDefaults,
		Steps: []api.PurposeStep{{Name: StepProtect, Title: "Protect the source"}, {Name: StepStandBy, Title: "Stand by"},
			{Name: StepFailOver, Title: "Fail over"}, {Name: StepRepair, Title: "Repair"}, {Name: StepFailBack, Title: "Fail back"}}},
	api.PurposeMigration: {Headline: api.Migrating, ReadyFor: "its migration", Moves: true, NoWayBack: true, TakesOver: true,
		defaults: migrationDefaults, finds: hindersMoving, blames: hindersMoving, never: disaster,
		Steps: []api.PurposeStep{{Name: StepMirror, Title: "Mirror topics"}, {Name: StepPrepare, Title: "Sync groups and ACLs"},
			{Name: StepMove, Title: "Move applications"}, {Name: StepDelete, Title: "Delete the link"}}},
	api.PurposeSharing: {Headline: api.Sharing, ReadyFor: "sharing its topics", NoWayBack: true,
		finds: hindersMirroring, blames: hindersMirroring, never: disaster,
		Steps: []api.PurposeStep{{Name: StepChoose, Title: "Choose the topics"}, {Name: StepMirror, Title: "Mirror them"}}},
	// Scripts depend on the findings of a link without a purpose, so only its status weighs them.
	"": {Headline: api.Mirroring, ReadyFor: "a failover", blames: hindersMirroring, never: undoing},
}

// Of returns the row for the value of link.purpose. Without one, a protecting link is a standby.
func Of(name string, protecting bool) Row {
	name = strings.TrimSpace(name)
	explicit := name != ""
	if !explicit && protecting {
		name = api.PurposeStandby
	}
	row := table[name]
	row.Name = name
	row.Explicit = explicit
	return row
}

// Advises reports whether a status may offer a remedy as the next command.
func (r Row) Advises(remedy obstacle.Remedy) bool { return !slices.Contains(r.never, remedy) }

// Defaults returns the configs that a new link gets beside the given ones.
func (r Row) Defaults(given map[string]string, can config.Protectable) map[string]string {
	if r.defaults == nil || !r.Explicit {
		return nil
	}
	return r.defaults(given, can)
}

// IsDefault reports whether a new link can get a config from its purpose.
func (r Row) IsDefault(name string) bool {
	_, is := r.Defaults(nil, config.Protectable{ACLs: true, Quotas: true, Transactions: true})[name]
	return is
}
