package explain

import (
	"cmp"
	"slices"

	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

// The Kafkas of a pair take turns as the source, so its view says "the live Kafka", or names a Kafka.

var (
	titlesOfPair = map[string]string{api.SourceDown: "The live Kafka does not answer", api.SourceDamaged: "The live Kafka is damaged"}
	// In a reversed pair, the same states belong to the way home.
	titlesOfReversed = map[string]string{api.FailingOver: "Failing back", api.FailedOver: "Failed back, with no standby"}
)

func (v viewing) wordPair(out *api.LinkView) {
	out.Title = cmp.Or(titlesOfPair[v.State], out.Title)
	if v.Clusters.Reversed {
		out.Title = cmp.Or(titlesOfReversed[v.State], out.Title)
	}
	switch {
	case v.says(sw.PairReverses): // each switch ends like this, so its one cause is no problem
		out.Title = "Setting up the standby"
		out.Lines = slices.DeleteFunc(out.Lines, func(line api.ViewLine) bool { return line.Code == sw.NoStandbyYet.Label() })
	case v.says(sw.PairReopens):
		out.Title = "Lifting the fence"
	}
	if out.Target != nil && out.Target.Detail == keepProducersAway {
		out.Target.Detail = "keep applications away" // a consumer there would get each record a second time
	}
}

func (v viewing) adviceOfPair(roles sw.Roles) string {
	source, target := origin(v.Clusters), destination(v.Clusters)
	switch {
	case v.State == api.FailedOver && roles.Source == sw.RoleSilent:
		return "Move the applications to " + target + ", and bring " + source + " back."
	case v.Healthy && v.Clusters.Reversed:
		return "Run the applications on " + source + ", and fail back when you like."
	case v.Healthy && len(v.Warnings) == 0:
		return "Nothing to do. For a drill, fail over."
	}
	return ""
}

// titleOfPair names the Kafka that a command makes live.
func titleOfPair(cmd sw.Command, c api.LinkClusters) string {
	first, second := origin(c), destination(c)
	if c.Reversed {
		first, second = second, first
	}
	switch {
	case cmd.Failback == nil:
		return "Failover from " + first + " to " + second + "."
	case cmd.Failback.NewClusterID != "": // the live Kafka stays live
		return ""
	case cmd.Failback.FalseAlarm:
		return "Undo the switch from " + origin(c) + " to " + destination(c) + "."
	}
	return "Failback from " + second + " to " + first + "."
}
