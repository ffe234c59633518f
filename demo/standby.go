package demo

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"reflect"
	"slices"
	"syscall"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
)

// `hawser demo --standby` keeps one Kafka as the standby of another, loses the live one, repairs, and goes home. So that it needs only Go, hawser
// processes stand in for both Kafkas. In the tour, east is the Kafka that is live at first, and west is the hawser between east and north.

const (
	standbyLink = "prod"
	// standbyTime replaces tourTime, and standbyWait limits each wait. Both allow for slow machines.
	standbyTime, standbyWait = 6 * time.Minute, 90 * time.Second
	// round is how many payments each Kafka gets while it is live. Hawser misses the late ones before the disaster.
	round, late = 50, 10
)

// standbyTour is the state that the steps of a standby share.
type standbyTour struct {
	*tour
	north  *cluster
	guard  guard
	ledger *ledger
	// stranded counts the payments that only east had at the failover.
	stranded int
}

func (s *standbyTour) steps() []step {
	steps := []step{
		{"Start two Kafkas, and hawser", s.startClusters},
		{"Make payments on east", s.payOnEast},
		{"Make north the standby of east", s.protect},
		{"Lose east", s.loseEast},
		{"Fail over, and continue on north", s.failOver},
		{"Start east again, and repair", s.repair},
		{"Fail back, and continue on east", s.failBack},
		{"Check the ledger on both Kafkas", s.checkLedger},
	}
	if s.o.Once {
		return steps
	}
	return append(steps, step{"Try a drill", s.stay})
}

func (s *standbyTour) close() {
	if s.west != nil { // first, so that it does not wait for a Kafka that has stopped
		s.west.stop()
	}
	if s.north != nil {
		s.north.stop()
	}
}

func (s *standbyTour) startKafka(ctx context.Context, name, address string) (*cluster, error) {
	return startCluster(ctx, s.o.Program, name, s.dir, address, "--config", s.guard.brokerFile)
}

func (s *standbyTour) startClusters(ctx context.Context) (err error) {
	if s.guard, err = newGuard(s.dir); err != nil {
		return err
	}
	s.ledger = &ledger{login: s.guard.app, booked: entries{}}
	if s.east, err = s.startKafka(ctx, "east", anyPort); err != nil {
		return err
	}
	if s.north, err = s.startKafka(ctx, "north", anyPort); err != nil {
		return err
	}
	if s.west, err = startCluster(ctx, s.o.Program, hawserName, s.dir, anyPort); err != nil {
		return err
	}
	if err := errors.Join(s.guard.admitHawser(ctx, s.east), s.guard.admitHawser(ctx, s.north)); err != nil {
		return err
	}
	s.say("Two hawser processes with logins and ACLs stand in for the Kafkas: east at %s, and north at %s.", s.east.kafka, s.north.kafka)
	s.say("A third one keeps the standby. Its console is at %s", api.ConsoleURL("http://"+s.west.http, s.west.token))
	return nil
}

func (s *standbyTour) payOnEast(ctx context.Context) error {
	if err := s.guard.furnish(ctx, s.east); err != nil {
		return err
	}
	s.say("each payment is one transaction, which writes to the topics %s and %s. The group %s reads both", debits, credits, bookkeeper)
	return s.work(ctx, s.east, 0)
}

// work runs the applications on a Kafka for one round.
func (s *standbyTour) work(ctx context.Context, on *cluster, missing int) error {
	if err := s.ledger.pay(ctx, on, round); err != nil {
		return err
	}
	if err := s.ledger.book(ctx, on, missing); err != nil {
		return err
	}
	s.say("%s has accepted %d payments. The group has booked %d of all %d, and none twice", on.name, round, s.ledger.paid-missing, s.ledger.paid)
	return nil
}

func (s *standbyTour) protect(ctx context.Context) error {
	err := s.typeAndShow(ctx, "link", "create", standbyLink, "--protect",
		"--source-bootstrap-server", s.east.kafka, "--config", s.guard.linkFile, "--config", "remote.cluster.name=east",
		"--target-bootstrap-server", s.north.kafka, "--target-config", s.guard.linkFile, "--target-config", "remote.cluster.name=north", "--yes")
	if err != nil {
		return err
	}
	return s.standsBy(ctx, s.north, s.east)
}

// standsBy checks that a Kafka is the standby of the other one.
func (s *standbyTour) standsBy(ctx context.Context, standby, live *cluster) error {
	if err := s.showStatusWhen(ctx, "the state "+api.Protected, func(now api.LinkStatus) bool { return now.State == api.Protected }); err != nil {
		return err
	}
	err := s.until(ctx, standbyWait, "the group's offsets to reach "+standby.name, func(ctx context.Context) (bool, string, error) {
		want, liveErr := s.ledger.position(ctx, live)
		got, err := s.ledger.position(ctx, standby)
		err = errors.Join(liveErr, err)
		return err == nil && reflect.DeepEqual(got, want), fmt.Sprintf("%s has %v, and %s %v", live.name, want, standby.name, got), err
	})
	if err != nil {
		return err
	}
	if err := s.guard.refuses(ctx, standby); err != nil {
		return err
	}
	s.say("%s has the offsets of the group, and refuses producers", standby.name)
	return nil
}

