package backend

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/rest/api"
)

// linkTime bounds a command to a link of another broker. It may connect to the other cluster. A broker that dies meanwhile ends it earlier.
const linkTime = time.Minute

var errLinkMoving = kafka.Errorf(kafka.NotCoordinator, "The link is moving to another broker. Try again.")

// linkAsked is a call about a link. Each method uses the fields that it needs.
type linkAsked struct {
	ID           kafka.TopicID      `json:",omitzero"` // of the link, if only its coordinator may answer
	Link         string             `json:",omitempty"`
	Links        []string           `json:",omitempty"` // by name
	Topic        string             `json:",omitempty"`
	Status       string             `json:",omitempty"`
	Force        bool               `json:",omitempty"`
	ValidateOnly bool               `json:",omitempty"`
	Changes      []link.AlterConfig `json:",omitempty"`
	Spec         *link.MirrorSpec   `json:",omitempty"`
	Command      *link.Command      `json:",omitempty"`
	Push         *push.Command      `json:",omitempty"`
	Fence        *fence.Command     `json:",omitempty"`
	Trial        *push.TrialCommand `json:",omitempty"`
	Protect      *protect.Request   `json:",omitempty"`
	Switch       *protect.Command   `json:",omitempty"`
	Follow       *api.FollowRequest `json:",omitempty"`
	Repair       *replay.Repair     `json:",omitempty"`
	Refresh      bool               `json:",omitempty"`
	Principal    string             `json:",omitempty"`
	Request      *protocol.Request  `json:",omitempty"`
}

// topics lists the topics of this cluster that a call names.
func (a linkAsked) topics() []string {
	switch {
	case a.Command != nil:
		return a.Command.Topics
	case a.Push != nil:
		return a.Push.Topics
	case a.Repair != nil:
		return a.Repair.Topics
	}
	return []string{a.Topic}
}

// linkCall is a question or a command that the broker answers which coordinates the link.
type linkCall[T any] struct {
	b       *Backend
	name    string // between brokers. It always keeps its meaning
	changes bool   // it changes metadata, and returns when all brokers know them
	here    func(context.Context, linkAsked) (T, error)
}

// linkAnswer is the answer of another broker. Failed is an error that REST shows by its kind.
type linkAnswer[T any] struct {
	Value  T
	Failed *link.Error `json:",omitempty"`
}

func (c linkCall[T]) addTo(methods peers.Methods) { methods[c.name] = peers.On(c.answer) }

func (c linkCall[T]) answer(ctx context.Context, asked linkAsked) (answer linkAnswer[T], err error) {
	if !asked.ID.IsZero() && (c.b.Router.CoordinatorOf(asked.ID.String()) != c.b.Router.Self || !c.b.Metadata.Registration().Alive()) {
		// Its metadata may be old, and the other cluster decides about a reversal by the answer.
		return answer, errLinkMoving
	}
	if asked.Link != "" {
		c.b.Links.AwaitStart(ctx, asked.Link)
	}
	answer.Value, err = c.here(ctx, asked)
	if c.changes {
		c.b.Router.Announce(ctx)
	}
	if errors.As(err, &answer.Failed) {
		return answer, nil
	}
	return answer, err
}

// ask has the coordinator of the link answer a user. For a link that does not exist or is hidden, this broker says so.
func (c linkCall[T]) ask(ctx context.Context, asked linkAsked) (none T, _ error) {
	if err := c.b.Links.RefuseHidden(asked.Link, asked.topics()...); err != nil {
		return none, err
	}
	if id, is := c.b.Metadata.Image().LinkIDs[asked.Link]; is && c.b.Router.View != nil {
		return c.askFor(ctx, id, asked)
	}
	return c.here(ctx, asked)
}

// askFor is ask for the ID of a link.
func (c linkCall[T]) askFor(ctx context.Context, id kafka.TopicID, asked linkAsked) (T, error) {
	if c.b.Router.View == nil {
		return c.here(ctx, asked)
	}
	ctx, cancel := routing.WithDefaultTimeout(ctx, linkTime)
	defer cancel()
	asked.ID = id
	answer, err := routing.OnLeader(ctx, c.b.Router, c.b.Router.OffsetsPartitionOf(id.String()), c.name, asked, c.answer)
	if answer.Failed != nil {
		return answer.Value, answer.Failed
	}
	return answer.Value, err
}

// askSoon is ask for questions of REST that have no context of their own.
func (c linkCall[T]) askSoon(asked linkAsked) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), routing.CallTime)
	defer cancel()
	return c.ask(ctx, asked)
}

// askAll has the coordinator of each link answer, once for all that it coordinates. unknown has the reason for each link without an answer.
func askAll[T any](ctx context.Context, c linkCall[[]T], asked linkAsked) (list []T, unknown map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, routing.CallTime)
	defer cancel()
	var by map[int32]linkAsked
	ids := c.b.Metadata.Image().LinkIDs
	_ = c.b.Router.WhileMoving(ctx, func() (moving error) {
		by, unknown = map[int32]linkAsked{}, map[string]string{}
		for _, name := range asked.Links {
			node := c.b.Router.CoordinatorOf(ids[name].String())
			if node < 0 {
				unknown[name], moving = *kafka.MessageOf(errLinkMoving), errLinkMoving
				continue
			}
			one := asked
			one.Links = append(by[node].Links, name)
			by[node] = one
		}
		return moving
	})
	answers, failed := routing.OnEach(ctx, c.b.Router, by, c.name, c.answer)
	for node, err := range failed {
		for _, name := range by[node].Links {
			unknown[name] = *kafka.MessageOf(err)
		}
	}
	for _, answer := range answers {
		list = append(list, answer.Value...)
	}
	return list, unknown
}
