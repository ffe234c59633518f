package push

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// adopt gives the link what deleted links and pushes have left in the histories of the topics. It returns the image with those records. A dry run
// does not store them.
func (e *execution) adopt(ctx context.Context) (*meta.Image, error) {
	of := func(img *meta.Image, topics []string) (changes []meta.Change) {
		for _, name := range topics {
			if topic, link := img.TopicByName(name), img.Links[e.id]; topic != nil && link != nil {
				changes = append(changes, outage.Adopt(img, link, topic, e.cmd.Verb != Create, e.login.Name)...)
			}
		}
		return changes
	}
	img := e.broker.Metadata.Image()
	if e.cmd.Verb != Failback && e.cmd.Verb != Create || len(of(img, e.cmd.Topics)) == 0 {
		return img, nil
	}
	if e.cmd.ValidateOnly {
		return img.With(of(img, e.cmd.Topics))
	}
	defer e.Wake()
	for rest := e.cmd.Topics; len(rest) > 0; {
		some := rest[:outage.Fitting(rest, stored.BatchMax/5, func(name string) any { return outage.Records(img, img.Links[e.id], img.TopicIDs[name]) })]
		rest = rest[len(some):]
		err := e.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return e.login.Store(img.Links[e.id], of(img, some)) })
		if err != nil {
			return nil, errcode.Local(fmt.Errorf("take over the records of a deleted link: %w", err))
		}
	}
	return e.broker.Metadata.Image(), nil
}

// newMirrors returns the changes that give new topics the record of a STOPPED mirror topic.
func (e *execution) newMirrors(img *meta.Image) (changes []meta.Change) {
	if e.cmd.Whole == nil || img == nil {
		return nil
	}
	for _, name := range e.cmd.Whole.New {
		if topic := img.TopicByName(name); topic != nil && img.Mirrors[topic.ID] == nil {
			changes = append(changes, meta.PutMirror(&meta.Mirror{Topic: topic.ID, Link: e.id, State: mirror.Stopped.String(), StateMs: topic.CreatedMs,
				SourceTopic: strings.TrimPrefix(name, e.link.Settings().Prefix), StartSpec: "earliest"}))
		}
	}
	return changes
}

func (e *execution) storeNewMirrors(ctx context.Context) error {
	for more := e.cmd.Whole != nil; more; {
		err := e.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			changes := e.newMirrors(img)
			more = len(changes) >= stored.BatchMax
			return e.login.Store(img.Links[e.id], changes[:min(len(changes), stored.BatchMax-1)])
		})
		if err != nil {
			return errcode.Local(fmt.Errorf("store the new topics of the failback: %w", err))
		}
	}
	return nil
}

// awaited names the topics of a deleted link that belong to this one.
func (r *Runner) awaited() (names []string) {
	img := r.broker.Metadata.Image()
	if img.Links[r.id] == nil {
		return nil
	}
	for id, is := range outage.Awaited(img, img.Links[r.id]) {
		if is {
			names = append(names, img.Topics[id].Name)
		}
	}
	slices.Sort(names)
	return names
}
