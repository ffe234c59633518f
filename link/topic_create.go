package link

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// This file connects package create to the commands and to the tasks of a link.

// creatingLink implements create.Link and task.Topics.
type creatingLink struct{ *runner }

func (l creatingLink) Limits() fetchplan.Limits { return l.partitions.Limits() }

func (l creatingLink) FetchAncestors(ctx context.Context, topic string, id kafka.TopicID) []meta.Ancestor {
	return l.roles.FetchAncestors(ctx, topic, id)
}

func (l creatingLink) CaughtUpOnce(ctx context.Context, mirrors []stored.Mirror) []stored.Mirror {
	return l.partitions.CaughtUpOnce(ctx, mirrors)
}

func (l creatingLink) Widen(ctx context.Context, id kafka.TopicID, partitions int32) error {
	return l.creation.Widen(ctx, id, partitions)
}

func (l creatingLink) CreateMirror(ctx context.Context, source string) error {
	spec := MirrorSpec{SourceTopic: source, MirrorTopic: l.remote.Settings().Prefix + source, Auto: true, AppearedMs: l.tasks.AppearedMs(source),
		HasAppeared: l.tasks.HasAppeared(source)}
	c, err := l.ls.creationOf(l.name)
	if err == nil {
		_, err = c.Create(ctx, spec) // Links.CreateMirror also describes the topic, and that looks at all others
	}
	return err
}

// creationOf returns the part of a link that creates its mirror topics.
func (ls *Links) creationOf(link string) (*create.Mirrors, error) {
	_, rec, err := ls.named(link)
	if err != nil {
		return nil, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return nil, failure.NotRunning(link)
	}
	return r.creation, nil
}

// CreateMirror creates a mirror topic.
func (ls *Links) CreateMirror(ctx context.Context, link string, spec MirrorSpec) (MirrorInfo, error) {
	c, err := ls.creationOf(link)
	if err != nil {
		return MirrorInfo{}, err
	}
	made, err := c.Create(ctx, spec)
	switch {
	case err != nil:
		return MirrorInfo{}, err
	case spec.ValidateOnly:
		return MirrorInfo{Link: link, Topic: made.Topic.Name, SourceTopic: made.Mirror.SourceTopic, Partitions: made.Topic.Partitions}, nil
	}
	return ls.Mirror(link, made.Topic.Name)
}

// ValidateMirror returns the topic that CreateMirror would create.
func (ls *Links) ValidateMirror(ctx context.Context, link string, spec MirrorSpec) (*meta.Topic, error) {
	c, err := ls.creationOf(link)
	if err != nil {
		return nil, err
	}
	spec.ValidateOnly = true
	made, err := c.Create(ctx, spec)
	if err != nil {
		return nil, err
	}
	return made.Topic, nil
}

// SourceTopics lists the topics of a link's source cluster by name.
func (ls *Links) SourceTopics(ctx context.Context, link string) ([]SourceTopic, error) {
	c, err := ls.creationOf(link)
	if err != nil {
		return nil, err
	}
	return c.SourceTopics(ctx)
}
