package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/rest/api"
)

// probeTime limits each request that finds out what a listener needs.
const probeTime = 5 * time.Second

// mechanisms are the SASL mechanisms of the command line, in the order in which it tries them.
var mechanisms = []string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}

// saslOption returns the login with one of the mechanisms, or nil for another name.
func saslOption(mechanism, user, password string) kgo.Opt {
	switch mechanism {
	case "PLAIN":
		return kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism())
	case "SCRAM-SHA-256":
		return kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())
	case "SCRAM-SHA-512":
		return kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
	}
	return nil
}

// userOptions returns how to connect as --user. No file says what the listener needs, so it asks the listener. If no broker responds, it
// returns no options, and the caller's own request explains why.
func (d *endpoint) userOptions(ctx context.Context, seeds []string) ([]kgo.Opt, error) {
	settings, err := d.flagTLS()
	if err != nil {
		return nil, err
	}
	config, err := clientTLS(settings)
	if err != nil {
		return nil, err
	}
	for _, seed := range seeds {
		for _, transport := range [][]kgo.Opt{nil, {kgo.DialTLSConfig(config)}} {
			opts := append([]kgo.Opt{kgo.SeedBrokers(seed), kgo.ClientID(api.CLIClientID)}, transport...)
			offered, err := offeredMechanisms(ctx, opts)
			if err != nil {
				continue
			}
			if len(offered) == 0 {
				return transport, nil // only the HTTP port needs the user
			}
			login, err := d.findLogin(ctx, opts, offered, transport != nil || isLoopback(seed))
			if err != nil {
				return nil, fmt.Errorf("cannot log in to Kafka at %s as user %q: %w", seed, d.user, err)
			}
			return append(transport, login), nil
		}
	}
	return nil, nil
}

// offeredMechanisms returns the SASL mechanisms of a listener. It has none if it does not authenticate.
func offeredMechanisms(ctx context.Context, opts []kgo.Opt) (offered []string, err error) {
	err = probe(ctx, opts, func(ctx context.Context, c *kgo.Client) error {
		rq := kmsg.NewPtrSASLHandshakeRequest()
		rq.Mechanism = mechanisms[0]
		resp, err := rq.RequestWith(ctx, c.SeedBrokers()[0])
		if err == nil {
			offered = resp.SupportedMechanisms
		}
		return err
	})
	return offered, err
}

// findLogin returns the first login that the listener accepts. A user can have a password for only some mechanisms. PLAIN reveals the password,
// so it needs a private connection.
func (d *endpoint) findLogin(ctx context.Context, opts []kgo.Opt, offered []string, private bool) (kgo.Opt, error) {
	user, password := d.login()
	failed := fmt.Errorf("the listener has only the mechanisms %s. Set security.protocol and sasl.mechanism in --command-config", strings.Join(offered, ", "))
	for _, name := range mechanisms {
		if !slices.Contains(offered, name) {
			continue
		}
		if name == "PLAIN" && !private {
			return nil, errors.New("no SCRAM login succeeded, and PLAIN would send the password unencrypted. Check the password. To use PLAIN, " +
				"set it in --command-config")
		}
		login := saslOption(name, user, password)
		err := probe(ctx, append(slices.Clone(opts), login), func(ctx context.Context, c *kgo.Client) error { return c.Ping(ctx) })
		if err == nil {
			return login, nil
		}
		failed = fmt.Errorf("%w. Check the user and %s", err, envPassword)
	}
	return nil, failed
}

func probe(ctx context.Context, opts []kgo.Opt, ask func(context.Context, *kgo.Client) error) error {
	c, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	return ask(ctx, c)
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address) // seedsOf has checked it
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
