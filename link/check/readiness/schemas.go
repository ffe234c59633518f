package readiness

import (
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/obstacle"
)

// Registries says which schema registries a link knows.
type Registries struct {
	Syncs, HasTarget bool
	// Spared has the topics that are known to be the source registry's, so that they do not switch.
	Spared      []string
	Differences []SchemaDifference
}

// SchemaDifference is a part of a subject that one registry has dropped or changed.
type SchemaDifference struct {
	Subject, What string
	Minor         bool // it matters only for records with GUIDs, which the sample finds
}

func (f *findings) schemaCopies(here Here) {
	named := map[string]int{}
	for _, d := range here.Registries.Differences {
		if at, is := named[d.Subject]; is {
			(*f)[at].Severity = Error
			(*f)[at].Text += " They also differ in " + d.What + "."
			continue
		}
		named[d.Subject] = len(*f)
		const fix = "use a target registry that keeps this (docs/schemas.md), or acknowledge it"
		if d.Minor {
			f.add(Warning, "SCHEMA_COPY_DIFFERS", d.Subject, fix, "The registries differ in %s, so records with it in a header cannot be decoded.", d.What)
		} else {
			f.add(Error, "SCHEMA_COPY_DIFFERS", d.Subject, fix, "The registries differ in %s. Producers could fail, or skip a rule such as encryption.", d.What)
		}
	}
}

// SchemaSample is what some records of each mirror topic have shown.
type SchemaSample struct {
	Unresolved map[string][]string // sorted schema IDs, by mirror topic
	Unread     string              // why that is incomplete
}

func (f *findings) schemas(here Here, there There) {
	if here.Registries.Syncs {
		f.schemaCopies(here)
	}
	for name, m := range here.Mirrors {
		isSpared := slices.Contains(here.Registries.Spared, name)
		// A standby on a target has no topic that stays behind, because a reversal turns all of them around.
		wouldBeLocked := name == config.SchemasTopic && !isSpared || isSpared && here.hasStandby()
		if wouldBeLocked && !m.OtherLink && here.Registries.Syncs {
			f.add(Error, "SCHEMAS_COPIED_TWICE", m.Topic, "exclude it from --auto-mirror, and run "+shellword.Command("hawser topic delete", m.Topic),
				"The link syncs schemas, and also mirrors their topic. A failback would lock it, so the source registry could not take new schemas.")
		}
	}
	if there.Schemas.Unread != "" {
		f.add(Warning, "NOT_CHECKED", "schemas", "start the target registry, or correct schema.sync.target.*", "%s", there.Schemas.Unread)
	}
	fix, why := "sync the schemas to a registry of this site: see docs/schemas.md",
		"The link copies no schemas, so the records cannot be decoded if their registry fails with the source."
	switch {
	case here.Registries.Syncs, here.Registries.HasTarget:
		why = "The target registry lacks them."
	case slices.Contains(there.Topics, config.SchemasTopic):
		return // it is mirrored, or has a finding of its own
	}
	for topic, ids := range there.Schemas.Unresolved {
		f.add(Error, "SCHEMAS_UNRESOLVED", topic, fix, "Records name schema IDs, such as %s. %s", brief.List(slices.Compact(slices.Clone(ids)), 5), why)
		if here.Registries.Syncs {
			f.fixWith(here.remedy(obstacle.ListTasks))
		}
	}
}
