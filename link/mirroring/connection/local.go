package connection

import (
	"context"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
)

// Local is this cluster, as it introduces itself to others and connects to them.
type Local struct {
	*local.Broker
	Version string // hawser's
	Dial    func(source.Config) (source.Client, error)
	// Listener finds one of this cluster's own listeners; nil if links cannot open reverse connections.
	Listener func(name, protocol string) (Listener, error)
	// State is the link_state of a link.
	State func(link kafka.TopicID) string
}

// Listener is one of this cluster's own listeners, as a link reaches it.
type Listener struct {
	Advertised string // host:port as clients are told
	Dial       string // host:port that reaches it from here
}

// Self describes this cluster to another one.
func (l *Local) Self(img *meta.Image) protocol.Self {
	return protocol.Self{Incarnation: img.Cluster.Incarnation, ProducerPrefix: int32(img.Cluster.ProducerPrefix), Version: l.Version}
}

// Link is a link of this cluster as the other cluster may see it.
func (l *Local) Link(rec *meta.Link) protocol.LinkInfo {
	groups := ""
	if settings.IsTrue(rec.Configs[settings.KeyOffsetSync]) {
		groups = rec.Configs[settings.KeyGroupFilters]
	}
	return protocol.LinkInfo{
		Groups: groups,
		Name:   rec.Name, ID: rec.ID, Mode: settings.ModeOf(rec.Configs), Connection: settings.ConnectionOf(rec.Configs),
		Prefix: settings.PrefixOf(rec.Configs), Remote: rec.RemoteClusterID, State: l.State(rec.ID),
	}
}

// Hello asks the other cluster who it is, and about the link there. It refuses a copy of this cluster.
func (l *Local) Hello(ctx context.Context, src source.Client, rec *meta.Link) (protocol.HelloAnswer, error) {
	img := l.Metadata.Image()
	ask := protocol.HelloRequest{Self: l.Self(img), Link: l.Link(rec)}
	body, err := src.Call(ctx, &protocol.Request{Ask: protocol.Ask{Key: protocol.Hello, Body: ask.Encode()}, Link: rec.ID, Caller: img.Cluster.ID,
		Callee: rec.RemoteClusterID})
	if err != nil {
		return protocol.HelloAnswer{}, err
	}
	answer, err := protocol.DecodeHelloAnswer(body)
	if err != nil {
		return answer, fmt.Errorf("read %s: %w", protocol.Hello.Name(), errcode.Malformed(err))
	}
	return answer, distinct(ask.Self, answer.Self, rec.RemoteClusterID)
}

// distinct refuses a cluster that is a copy of this one (rule P3): it assigns the same producer ids.
func distinct(own, other protocol.Self, id string) error {
	const remedy = "One of them is a copy of the other. Start the copy once with --from-copy."
	switch {
	case own.Incarnation == other.Incarnation:
		return &errcode.WrongClusterError{Text: fmt.Sprintf("Cluster %s has the same incarnation id, %s, as this cluster. %s", id, own.Incarnation, remedy)}
	case own.ProducerPrefix == other.ProducerPrefix:
		return &errcode.WrongClusterError{Text: fmt.Sprintf("Cluster %s assigns producer ids with the same prefix, %d, as this one. %s", id,
			own.ProducerPrefix, remedy)}
	}
	return nil
}

// Connect connects to this cluster's own listener, for a link that opens reverse connections.
func (l *Local) Connect(set settings.Settings) (source.Client, error) {
	if l.Listener == nil {
		return nil, errors.New("this cluster has no listener that a link could use")
	}
	own, err := l.Listener(set.Local.Listener, set.Local.Source.Security.Protocol)
	if err != nil {
		return nil, err
	}
	cfg := set.Local.Source
	cfg.Bootstrap, cfg.Map = []string{own.Advertised}, map[string]string{own.Advertised: own.Dial}
	cfg.Logger, cfg.ClusterID = l.Logger, l.Metadata.Image().Cluster.ID
	return l.Dial(cfg)
}
