package life

import (
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// movedGroupVerbs are for the groups on both Kafkas of a move.
func movedGroupVerbs(w *world) {
	w.act("target delete-group", func(args []string) { w.target.Load().DeleteGroup(args[0]) })
	for side, k := range map[string]func() *stubtest.Cluster{
		"kafka":  func() *stubtest.Cluster { return w.kafka },
		"target": func() *stubtest.Cluster { return w.target.Load().Cluster },
	} {
		w.verbs[side+" finish"] = func(args []string) (string, error) { // P GROUP START, and FROM TO of each finished range
			var edges []kafka.Offset
			for i := 2; i < len(args); i++ {
				edges = append(edges, kafka.Offset(w.number(args, i)))
			}
			return "", k().SetShare(args[1], w.partition(args[0]), offsetplan.ShareOfEdges(edges))
		}
		w.verbs[side+" finished"] = func(args []string) (string, error) {
			if s, has := k().Share(args[1], w.partition(args[0])); has {
				return fmt.Sprint(offsetplan.ShareEdges(s)), nil
			}
			return "none", nil
		}
	}
}
