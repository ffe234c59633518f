package life

import "fmt"

func groupConfigVerbs(w *world) {
	w.act("kafka configure-group", func(args []string) { w.kafka.SetGroupConfigs(args[0], pairs(args[1:])) })
	w.verbs["target group-configs"] = func(args []string) (string, error) { return fmt.Sprint(w.target.Load().GroupConfigs(args[0])), nil }
}
