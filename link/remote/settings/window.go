package settings

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Keys of the recovery window and of transaction sync.
const (
	KeyWindow          = "recovery.window.ms"
	KeyCheckpointMs    = "recovery.checkpoint.interval.ms"
	KeyTransactionSync = "transaction.sync.enable"
	KeyClockSkew       = "source.clock.skew.max.ms"
)

// transactionWindowLeast leaves a consistent failover the records that it reads and removes.
const transactionWindowLeast = 5 * time.Minute

// transactionWindowUsual is that of a link without recovery.window.ms.
const transactionWindowUsual = 15 * time.Minute

// Recovery is what a link keeps so that a failover can choose its state.
type Recovery struct {
	Window       time.Duration // 0 for none
	Every        time.Duration // between two checkpoints
	Transactions bool          // the configs ask for it. See also TracksTransactions
	ClockSkew    time.Duration // between the brokers of the source
}

// Window returns recovery.window.ms. It is fast enough for the data path.
func Window(link *meta.Link) time.Duration {
	text, set := link.Configs[KeyWindow]
	if !set {
		return 0
	}
	ms, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64) // the table has checked it
	return time.Duration(ms) * time.Millisecond
}

// RecoveryOf reads the stored configs, which a running link may not have noticed yet.
func RecoveryOf(link *meta.Link) Recovery {
	r := reader{v: config.Link.Values(link.Configs)}
	return Recovery{Window: Window(link), Every: r.millis(KeyCheckpointMs, 5*time.Second), Transactions: r.on(KeyTransactionSync),
		ClockSkew: time.Duration(r.number(KeyClockSkew, 20)) * time.Millisecond}
}

// MayTrackTransactions reports whether a link begins to track transactions by itself, once a mirror topic has one. The readers of a sharing link
// never take over from its source, so they need no whole transactions.
func MayTrackTransactions(link *meta.Link) bool {
	_, isChosen := link.Configs[KeyTransactionSync]
	_, hasWindow := link.Configs[KeyWindow]
	if isChosen || hasWindow && Window(link) < transactionWindowLeast {
		return false
	}
	return PurposeOf(link).Name != api.PurposeSharing && !stored.IsHidden(link) && !stored.IsPair(link)
}

// TracksTransactions reports whether a failover of a link can know the transactions of its source. If the link has begun that by itself, the
// copy of the transaction log is the only record of it, so that a file which declares the link's configs stays true.
func TracksTransactions(img *meta.Image, link *meta.Link) bool {
	if text, isChosen := link.Configs[KeyTransactionSync]; isChosen {
		return IsTrue(text)
	}
	_, hasLog := stored.Hidden(img, stored.Transactions, link.ID)
	return hasLog
}

// CheckpointWindow returns for how long a link keeps its checkpoints and its copies of internal topics. Transactions need those also without a
// recovery window, while the mirror topics then follow each deletion at once.
func CheckpointWindow(img *meta.Image, link *meta.Link) time.Duration {
	if window := Window(link); window > 0 || !TracksTransactions(img, link) {
		return window
	}
	return transactionWindowUsual
}

func checkRecovery(set map[string]string) error {
	if r := RecoveryOf(&meta.Link{Configs: set}); r.Transactions && r.Window < transactionWindowLeast {
		return fmt.Errorf("%s needs a %s of at least %d, because a consistent failover returns to older records. Set both", KeyTransactionSync,
			KeyWindow, transactionWindowLeast.Milliseconds())
	}
	return nil
}
