package metalog

import "context"

// Compact is one step of Run.
func (l *Log) Compact(ctx context.Context) error { return l.compact(ctx) }
