package explain

import (
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// screen collects the buttons that a sentence names. A sentence without a screen names commands.
type screen struct {
	clusters api.LinkClusters
	// failsBackHere is for two hawsers, where a failback runs on the cluster that gets the topics.
	failsBackHere bool
	actions       []api.Action
}

func (s screen) button(a sw.Advice) *api.Action {
	action := Action(s.clusters, a)
	if action != nil && action.Name == api.ActionFailback && s.failsBackHere {
		action.Title = "Fail back to " + called(s.clusters.Here, "this cluster")
	}
	return action
}

// titleOf returns the title of a button in quotes, and offers that button. It is empty if the advice has none here.
func (v view) titleOf(a sw.Advice) string {
	if v.screen == nil {
		return ""
	}
	action := v.screen.button(a)
	if action == nil {
		return ""
	}
	v.screen.actions = append(v.screen.actions, *action)
	return "“" + action.Title + "”"
}

func (v view) offer(a sw.Advice, run, use string) string {
	if v.Clusters.Reversed || v.screen != nil && v.screen.clusters.Reversed {
		a.Remedy = sw.TowardTyped(api.LinkClusters{Reversed: true}, a.Remedy)
	}
	if title := v.titleOf(a); title != "" {
		return use + title
	}
	return run + "'" + Command(v.link, a) + "'"
}

// adviceOf leaves out empty names. A person must then fill them in.
func adviceOf(r obstacle.Remedy, names []string) sw.Advice {
	return sw.Advice{Remedy: r, Names: slices.DeleteFunc(names, func(name string) bool { return name == "" })}
}

// Do names the command of a remedy, or its button.
func (v view) Do(r obstacle.Remedy, names ...string) string {
	return v.offer(adviceOf(r, names), "", "")
}

// Use is Do with its verb.
func (v view) Use(r obstacle.Remedy, names ...string) string {
	return v.offer(adviceOf(r, names), "run ", "use ")
}

// UseFirst is Use at the beginning of a sentence.
func (v view) UseFirst(r obstacle.Remedy) string {
	return v.offer(sw.Advice{Remedy: r}, "Run ", "Use ")
}

// UsePromotion is Use for the promotion of the topics of the note.
func (v view) UsePromotion() string { return v.Use(obstacle.Promote, slices.Clone(v.Names)...) }

// Remove is Use for the removal of a config of the link.
func (v view) Remove(name string) string {
	return v.offer(sw.Advice{Remedy: obstacle.Configure, Configs: []api.ConfigData{{Name: name}}}, "run ", "use ")
}

// FailBackThere is for a failback that the other one of two hawsers must run.
func (v view) FailBackThere() string {
	if v.screen != nil {
		return "use “Fail back” in the console of the other cluster"
	}
	return "on the other cluster, " + v.Use(obstacle.FailBack)
}
