package retain

// Spared has the older configs by which a log keeps records that its clients no longer get. The zero value changes nothing.
type Spared struct {
	NoDelete, NoCompact         bool
	RetentionMs, RetentionBytes *int64 // nil for the present value
}

// Before returns the policy that removes records from the disk.
func (p Policy) Before(s Spared) Policy {
	p.Delete = p.Delete && !s.NoDelete
	p.Compact = p.Compact && !s.NoCompact
	if s.RetentionMs != nil {
		p.RetentionMs = *s.RetentionMs
	}
	if s.RetentionBytes != nil {
		p.RetentionBytes = *s.RetentionBytes
	}
	return p
}
