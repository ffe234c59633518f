package market

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// mover is the operator of a migration. It knows which service reads and writes which topic, and learns all else from the status.
type mover struct {
	*estate
	dice *rand.Rand
	wave []*service // stopped, and not started yet
	done bool
}

func (o *mover) mayLag() {
	if o.dice.IntN(3) == 0 {
		o.Lag(time.Duration(5+o.dice.IntN(60)) * time.Second)
	}
}

// turn looks at the status once, and takes the next step. The link is deleted only at the last, when no team adds topics any more.
func (o *mover) turn(last bool) {
	o.Pause()
	o.work()
	status, screen := o.Status()
	switch {
	case status.Migration == nil:
	case o.OtherDefaults && strings.HasPrefix(status.NextCommand, "hawser link check"):
		o.Type(status.NextCommand + " --acknowledge CONFIG_DIFFERS")
	case len(o.wave) > 0:
		o.moveWave(*status.Migration, screen)
	case slices.ContainsFunc(o.services, staysYet):
		o.stopWave()
	case last && strings.HasPrefix(status.NextCommand, "hawser link delete"):
		o.Type(status.NextCommand)
		o.done = true
	}
}

func staysYet(s *service) bool { return !s.moved }

// stopWave chooses the smallest of some waves. With a service go the topics that it writes, and so all their writers and the readers that are left.
func (o *mover) stopWave() {
	left := slices.DeleteFunc(slices.Clone(o.services), func(s *service) bool { return s.moved })
	for range 3 {
		wave := []*service{oneOf(o.dice, left...)}
		for i := 0; i < len(wave); i++ {
			for _, s := range left {
				if t := wave[i].output; t != nil && (s.input == t || s.output == t) && !slices.Contains(wave, s) {
					wave = append(wave, s)
				}
			}
		}
		if o.wave == nil || len(wave) < len(o.wave) {
			o.wave = wave
		}
	}
	for _, s := range o.wave {
		o.Note("the operator stops %s", s.name)
		s.at = nil
		if s.input != nil {
			o.Members(s.name, s.input.name, false)
		}
	}
}

func (o *mover) moveWave(m api.Migration, screen string) {
	var topics []string
	for _, s := range o.wave {
		waits := slices.Contains(m.GroupsOnSource, s.name) || s.hasCommitted && s.at == nil && !slices.Contains(m.OffsetsArrived, s.name)
		if waits || s.input != nil && slices.Contains(m.NotMirrored, s.input.name) {
			return
		}
		if s.output != nil && !slices.Contains(topics, s.output.name) {
			topics = append(topics, s.output.name)
		}
	}
	if !strings.Contains(screen, "first promote those topics") { // then nothing tells the operator to wait
		o.start(func(s *service) bool { return s.hasCommitted })
		o.work()
	}
	if slices.ContainsFunc(topics, func(name string) bool { return !slices.Contains(m.CanMove, name) }) {
		return
	}
	if len(topics) > 0 {
		o.Type("hawser mirror promote " + strings.Join(topics, " ") + " --link prod --wait")
	}
	for _, s := range o.wave {
		s.moved = true
		if s.output != nil {
			s.output.at = o.Destination()
		}
	}
	o.start(func(*service) bool { return true })
	o.wave = nil
}

func (o *mover) start(which func(*service) bool) {
	for _, s := range o.wave {
		if s.at == nil && which(s) {
			o.Note("the operator starts %s", s.name)
			s.at = o.Destination()
		}
	}
}
