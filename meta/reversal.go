package meta

// Reversal is stored with the two new links of a pair, and goes when the links that they replace are deleted. It needs Pairs.
type Reversal struct {
	Stage   string `json:"stage"`    // a stage of link/state/stored/reversal.go
	SinceMs int64  `json:"since_ms"` // Unix ms at which the links were replaced
}

// RenameLink writes a link whose name was another one, which becomes free.
func RenameLink(l *Link, from string) Change {
	c := PutLink(l)
	c.former = recordKey{kindLinkName, from}
	return c
}
