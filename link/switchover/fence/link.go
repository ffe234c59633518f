package fence

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The fence of a whole link names its undo, and has the DENYs by pattern. They close new topics, and serve as the lock of the others (rule F20).

// Closed returns the fences of topics that are to stay, and those that are being lifted. That of a moved topic counts only if it brings an undo.
func (k *Keeper) Closed(img *meta.Image) (staying, lifting []*meta.Fence) {
	for _, f := range k.fences(img) {
		if lifts(img, f) {
			lifting = append(lifting, f)
		} else if f.Undo != "" || !OfMoved(img, f) {
			staying = append(staying, f)
		}
	}
	return staying, lifting
}

// OfMoved reports whether the topic of a fence has moved here for good before the outage. It stays live here, so a release leaves that fence.
func OfMoved(img *meta.Image, f *meta.Fence) bool {
	topic, rec, link, s := img.Topics[f.Topic], img.Mirrors[f.Topic], img.Links[f.Link], img.Switchovers[f.Link]
	if topic == nil || rec == nil || link == nil || s == nil || rec.StateMs >= s.FailoverMs {
		return false
	}
	return !stored.NewMirror(rec, topic).State.Live() && !inFailback(img, f) && readiness.SplitOff(settings.Acknowledged(link), topic.Name)
}

// Patterns returns the DENYs by pattern that a link has stored.
func Patterns(img *meta.Image, link kafka.TopicID) []plan.ACL {
	if f := stored.LinkFence(img, link); f != nil {
		return aclsOf(f)
	}
	return nil
}

// StoreLink stores the fence of the link, unless it is so already. It takes over what the fences of a deleted link have brought.
func (k *Keeper) StoreLink(ctx context.Context, undo, login string, patterns []plan.ACL) error {
	next := &meta.Fence{Link: k.Link, Name: meta.AllTopics, State: string(plan.Fenced), Undo: undo, Login: login, ACLs: withACLs(nil, patterns...)}
	heirs := slices.DeleteFunc(k.fences(k.Broker.Metadata.Image()), func(f *meta.Fence) bool { return f.Undo == "" })
	for _, f := range heirs {
		next.ACLs = withACLs(next.ACLs, stored.PlanACLs(f.Patterns)...)
	}
	err := k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if old := stored.LinkFence(img, k.Link); old != nil && old.Undo == undo && old.Login == login && slices.Equal(old.ACLs, next.ACLs) {
			return nil, nil
		}
		return logins.Login{}.Store(img.Links[k.Link], []meta.Change{meta.PutFence(next)})
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store the fence: %w", err))
	}
	_, err = k.storeFences(ctx, heirs, func(f *meta.Fence) bool {
		f.Undo = ""
		f.Patterns = nil
		return true
	})
	return err
}

// ForgetLink removes the record of that fence.
func (k *Keeper) ForgetLink(ctx context.Context) error {
	return k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if f := stored.LinkFence(img, k.Link); f != nil {
			return []meta.Change{meta.DeleteFence(f)}, nil
		}
		return nil, nil
	})
}
