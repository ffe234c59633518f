package explain

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/hawserio/hawser/internal/brief"
)

// namesShown is how many names one line lists.
const namesShown = 5

const timeFormat = "2006-01-02 15:04:05 UTC"

// List names a few things, and counts the others.
func List(names []string) string { return brief.List(names, namesShown) }

// Count returns a number with its noun, such as "1 topic" or "2 topics".
func Count(n int, noun string) string { return Counted(n, noun, noun+"s") }

// Counted is Count for words that need more than an s.
func Counted(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Duration returns a time for people. nil is unknown.
func Duration(d *time.Duration) string {
	switch {
	case d == nil:
		return "unknown"
	case *d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case *d < 2*time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case *d < 2*time.Hour:
		return fmt.Sprintf("%.0f minutes", d.Minutes())
	case *d < 72*time.Hour:
		return fmt.Sprintf("%.0f hours", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}

// Size formats an estimate of bytes. It rounds them up to whole KiB, because single bytes would look exact.
func Size(bytes int64) string { return humanize.IBytes((uint64(max(bytes, 0)) + 1023) &^ 1023) }

// HoldTime returns failover.compaction.hold.ms, which can be longer than any duration.
func HoldTime(ms int64) time.Duration {
	const century = 100 * 365 * 24 * time.Hour
	return time.Duration(min(ms, century.Milliseconds())) * time.Millisecond
}

// Sentence turns the text of an error into a sentence.
func Sentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".") + "."
}
