// Package agent implements `hawser agent`. It runs beside any Kafka, and opens the connections of a link that cannot reach that Kafka. For any
// link, it can also write the copies of failbacks and pushes (ADR 0047), and offer the bootstrap address (ADR 0040).
// It stores nothing, so several agents can serve one link (ADR 0012).
package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/reverseconn"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
)

const (
	// checkEvery is how often the agent asks whether its link still exists, and retryEvery how often while something is wrong. The reversal of a
	// pair replaces the link, and hawser writes without the agent until that has found the new one.
	checkEvery = 3 * time.Second
	retryEvery = time.Second
	askMax     = 15 * time.Second
)

// Config says what an agent connects.
type Config struct {
	Link string
	// Source and Destination are link configs that say how to connect: to the Kafka beside the agent, and to hawser.
	Source, Destination map[string]string
	AllowWrites         bool
	Bootstrap           Bootstrap
	Logger              *slog.Logger
	Dial                func(ctx context.Context, network, address string) (net.Conn, error) // nil: net.Dialer
}

type agent struct {
	Config
	near, far    settings.Settings
	kafka, there *source.Cluster // the source and hawser

	opener *reverseconn.Opener // nil until the link was found
	id     kafka.TopicID       // of the opener's link
}

// Run serves the link until ctx ends. It returns only errors in the configs. It logs the others, and tries again.
func Run(ctx context.Context, cfg Config) (err error) {
	a := &agent{Config: cfg}
	if a.near, a.kafka, err = a.connect(cfg.Source); err != nil {
		return fmt.Errorf("use the configs of the source: %w", err)
	}
	defer a.kafka.Close()
	if a.far, a.there, err = a.connect(cfg.Destination); err != nil {
		return fmt.Errorf("use the configs of the destination: %w", err)
	}
	defer a.there.Close()
	defer func() { a.opener.Close() }()
	if cfg.Bootstrap.Listener != "" {
		offered, err := a.newAddress()
		if err != nil {
			return fmt.Errorf("offer the bootstrap address: %w", err)
		}
		var offering sync.WaitGroup
		defer offering.Wait()
		offering.Go(func() { offered.run(ctx) })
	}
	for said := "nothing"; ; {
		wait, now := checkEvery, ""
		if err := a.check(ctx); err != nil {
			wait, now = retryEvery, err.Error()
		}
		switch {
		case now == said || ctx.Err() != nil:
		case now == "":
			a.Logger.Info("the agent serves the link", "link", a.Link, "allow_writes", a.AllowWrites)
		default:
			a.Logger.Warn("the agent cannot serve the link, and keeps trying", "link", a.Link, "error", now)
		}
		said = now
		if !backoff.Sleep(ctx, wait) {
			return nil
		}
	}
}

func (a *agent) connect(configs map[string]string) (set settings.Settings, _ *source.Cluster, err error) {
	if err := config.Link.Check(configs); err != nil {
		return set, nil, err
	}
	for _, text := range config.LoginWarnings(configs) {
		a.Logger.Warn("a config has no effect", "why", text)
	}
	if set, err = settings.Read(a.Link, configs); err != nil {
		return set, nil, err
	}
	set.Source.Logger, set.Source.Security.OAuth.Allowed.All = a.Logger, true
	set.Source.Dial = a.Dial
	cluster, err := source.Dial(set.Source)
	return set, cluster, err
}

// check finds the link, and starts to open connections for it. While either cluster is down, an opener that runs keeps trying by itself.
func (a *agent) check(ctx context.Context) error {
	spec, err := a.findLink(ctx)
	switch {
	case errors.Is(err, errDirect) && a.Bootstrap.Listener != "":
		return nil
	case err != nil:
		return err
	case a.opener != nil && a.id == spec.LinkID:
		if problem := a.opener.Problem(); problem.Code != "" {
			return errors.New(problem.Text)
		}
		return nil
	}
	pinned := a.near.Source
	pinned.ClusterID = spec.Own
	local, err := source.Dial(pinned)
	if err != nil {
		return err
	}
	spec.Local = local
	// Without one response on record, a source that goes away would be reported as a wrong security.protocol, and fail the link.
	asking, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	if _, err := spec.Local.Probe(asking); err != nil {
		spec.Local.Close()
		return fmt.Errorf("reach the source: %w", err)
	}
	spec.Agent = &reverseconn.Agent{Writes: a.AllowWrites, Pass: func(to io.Writer, from io.ReadWriter) {
		var relay func(context.Context, []byte) error
		if a.AllowWrites {
			relay = func(ctx context.Context, frame []byte) error {
				response, err := local.AnswerRelay(ctx, frame)
				if err != nil {
					return fmt.Errorf("%w: %w", errRefused, err)
				}
				_, err = from.Write(response)
				return err
			}
		}
		if err := pass(ctx, to, from, relay); errors.Is(err, errRefused) {
			a.Logger.Warn("the agent has closed a connection", "link", a.Link, "error", err)
		}
	}}
	a.opener.Close()
	a.opener, a.id = reverseconn.Open(ctx, spec), spec.LinkID
	return nil
}

var errDirect = errors.New("the link connects directly, so it needs no connections. To write its failbacks or pushes, add --allow-writes. To " +
	"offer its bootstrap address, add --bootstrap-listener")

// findLink asks hawser for its link to the source.
func (a *agent) findLink(ctx context.Context) (spec reverseconn.Spec, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	own, err := a.kafka.Probe(ctx)
	if err != nil {
		return spec, fmt.Errorf("reach the source: %w", err)
	}
	other, err := a.there.Probe(ctx)
	if err != nil {
		return spec, fmt.Errorf("reach the destination: %w", err)
	}
	hello := protocol.HelloRequest{Link: protocol.LinkInfo{Name: a.Link}}
	body, err := a.there.Call(ctx, &protocol.Request{Ask: protocol.Ask{Key: protocol.Hello, Body: hello.Encode()}, Caller: own.ClusterID,
		Callee: other.ClusterID})
	var answer protocol.HelloAnswer
	if err == nil {
		answer, err = protocol.DecodeHelloAnswer(body)
	}
	create := fmt.Sprintf("'hawser link create %s --source-cluster %s --config connection.mode=INBOUND'", a.Link, own.ClusterID)
	switch {
	case kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed:
		return spec, fmt.Errorf("the destination refuses the agent. Add the agent's principal to the config %s of the link. If there is no link "+
			"yet, create it with %s: %w", settings.KeyAgents, create, err)
	case err != nil:
		return spec, fmt.Errorf("ask the destination for the link: %w", err)
	case answer.Link == nil:
		return spec, fmt.Errorf("the destination has no such link to this source. Create it with %s", create)
	case answer.Link.Connection != protocol.Inbound && answer.Link.Mode != protocol.Source:
		if !a.AllowWrites {
			return spec, errDirect
		}
	case answer.Link.Mode != protocol.Destination && answer.Link.Mode != config.ModePush:
		return spec, fmt.Errorf("the link on the destination cannot use an agent. Create one with %s", create)
	}
	return reverseconn.Spec{Link: a.Link, LinkID: answer.Link.ID, Own: own.ClusterID, RemoteID: other.ClusterID, Remote: a.there, Brokers: 1,
		Settings: a.far, Logger: a.Logger}, nil
}
