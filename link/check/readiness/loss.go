package readiness

import (
	"maps"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
)

// Loss is what a failover of all mirror topics would lose now.
type Loss struct {
	Topics int
	// Since is the last time at which all topics that ever caught up had all records. Behind counts those that never did.
	Since  time.Time
	Behind int
	// Records is how many the source was known to have beyond the mirror topics. It may have got more.
	Records int64
}

// waitsForSource reports whether only the connection to the source keeps a mirror topic from its records.
func (m Mirror) waitsForSource() bool {
	switch m.Status {
	case "ACTIVE", mirror.StatusSourceUnavailable, mirror.StatusLinkFailed, mirror.StatusLinkPaused:
		return !m.OtherLink
	}
	return false
}

func lossOf(here Here) *Loss {
	loss := &Loss{}
	for _, m := range here.Mirrors {
		if m.OtherLink {
			continue
		}
		loss.Topics, loss.Records = loss.Topics+1, loss.Records+m.Lacks
		if m.RPO == nil {
			loss.Behind++
		} else if at := here.Now.Add(-*m.RPO); loss.Since.IsZero() || at.Before(loss.Since) {
			loss.Since = at
		}
	}
	return loss
}

// withoutSource leaves out what only repeats that the source cannot be read.
func (h Here) withoutSource() Here {
	h.TaskErrors, h.Recovery.Unsynced, h.Mirrors = nil, nil, maps.Clone(h.Mirrors)
	for name, m := range h.Mirrors {
		if m.waitsForSource() {
			m.Status, m.Error, m.RPO = "ACTIVE", "", new(time.Duration)
			h.Mirrors[name] = m
		}
	}
	return h
}

func notRead(here Here, loss *Loss, why string) Finding {
	var f findings
	f.add(Error, codeNotRead, "", "if the source is lost: "+shellword.Command("hawser link failover", here.Link, "--dry-run"),
		"The source cannot be read now: %s", why)
	if loss.Topics == 0 || !here.Purpose.Advises(obstacle.FailOver) {
		f.fixWith(here.remedy(obstacle.Describe))
	}
	return f[0]
}
