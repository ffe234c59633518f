package life

// ownerVerbs are what the owner of a move's target does, with policies and tools.
func ownerVerbs(w *world) {
	w.verbs["target define"] = func(args []string) (string, error) { // TOPIC CONFIG…
		return "", toolsOf(w.target.Load().Cluster).Define(args[0], pairs(args[1:]))
	}
}
