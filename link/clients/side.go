// Package clients lets running Kafka clients change between the two clusters of a link. It decides which cluster they belong to, offers the
// bootstrap address that leads there, gives mirror topics the IDs of their sources, and tells the transaction coordinator what arriving producers
// have written. Package link runs it. The Kafka handlers redirect clients, with what package link tells them.
package clients

import (
	"context"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// lookEvery is how often work that has failed is repeated. The stages of a failback wake no link, so they are read more often.
	lookEvery         = time.Second
	lookEveryFailback = 50 * time.Millisecond
	// askMax limits a question to the other cluster.
	askMax = 2 * time.Second
)

// SideOf returns the cluster that a link sends clients to. It is NoSide if the link moves no clients, or has not decided yet.
func SideOf(link *meta.Link) apps.Side {
	if link == nil {
		return apps.NoSide
	}
	if set := settings.ClientsOf(link.Configs); set.Moves() {
		return sideFor(set, apps.Side(link.Clients))
	}
	return apps.NoSide
}

func sideFor(set settings.Clients, auto apps.Side) apps.Side {
	switch set.Target() {
	case config.TargetHere:
		return apps.SideHere
	case config.TargetSource:
		return apps.SideSource
	}
	return auto
}

// Decider stores the side of one link, on the broker that coordinates it. All brokers follow the stored side, also after a restart.
type Decider struct {
	Broker  *local.Broker
	Link    kafka.TopicID
	Courses *Courses
	// Call sends a private request to the other cluster.
	Call func(context.Context, protocol.Ask) ([]byte, error)
	// FindTransaction asks the other cluster for the coordinator of a transactional ID. It succeeds also if that is not ready yet.
	FindTransaction func(ctx context.Context, id string) error

	departing time.Time // since when the clients are being prepared for the source
	mustAsk   bool      // the source for its transaction log
}

// Run decides after each value of wake, until ctx ends.
func (d *Decider) Run(ctx context.Context, wake <-chan struct{}) {
	for {
		pause, err := d.decide(ctx)
		if err != nil && ctx.Err() == nil {
			d.Broker.Logger.Debug("cannot decide yet where clients go", "link_id", d.Link.String(), "error", err)
		}
		if !await(ctx, wake, pause) {
			return
		}
	}
}

// await waits for a value of wake, or for a time unless that is 0. It returns false when ctx ends.
func await(ctx context.Context, wake <-chan struct{}, pause time.Duration) bool {
	var later <-chan time.Time
	if pause > 0 {
		later = time.After(pause)
	}
	select {
	case <-ctx.Done():
	case <-wake:
	case <-later:
	}
	return ctx.Err() == nil
}

func (d *Decider) decide(ctx context.Context) (pause time.Duration, _ error) {
	img := d.Broker.Metadata.Image()
	link := img.Links[d.Link]
	if link == nil || link.Clients == "" && !settings.ClientsOf(link.Configs).Moves() {
		return 0, nil
	}
	facts, failingBack := factsOf(img, link)
	pause = lookEvery
	if failingBack {
		pause = lookEveryFailback
	}
	set, mirrored := settings.ClientsOf(link.Configs), false
	if facts.MustAsk() && set.Target() == config.TargetAuto {
		var err error
		if mirrored, err = d.isMirrored(ctx); err != nil {
			return pause, err
		}
	}
	side := sideFor(set, facts.Side(mirrored))
	if facts.Before == apps.SideHere && side == apps.SideSource && set.Target() == config.TargetAuto && !d.mayDepart(ctx, img, link) {
		return dismissEvery, nil
	}
	d.departing = time.Time{}
	if side == facts.Before {
		return pause, nil
	}
	return pause, d.store(ctx, link, facts, side)
}

func factsOf(img *meta.Image, link *meta.Link) (facts apps.ClientFacts, failingBack bool) {
	facts = apps.ClientFacts{Before: apps.Side(link.Clients), TwoWay: settings.Bidirectional(link)}
	for id, rec := range img.Mirrors {
		if topic := img.Topics[id]; rec.Link != link.ID || topic == nil || kafka.IsInternal(topic.Name) || stored.LeftOut(img, rec) {
			continue
		}
		failingBack = failingBack || stored.FailingBack(img, id)
		switch stored.SideOf(img, rec) {
		case apps.SideHere:
			facts.Here++
		case apps.SideSource:
			facts.Source++
		default:
			facts.Moving++
		}
	}
	if stored.Released(img, link.ID) {
		facts = apps.ClientFacts{Before: facts.Before, Source: facts.Here + facts.Source + facts.Moving}
	}
	return facts, failingBack
}

// isMirrored asks whether the other cluster mirrors topics of this one. Otherwise, each cluster could send its clients to the other after a
// reversal of some topics.
func (d *Decider) isMirrored(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	body, err := d.Call(ctx, protocol.Ask{Key: protocol.DescribeMirrors, Body: protocol.MirrorsRequest{}.Encode()})
	if err != nil {
		return false, err
	}
	answer, err := protocol.DecodeMirrorsAnswer(body)
	return len(answer.Mirrors) > 0, err
}

// store stores a side, unless what it follows from has changed meanwhile.
func (d *Decider) store(ctx context.Context, read *meta.Link, facts apps.ClientFacts, side apps.Side) error {
	var changes []meta.Change
	err := d.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		changes = nil
		if now, _ := factsOf(img, read); img.Links[d.Link] == read && now == facts {
			next := *read
			next.Clients = string(side)
			changes = []meta.Change{meta.PutLink(&next)}
		}
		return changes, nil
	})
	if err == nil && changes != nil {
		d.Broker.Events.Emit(event.ClientsMoved{Link: read.Name, To: string(side)})
	}
	return err
}
