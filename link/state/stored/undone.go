package stored

import (
	"maps"
	"time"

	"github.com/hawserio/hawser/meta"
)

// Somebody frees the disk of a standby, and hawser fills it again. That person must learn why, so the status names the topic for some days.

// The kinds of changes in meta.Mirror.Undone.
const (
	UndonePurge     = "purge"
	UndoneRetention = "retention"
)

// undoneFor is how long the status names them. Hawser undoes no second purge of a topic in that time, because a tool may be repeating it.
const undoneFor = 3 * 24 * time.Hour

// HasUndone reports whether hawser has lately undone a kind of change to a topic on the standby.
func HasUndone(m *meta.Mirror, kind string, now time.Time) bool {
	atMs, has := m.Undone[kind]
	return has && now.Sub(time.UnixMilli(atMs)) < undoneFor
}

// NoteUndone changes a copy of a mirror record.
func NoteUndone(m *meta.Mirror, kind string, now time.Time) {
	undone := map[string]int64{}
	maps.Copy(undone, m.Undone)
	undone[kind] = now.UnixMilli()
	m.Undone = undone
}
