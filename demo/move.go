package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
)

// `hawser demo --move` moves running applications from one cluster to another. So that it needs only Go, hawser processes stand in for both Kafkas.
// In the tour, east is the source, and west is the hawser between the two.

const (
	moveLink = "move"
	// moveWait limits each wait of the move. It allows for slow machines.
	moveWait = time.Minute
)

// moveTour is the state that the steps of the move share.
type moveTour struct {
	*tour
	target *cluster
	teams  []*team // the first one moves
}

func (m *moveTour) steps() []step {
	steps := []step{
		{"Start the old cluster, the new one, and hawser", m.startClusters},
		{"Run two applications on the old cluster", m.startTeams},
		{"Begin the move", m.begin},
		{"Stop the first application", m.stopWave},
		{"Promote its topic, and start it on the new cluster", m.moveWave},
	}
	if m.o.Once {
		return steps
	}
	return append(steps, step{"Watch the move", m.stay})
}

func (m *moveTour) close() {
	for _, one := range m.teams {
		one.abandon()
	}
	if m.target != nil {
		m.target.stop()
	}
}

func (m *moveTour) startClusters(ctx context.Context) (err error) {
	if m.east, err = startCluster(ctx, m.o.Program, "old", m.dir, anyPort); err != nil {
		return err
	}
	if m.target, err = startCluster(ctx, m.o.Program, "new", m.dir, anyPort); err != nil {
		return err
	}
	if m.west, err = startCluster(ctx, m.o.Program, hawserName, m.dir, anyPort); err != nil {
		return err
	}
	m.say("Two hawser processes stand in for the Kafkas: old at %s, and new at %s.", m.east.kafka, m.target.kafka)
	m.say("A third one moves the topics. Its console is at http://%s", m.west.http)
	return nil
}

func (m *moveTour) startTeams(ctx context.Context) error {
	admin, err := dial(m.east)
	if err != nil {
		return err
	}
	defer admin.Close()
	m.teams = []*team{{topic: topic, group: group}, {topic: "payments", group: "billing"}}
	for _, one := range m.teams {
		made, err := kadm.NewClient(admin).CreateTopic(ctx, partitions, 1, nil, one.topic)
		if err = errors.Join(err, made.Err); err != nil {
			return fmt.Errorf("create topic %s on old: %w", one.topic, err)
		}
		if err := m.run(ctx, one, m.east); err != nil {
			return err
		}
	}
	return nil
}

// run starts a team on a cluster, and waits until its group has read records that were written there.
func (m *moveTour) run(ctx context.Context, one *team, on *cluster) error {
	before := one.written.Load()
	if err := one.start(ctx, on); err != nil {
		return err
	}
	err := m.until(ctx, moveWait, "group "+one.group+" to read on "+on.name, func(context.Context) (bool, string, error) {
		return one.read.Load() >= before+10, one.String(), one.problem()
	})
	if err == nil {
		m.say("on %s, a producer writes to %s, and the group %s reads it", on.name, one.topic, one.group)
	}
	return err
}

func (m *moveTour) begin(ctx context.Context) error {
	err := m.typeAndShow(ctx, "link", "create", moveLink, "--source-bootstrap-server", m.east.kafka, "--target-bootstrap-server", m.target.kafka,
		"--auto-mirror", "*", "--config", "remote.cluster.name=old", "--target-config", "remote.cluster.name=new", "--yes")
	if err != nil {
		return err
	}
	return m.showStatusWhen(ctx, api.TopicInUse, api.TopicInUse)
}

func (m *moveTour) stopWave(ctx context.Context) error {
	wave := m.teams[0]
	if err := wave.stop(); err != nil {
		return err
	}
	m.say("the producer of %s and the group %s have stopped: %s", wave.topic, wave.group, wave)
	return m.showStatusWhen(ctx, api.TopicCanMove, api.TopicInUse)
}

func (m *moveTour) moveWave(ctx context.Context) error {
	wave := m.teams[0]
	if err := m.typeAndShow(ctx, "mirror", "promote", wave.topic, "--link", moveLink, "--wait"); err != nil {
		return err
	}
	if err := m.run(ctx, wave, m.target); err != nil {
		return err
	}
	if err := wave.problem(); err != nil {
		return err
	}
	m.say("%s has continued at its offsets, and has neither skipped nor repeated a record", wave.group)
	return m.showStatusWhen(ctx, api.TopicMoved, api.TopicInUse)
}

func (m *moveTour) stay(ctx context.Context) error {
	m.say("Open the console at http://%s/#link/%s, or try:", m.west.http, moveLink)
	for _, command := range []string{"link status " + moveLink, "mirror list", "mirror promote payments --link " + moveLink + " --dry-run"} {
		m.say("  %s %s --url http://%s", shellword.Quote(m.o.Program), command, m.west.http)
	}
	m.say("Ctrl-C ends the demo.")
	select {
	case <-ctx.Done():
		return nil
	case <-m.west.done:
		return m.west.alive()
	}
}

// showStatusWhen waits until the topics of the teams have these states.
func (m *moveTour) showStatusWhen(ctx context.Context, states ...string) error {
	err := m.until(ctx, moveWait, "the states "+strings.Join(states, " and "), func(ctx context.Context) (bool, string, error) {
		s, err := m.west.rest.LinkStatus(ctx, moveLink, true)
		var now []string
		if s.Migration != nil {
			for _, row := range s.Migration.TopicRows {
				now = append(now, row.State)
			}
		}
		return s.Healthy && slices.Equal(now, states), fmt.Sprint(now, " ", s.Causes), errors.Join(err, m.target.alive())
	})
	if err != nil {
		return err
	}
	return m.typeAndShow(ctx, "link", "status", moveLink)
}
