package broker

import (
	"context"
	"time"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/meta"
)

// closedIn is what is closed in one image of the metadata.
type closedIn struct {
	img *meta.Image
	set *closed.Set
}

// closed returns what callers without a credential may not use now. It is nil if the owner has made them super users.
func (b *Broker) closed() *closed.Set {
	img := b.meta.Image()
	if last := b.lastClosed.Load(); last != nil && last.img == img {
		return last.set
	}
	now := &closedIn{img: img}
	if !b.isAnonymousSuper() {
		now.set = closed.Of(img, b.anonymousTopics(), b.topicsOfGroup)
	}
	b.lastClosed.Store(now)
	return now.set
}

func (b *Broker) isAnonymousSuper() bool {
	return b.values.Text("authorizer.class.name") != "" && auth.ParseSuperUsers(b.values.Text("super.users"))[handler.Anonymous]
}

func (b *Broker) anonymousTopics() config.AnonymousTopics {
	return (&configs{b}).values().List(config.AnonymousTopicsKey)
}

// groupTime limits the wait for the coordinator of a group.
const groupTime = 3 * time.Second

func (b *Broker) topicsOfGroup(id string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), groupTime)
	defer cancel()
	return b.backend.TopicsOfGroup(ctx, id)
}

// noteFirstStart lets the check of a link tell whether an upgrade has closed that link. Without the note, the check only warns of more links, so
// a failure does not stop the start.
func (b *Broker) noteFirstStart(ctx context.Context) error {
	if closed.FirstStart(b.meta.Image(), 0) == nil {
		return nil
	}
	err := b.meta.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		return closed.FirstStart(img, time.Now().UnixMilli()), nil
	})
	if err != nil {
		b.log.Warn("cannot store the time of the first start", "error", err)
	}
	if b.closed().Any() {
		b.log.Warn("links with a login and their copies now need a credential. See 'Upgrade from 0.11' in CHANGELOG.md")
	}
	return nil
}

// aliasOf returns what the metrics show instead of a closed name. It is the same on all brokers, and cannot be guessed from a list of names.
func (b *Broker) aliasOf(name string) string { return "closed-" + b.keyed("name " + name)[:16] }