// loseEast lets east accept payments that hawser does not see, as in the last second before a real disaster.
func (s *standbyTour) loseEast(ctx context.Context) error {
	if err := s.west.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	s.east.lost = true
	if err := errors.Join(s.ledger.pay(ctx, s.east, late), s.east.kill(), s.west.cmd.Process.Signal(syscall.SIGCONT)); err != nil {
		return err
	}
	s.say("east has accepted %d more payments while hawser was frozen, and was then killed with SIGKILL", late)
	return s.showStatusWhen(ctx, "the state "+api.SourceDown, func(now api.LinkStatus) bool { return now.State == api.SourceDown })
}

func (s *standbyTour) failOver(ctx context.Context) error {
	if err := s.typeAndShow(ctx, "link", "failover", standbyLink, "--yes"); err != nil {
		return err
	}
	has, err := s.ledger.audit(ctx, s.north)
	if err != nil {
		return err
	}
	if has.missing > late || has.twice > 0 {
		return fmt.Errorf("north lacks %d payments, and has %d twice. It may only lack the last %d", has.missing, has.twice, late)
	}
	s.stranded = has.missing
	s.say("north has %d payments, and each is whole. Only east has the other %d", has.once, has.missing)
	return s.work(ctx, s.north, s.stranded)
}

func (s *standbyTour) repair(ctx context.Context) error {
	east, err := s.startKafka(ctx, "east", s.east.kafka)
	if err != nil {
		return err
	}
	s.east = east
	canRepair := func(now api.LinkStatus) bool {
		has := func(code string) bool {
			return slices.ContainsFunc(now.Causes, func(c api.Cause) bool { return c.Code == code })
		}
		return now.NextAction == api.ActionRepair && has("RECORDS_STRANDED") && !has("NOT_FENCED")
	}
	if err := s.showStatusWhen(ctx, "hawser to fence east, and to count its records", canRepair); err != nil {
		return err
	}
	if err := s.typeAndShow(ctx, "link", "repair", standbyLink, "--yes"); err != nil {
		return err
	}
	s.say("the application does not repeat a payment that Kafka has acknowledged, so the right choice is to deliver all")
	if err := s.typeAndShow(ctx, "link", "repair", standbyLink, "--deliver-all", ".*", "--yes"); err != nil {
		return err
	}
	if err := s.ledger.book(ctx, s.north, 0); err != nil {
		return err
	}
	s.say("the group has booked the %d payments that only east had. It now has all %d, and none twice", s.stranded, s.ledger.paid)
	return s.standsBy(ctx, s.east, s.north)
}

func (s *standbyTour) failBack(ctx context.Context) error {
	if err := s.typeAndShow(ctx, "link", "failback", standbyLink, "--yes"); err != nil {
		return err
	}
	if err := s.work(ctx, s.east, 0); err != nil {
		return err
	}
	return s.standsBy(ctx, s.north, s.east)
}

// checkLedger expects even the stranded payments only once on east, because the failback has copied their topics again.
func (s *standbyTour) checkLedger(ctx context.Context) error {
	paid := s.ledger.paid
	want := tally{once: paid}
	for _, on := range []*cluster{s.north, s.east} {
		err := s.until(ctx, standbyWait, on.name+" to have all payments", func(ctx context.Context) (bool, string, error) {
			got, err := s.ledger.audit(ctx, on)
			return err == nil && got == want, fmt.Sprintf("it has %+v, and should have %+v", got, want), err
		})
		if err != nil {
			return err
		}
	}
	s.say("both Kafkas have all %d payments, each with its debit and its credit. The group has booked each once", paid)
	return nil
}

func (s *standbyTour) stay(ctx context.Context) error {
	s.say("An application makes about 10 payments a second, and is restarted on the other Kafka when one refuses it.")
	s.say("Open the console at %s, or try:", api.ConsoleURL("http://"+s.west.http, s.west.token))
	for _, verb := range []string{"status", "failover", "failback"} {
		s.say("  %s link %s %s --url http://%s", shellword.Quote(s.called()), verb, standbyLink, s.west.http)
	}
	s.say("Ctrl-C ends the demo.")
	last := s.east
	for on, other := s.east, s.north; backoff.Sleep(ctx, time.Second); on, other = other, on {
		if err := s.west.alive(); err != nil {
			return err
		}
		s.keepPaying(ctx, on, func() {
			if on != last {
				s.say("The application pays on %s now.", on.name)
			}
			last = on
		})
	}
	return nil
}

// keepPaying makes payments until one fails, or hawser or ctx ends.
func (s *standbyTour) keepPaying(ctx context.Context, on *cluster, paid func()) {
	client, err := s.ledger.cashier(on)
	if err != nil {
		return
	}
	defer client.Close()
	for s.west.alive() == nil && backoff.Sleep(ctx, 100*time.Millisecond) {
		bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
		err := s.ledger.payOnce(bounded, client)
		cancel()
		if err != nil {
			return
		}
		paid()
	}
}

func (s *standbyTour) showStatusWhen(ctx context.Context, what string, holds func(api.LinkStatus) bool) error {
	err := s.until(ctx, standbyWait, what, func(ctx context.Context) (bool, string, error) {
		now, err := s.west.rest.LinkStatus(ctx, standbyLink, true)
		return err == nil && holds(now), fmt.Sprint(now.State, ": ", now.Summary, " ", now.Causes), errors.Join(err, s.north.alive())
	})
	if err != nil {
		return err
	}
	done, err := s.hawser(ctx, "link", "status", standbyLink)
	// The command exits with an error while the live Kafka has no standby, so that scripts notice.
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != 1) {
		return err
	}
	s.show(done)
	return nil
}
