package store

import "errors"

// ErrLost means that stored bytes are missing or have changed. The store returns no wrong bytes in their place.
var ErrLost = errors.New("stored data is damaged")

// Range is the bytes of a file from From (inclusive) to To (exclusive).
type Range struct{ From, To int64 }

// Checked is a File whose store checks the bytes that it reads.
type Checked interface {
	// Lost lists the bytes that are known to be lost, in order. It is fast if there are none.
	Lost() []Range
}

// LostIn lists the bytes of a file that are known to be lost.
func LostIn(f File) []Range {
	if c, ok := f.(Checked); ok {
		return c.Lost()
	}
	return nil
}
