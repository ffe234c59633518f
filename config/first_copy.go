package config

// BacklogLimit is the link config that limits the first copy, and ConsiderateBacklog its value for a new link with --protect.
const (
	BacklogLimit       = "link.backlog.max.bytes.per.second"
	ConsiderateBacklog = "50000000"
)

// LacksRateLimit reports whether a link with these configs has no decision about its rate.
func LacksRateLimit(set map[string]string) bool {
	return set[BacklogLimit] == "" && set["link.max.bytes.per.second"] == ""
}
