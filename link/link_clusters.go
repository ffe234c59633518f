package link

import (
	"slices"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// clusters names both clusters of a link, for plans, statuses and reports.
func (ls *Links) clusters(link *meta.Link) api.LinkClusters {
	here := api.LinkCluster{Address: ls.addressFor(link), ID: ls.env.Metadata.Image().Cluster.ID}
	if ls.env.Name != nil {
		here.Name = ls.env.Name()
	}
	clusters := api.LinkClusters{Here: here, Source: settings.SourceOf(link), Reversed: link.Swapped}
	if target := stored.TargetOf(ls.env.Metadata.Image(), link.ID); target != nil {
		clusters.Target = settings.SourceOf(target)
		clusters.TargetLink = target.Name
		clusters.TargetIsStandby = stored.IsPair(link)
	}
	return clusters
}

// addressFor returns where the applications of a link's source would connect to this broker. It is empty until the listeners are open.
func (ls *Links) addressFor(link *meta.Link) string {
	listeners := ls.env.Listeners()
	if len(listeners) == 0 || ls.env.Local == nil {
		return ""
	}
	name, err := settings.Entrance(link).Choose(listeners)
	if err != nil { // none is like that of the source, which the check reports
		name, _ = apps.Entrance{}.Choose(listeners)
	}
	chosen := listeners[slices.IndexFunc(listeners, func(l apps.Listener) bool { return l.Name == name })]
	open, _ := ls.env.Local(chosen.Name, chosen.Protocol) // it fails only while the broker starts
	return open.Advertised
}
