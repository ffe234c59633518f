package broker_test

import (
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/share/ranges"
	"github.com/hawserio/hawser/store/storetest"
)

// A worker finishes jobs during the backup. After a restore into either storage, none of those that get their offsets may count as finished.
func TestShareGroup_IsBackedUpWhileItWorks(t *testing.T) {
	t.Parallel()
	// place returns the settings of a backup for an empty broker, and the function that starts it.
	place := func(t *testing.T, storage string) (*cloud, map[string]string, func() *broker.Broker) {
		s, dir := newCloud(t), t.TempDir()
		settings := shareSettings()
		settings["group.share.max.record.lock.duration.ms"] = "3600000"
		maps.Copy(s.more, settings)
		if storage == "disk" {
			return s, map[string]string{"log.dirs": dir}, func() *broker.Broker { return s.onDisk(dir, settings) }
		}
		return s, s.config(1).Settings, func() *broker.Broker { return s.start(1) }
	}
	storages := []string{"disk", "bucket"}
	for _, from := range storages {
		t.Run(from, func(t *testing.T) {
			t.Parallel()
			s, settings, start := place(t, from)
			b := start()
			cfg := broker.BackupConfig{Backups: storetest.StartS3(t).URL, Settings: settings}
			c := manual(t, b)
			create(t, c, "jobs", 1)
			setGroupConfigs(t, c, "share.auto.offset.reset", "earliest", "share.record.lock.duration.ms", "3600000")
			addJobs(t, c, 0, 4)
			ann := hire(t, b, "ann")
			ann.gets(4, "0-3x1")
			ann.says("", ack(0, 0, ranges.Accept), ack(2, 3, ranges.Accept))
			made := make(chan error, 1)
			go func() {
				backup, err := broker.CreateBackup(t.Context(), cfg, io.Discard)
				cfg.Name = backup.Name
				made <- err
			}()
			for next := int64(4); len(made) == 0 && next < 500; next++ {
				addJobs(t, c, 0, 1)
				ann.gets(1, fmt.Sprintf("%d-%[1]dx1", next))
				ann.says("", ack(next, next, ranges.Accept))
			}
			s.ok(<-made)

			for _, to := range storages {
				s, cfg.Settings, start = place(t, to)
				_, err := broker.RestoreBackup(t.Context(), cfg, io.Discard)
				s.ok(err)
				b = start()
				s.isOpen(b, "jobs")
				c = manual(t, b)
				ends, err := kadm.NewClient(c).ListEndOffsets(within(t), "jobs")
				s.ok(err)
				end := ends["jobs"][0].Offset
				addJobs(t, c, 0, 3)
				eventually.Within(t, time.Minute, "the group is at its unfinished job", func() (bool, string) {
					at := startsOf(t, c)
					return strings.HasPrefix(at, "1+"), at
				})
				got := hire(t, b, "bob").send(exactly(1000, true))
				// The moment of the backup can be between the last job and its acknowledgement.
				if got != fmt.Sprintf("1-1x1 %d-%dx1", end, end+2) && (end == 4 || got != fmt.Sprintf("1-1x1 %d-%dx1", end-1, end+2)) {
					t.Errorf("the log on the %s ends at %d, and the group gets %q", to, end, got)
				}
			}
		})
	}
}
