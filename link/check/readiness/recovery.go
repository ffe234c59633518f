package readiness

import (
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
)

// rehearsalMax is how long ago the last rehearsal may be.
const rehearsalMax = 90 * 24 * time.Hour

// Recovery is what a check knows about the recovery window, transactions and rehearsals of a link.
type Recovery struct {
	Window          time.Duration
	WindowError     string // why the last checkpoint has failed
	TransactionSync bool
	Transactional   []string          // mirror topics with transactions
	Unsynced        map[string]string // what is wrong with the mirrors of internal topics, by their names
	// TracksByItself says that the link needs no config to track transactions. Refusal says why it cannot, or is empty.
	TracksByItself  bool
	Refusal         string
	LastRehearsalMs int64 // 0 for never
}

// Trouble says why a mirror topic does not have the newest records of its source. It is empty if it has.
func (m Mirror) Trouble() string {
	switch {
	case m.Status != "ACTIVE" || m.Error != "":
		return strings.TrimSpace("Its mirror is " + m.Status + ". " + m.Error)
	case m.RPO == nil || *m.RPO > rpoMax:
		return "Its mirror has not caught up."
	}
	return ""
}

func (f *findings) recovery(here Here) {
	r := here.Recovery
	if len(here.Mirrors) == 0 {
		return
	}
	whole := []string{"transaction.sync.enable", "true"}
	if r.Window == 0 {
		window := []string{"recovery.window.ms", "86400000"} // the same in both fixes, so that their order does not matter
		whole = append(whole, window...)
		f.advise(Warning, "NO_RECOVERY_WINDOW", "", here.set(window...),
			"Deletions and bad records on the source are copied at once, and a failover cannot undo them.")
	}
	if here.Now.Sub(time.UnixMilli(r.LastRehearsalMs)) > rehearsalMax {
		f.add(Warning, "NOT_REHEARSED", "", "hawser rehearse --link "+shellword.Quote(here.Link), "No failover was rehearsed in the last 90 days.")
	}
	if r.WindowError != "" {
		f.add(Error, "WINDOW_NOT_KEPT", "", "see the broker log", "The link writes no checkpoints: %s", r.WindowError)
	}
	for _, topic := range r.Transactional {
		const mayTear = "The topic has transactions. A failover can leave the last ones committed in only some of their partitions."
		if r.Refusal != "" {
			f.add(Warning, "TRANSACTIONS_MAY_TEAR", topic, "give the link's user READ on __transaction_state and __consumer_offsets", mayTear+" %s", r.Refusal)
		} else if !r.TransactionSync && !r.TracksByItself {
			f.advise(Warning, "TRANSACTIONS_MAY_TEAR", topic, here.set(whole...), mayTear)
		}
	}
	for topic, why := range r.Unsynced {
		f.add(Error, "TRANSACTIONS_NOT_SYNCED", topic, "give the link's user READ on this topic",
			"A consistent failover needs this topic of the source. %s", why)
	}
}
