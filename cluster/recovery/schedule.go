package recovery

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// lookEvery is how often a schedule looks whether a backup is due, and so repeats one that has failed.
const lookEvery = time.Minute

// Schedule makes a backup whenever the newest one is too old. It stores nothing, so any broker can continue it.
type Schedule struct {
	Config  Config // with the Cluster
	Every   time.Duration
	Keep    int
	Connect func(context.Context) (Store, error) // to the store of the backups
	// InCharge reports whether this broker makes the backups now.
	InCharge func() bool

	state atomic.Pointer[ScheduleState]
}

// ScheduleState is what the broker in charge knows about the backups.
type ScheduleState struct {
	Newest  time.Time // zero if there is none, or if that is unknown
	Failing bool
}

// State returns nil while this broker is not in charge.
func (s *Schedule) State() *ScheduleState { return s.state.Load() }

// Run makes backups until ctx ends.
func (s *Schedule) Run(ctx context.Context) {
	for range backoff.Ticks(ctx, min(lookEvery, s.Every)) {
		if !s.InCharge() {
			s.state.Store(nil)
			continue
		}
		newest, err := s.step(ctx)
		if err != nil && ctx.Err() == nil {
			s.Config.Logger.Error("cannot make the scheduled backup. hawser tries again", "error", err)
		}
		s.state.Store(&ScheduleState{Newest: newest, Failing: err != nil})
	}
}

func (s *Schedule) step(ctx context.Context) (newest time.Time, _ error) {
	to, err := s.Connect(ctx)
	if err != nil {
		return newest, err
	}
	found, err := to.Below(repositoryPrefix+s.Config.Cluster).List(ctx, backupsDir, "")
	if err != nil {
		return newest, err
	}
	for _, o := range found {
		// One from the future would stop the schedule.
		if taken, err := time.Parse(nameLayout, strings.TrimPrefix(o.Key, backupsDir)); err == nil && time.Until(taken) < lookEvery {
			newest = taken
		}
	}
	if time.Since(newest) < s.Every {
		return newest, nil
	}
	made, err := Create(ctx, s.Config, to, s.Keep)
	if err != nil {
		return newest, err
	}
	s.Config.Logger.Info("made a backup", "name", made.Name, "objects", made.Objects, "bytes", made.Bytes)
	return made.Taken, nil
}
