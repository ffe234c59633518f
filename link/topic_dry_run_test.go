package link

import (
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// Rule T3: a writable topic is not copied again, so it keeps the deleted keys.
func TestADryRunWarnsOfMissedDeletions(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := warned(t, 1, settings.KeyRecopy, "false")
		check := func(when string, warnings int) {
			t.Helper()
			for verb, want := range map[Verb]int{Promote: warnings, Failover: warnings, ReverseAndStart: warnings, ReverseAndPause: warnings, Pause: 0} {
				dry, err := r.links.Command(t.Context(), "l", Command{Verb: verb, Topics: []string{"keys"}, ValidateOnly: true})
				if err != nil || len(dry[0].Warnings) != want || want > 0 && dry[0].Warnings[0].Code != string(mirror.DeletionsMissed) {
					t.Errorf("%s, %s: %+v, %v", when, verb, dry, err)
				}
			}
		}
		check("with the warning", 1)
		rec := *r.record("keys")
		stored.SetError(&rec, string(mirror.InvalidRequest), "a reversal was refused")
		r.put(rec)
		check("while another error is shown", 1)
		rec.Missed = ""
		r.put(rec)
		check("without the warning", 0)
	})
}
