package explain

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// HereLabel and SourceLabel follow "this cluster" and "the source" in a sentence. They are empty unless the note has the clusters.
func (v view) HereLabel() string   { return apposed(v.Clusters.Here) }
func (v view) SourceLabel() string { return apposed(v.Clusters.Source) }
func (v view) TargetLabel() string { return apposed(v.Clusters.Target) }

// SourceName and TargetName stand by themselves in the summary of a pair.
func (v view) SourceName() string { return cmp.Or(v.Clusters.Source.Label(), "the source") }
func (v view) TargetName() string { return cmp.Or(v.Clusters.Target.Label(), "the target") }

// TheSource and TheTarget name the Kafkas in the plan of a pair, whose user may have typed them the other way round.
func (v view) TheSource() string {
	if v.Clusters.TargetIsStandby {
		return v.SourceName()
	}
	return "the source"
}

func (v view) TheTarget() string {
	if v.Clusters.TargetIsStandby {
		return v.TargetName()
	}
	return "the target"
}

// AgentForTarget is the command of an agent that runs beside the target.
func (v view) AgentForTarget() string {
	return Command(v.Clusters.TargetLink, sw.Advice{Remedy: obstacle.RunAgent})
}

// HasTarget needs the clusters too.
func (v view) HasTarget() bool { return v.Clusters.TargetLink != "" }

// Destination names the cluster that a migration moves to, and Where is the short word for it.
func (v view) Destination() string {
	if v.HasTarget() {
		return "the target" + v.TargetLabel()
	}
	return "this cluster" + v.HereLabel()
}

func (v view) Where() string {
	if v.HasTarget() {
		return "on the target"
	}
	return "here"
}

func apposed(c api.LinkCluster) string {
	if c.Label() == "" {
		return ""
	}
	return " (" + c.Label() + ")"
}

// naming returns notes that name the clusters.
func naming(clusters api.LinkClusters, notes sw.Notes) sw.Notes {
	notes = slices.Clone(notes)
	for i := range notes {
		if notes[i].Clusters == (api.LinkClusters{}) { // a plan that turns a pair has named them in its own order
			notes[i].Clusters = clusters
		}
	}
	return notes
}

// namingTarget is naming for the causes of a status, which name no other cluster.
func namingTarget(clusters api.LinkClusters, notes sw.Notes) sw.Notes {
	return naming(api.LinkClusters{Target: clusters.Target, TargetLink: clusters.TargetLink, Reversed: clusters.Reversed}, notes)
}
