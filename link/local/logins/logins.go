// Package logins has the credentials with which failbacks, pushes and fences change the other cluster, and their connections.
package logins

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Login says with which credentials the other cluster is used. The zero value means those of the link.
type Login struct {
	Name    string            `json:",omitempty"` // of a secret of the link
	Configs map[string]string `json:",omitempty"` // of a command that is not stored yet
}

// Connect returns a connection to the other cluster of the link. The caller does not close it.
type Connect func(Login) (source.Target, error)

// Choose picks the credentials of a command: its own, else those that the link has stored for this, else the link's. The result has the configs,
// and the name under which Store stores them.
func Choose(b *local.Broker, link kafka.TopicID, own map[string]string) Login {
	if len(own) > 0 {
		return Login{settings.LoginName(b.NewID().String()), own}
	}
	if admin := settings.Admin(b.Metadata.Image().Links[link]); admin != nil {
		return Login{settings.AdminLogin, admin}
	}
	return Login{}
}

// Replaces reports whether chosen credentials replace those that a push or fence has. Only naming none does not.
func (l Login) Replaces(name string) bool {
	return l.Name != "" && (l.Name != settings.AdminLogin || name == "" || name == l.Name)
}

// Store adds chosen credentials to their link, in the transaction of the records that use them.
func (l Login) Store(link *meta.Link, changes []meta.Change) ([]meta.Change, error) {
	switch {
	case link == nil:
		return nil, errors.New("the link was deleted")
	case len(changes) == 0:
		return nil, nil
	case l.Name == "" || link.Secrets[l.Name].Reveal() != "":
		return append(changes, meta.KeepLink(link.ID)), nil
	}
	next, err := settings.WithLogin(link, l.Name, l.Configs)
	if err != nil {
		return nil, err
	}
	return append(changes, meta.PutLink(next)), nil
}

// Forget removes the credentials of commands whose pushes have all ended, and whose fences are lifted.
func Forget(ctx context.Context, b *local.Broker, id kafka.TopicID, name string) {
	without := func(img *meta.Image) *meta.Link {
		link := img.Links[id]
		if link == nil {
			return nil
		}
		next := *link
		next.Secrets = maps.Clone(link.Secrets)
		maps.DeleteFunc(next.Secrets, func(name string, _ meta.Secret) bool {
			s := img.Switchovers[id]
			kept := name == settings.AdminLogin && (s == nil || !s.ForgetAdmin || pushplan.Step(s.Step).Open())
			return settings.IsLogin(name) && !kept && !stored.UsesLogin(img, id, name)
		})
		if len(next.Secrets) == len(link.Secrets) {
			return nil
		}
		return &next
	}
	if without(b.Metadata.Image()) == nil {
		return
	}
	err := b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if next := without(img); next != nil {
			return []meta.Change{meta.PutLink(next)}, nil
		}
		return nil, nil
	})
	if err != nil && ctx.Err() == nil {
		b.Logger.Warn("cannot remove the credentials of a failback yet", "link", name, "error", err)
	}
}

// Principal returns the name of some credentials on the other cluster, or "" if it is unknown. Without configs, they are the link's. It asks that
// cluster unless the configs are sure.
func (connect Connect) Principal(ctx context.Context, link *meta.Link, configs map[string]string) string {
	const askMax, tries = 10 * time.Second, 3
	name, sure := settings.Principal(link, configs)
	if sure {
		return name
	}
	target, err := connect(Login{Configs: configs})
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	for range tries {
		if told, err := target.Principal(ctx); err == nil {
			return cmp.Or(told, name)
		}
		if _, err := target.Probe(ctx); err != nil {
			return "" // a wrong name would make a lock keep hawser itself out
		}
	}
	return name // it answers other requests, so it cannot tell
}
