package undo

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// A release leaves a mark also where the source has no fence and no undo, because hawser may be about to create them (rule F22).

func newID() string {
	var random [4]byte
	_, _ = rand.Read(random[:]) // it never fails
	return aclplan.ReleaseID(time.Now().UnixMilli(), random)
}

// MarkLink is the release of a link that has no undo.
func MarkLink(ctx context.Context, c Cluster, link string) error {
	r := aclplan.Release{ID: newID(), Link: link}
	err := state(ctx, c, r.ACLs())
	if kafka.CodeOf(err) == kafka.SecurityDisabled {
		err = create(ctx, c, r.Marker(), 0)
	}
	if err != nil {
		return fmt.Errorf("the release cannot be stored, so keep hawser down: %w", err)
	}
	return nil
}

// Marks returns the releases that the ACLs show.
func (a Authority) Marks() (list []aclplan.Release) {
	for _, one := range a.ACLs {
		if !one.OfUndo() {
			continue
		}
		if r, is := aclplan.ReleaseOf(one.Resource); is {
			list = append(list, r)
		}
	}
	return list
}

// MarkTopics returns the releases of a source without an authorizer, where every client is an administrator.
func MarkTopics(ctx context.Context, target source.Target) (list []aclplan.Release, _ error) {
	topics, err := target.Topics(ctx, nil)
	for _, t := range topics {
		if r, is := aclplan.ReleaseOf(t.Name); is {
			list = append(list, r)
		}
	}
	return list, err
}
