package meta

// KnownBrokers has addresses that the source of a link has advertised.
type KnownBrokers struct {
	// Route is a hash of the bootstrap servers, address map and protocol that led to them. No login with others uses them.
	Route     string   `json:"route"`
	Addresses []string `json:"addresses"`
	AtMs      int64    `json:"at_ms"` // Unix ms
	// Bootstrap has the bootstrap servers that the cluster has ever advertised, with the Unix ms since which it no longer does, or 0.
	Bootstrap map[string]int64 `json:"bootstrap,omitempty"`
}
