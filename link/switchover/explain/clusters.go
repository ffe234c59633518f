package explain

import (
	"slices"

	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// HereLabel and SourceLabel follow "this cluster" and "the source" in a sentence. They are empty unless the note has the clusters.
func (v view) HereLabel() string   { return apposed(v.Clusters.Here) }
func (v view) SourceLabel() string { return apposed(v.Clusters.Source) }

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
		notes[i].Clusters = clusters
	}
	return notes
}
