package settings

import (
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Keys of a link that protects its source.
const (
	KeyProtection = "protection.enable"
	KeyHoldMs     = "protection.hold.ms"
	KeyHoldBytes  = "protection.hold.bytes"
)

// Protecting reports whether a link is meant to be the standby of its source, also if it has lost the configs for that. Protects reports whether
// it has them.
func Protecting(link *meta.Link) bool {
	if stored.IsPair(link) {
		return true
	}
	if text, set := link.Configs[KeyProtection]; set {
		return IsTrue(text)
	}
	return link.Protected || HasPreset(link) || Protects(link)
}

// HasPreset reports whether the configs of a link show that it got --protect. No other command sets all of these.
func HasPreset(link *meta.Link) bool {
	for _, name := range [...]string{"failover.compaction.hold.ms", "check.interval.ms", KeyOffsetGap, KeyAutoCreateMs, KeyOffsetSyncMs} {
		if _, set := link.Configs[name]; !set {
			return false
		}
	}
	return true
}

// Hold limits what a protecting link keeps after its source has deleted it.
type Hold struct {
	Time  time.Duration
	Bytes int64 // negative: only the free space limits it
}

// HoldOf reads the stored configs.
func HoldOf(link *meta.Link) Hold {
	r := reader{v: config.Link.Values(link.Configs)}
	return Hold{Time: r.millis(KeyHoldMs, 7*24*time.Hour), Bytes: r.number(KeyHoldBytes, -1)}
}

// Acknowledged returns Settings.Acknowledged.
func Acknowledged(link *meta.Link) []string {
	return config.Link.Values(link.Configs).List("check.acknowledged")
}

// KeepsDeleted returns for how long a link keeps records that its source has deleted early, or 0.
func KeepsDeleted(link *meta.Link) time.Duration {
	if Protecting(link) {
		return max(Window(link), HoldOf(link).Time)
	}
	return Window(link)
}
