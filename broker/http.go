package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/hawserio/hawser/broker/metrics"
	"github.com/hawserio/hawser/console"
	"github.com/hawserio/hawser/rest"
)

// httpPort is the HTTP port with the REST API, the console, metrics and health checks.
type httpPort struct {
	listener net.Listener
	server   *http.Server
}

var errStarting = errors.New("the broker is starting or stopping")

// portTaken explains what to do if another process uses the address.
func portTaken(err error, flag string) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("%w. Another program uses this port, possibly another hawser. Stop it, or set another address with %s", err, flag)
	}
	return err
}

// bindHTTP opens the HTTP port before the Kafka listeners, because they tell tools its address.
func (b *Broker) bindHTTP(context.Context) error {
	b.httpGuard = &guard{listener: httpListener, asked: true, secured: b.cfg.HTTP != "" &&
		b.values.Text("hawser.http.security.protocol") == "SSL"}
	if err := b.addGuard(b.httpGuard); err != nil {
		return fmt.Errorf("open the HTTP port: %w", err)
	}
	if b.cfg.HTTP == "" {
		return nil
	}
	listener, err := b.cfg.Machine.listen(b.cfg.HTTP)
	if err != nil {
		return portTaken(fmt.Errorf("open the HTTP port: %w", err), "--http")
	}
	b.http = &httpPort{listener: listener}
	scheme := "http://"
	if b.httpGuard.secured {
		scheme = "https://"
		b.http = &httpPort{listener: tls.NewListener(listener, b.httpGuard.config())}
	}
	b.onClose(func() error {
		if err := listener.Close(); !errors.Is(err, net.ErrClosed) {
			return err
		}
		return nil
	})
	if b.cfg.Settings[httpAdvertised] == "" {
		b.show(httpAdvertised, scheme+b.httpHost(listener.Addr()))
	}
	return nil
}

// httpAdvertised is the config where tools find the address of the HTTP port.
const httpAdvertised = "hawser.http.advertised"

// httpHost returns the host of the HTTP port. If it listens on all addresses, this is a name that other machines can use.
func (b *Broker) httpHost(bound net.Addr) string {
	host, port, err := net.SplitHostPort(bound.String())
	if ip := net.ParseIP(host); err != nil || ip == nil || !ip.IsUnspecified() {
		return bound.String()
	}
	if name, _, err := advertised(b.cfg.Advertise); err == nil && name != "" {
		return net.JoinHostPort(name, port)
	}
	name, err := os.Hostname()
	if err != nil || name == "" {
		name = "localhost"
	}
	return net.JoinHostPort(name, port)
}

func (b *Broker) openHTTP(context.Context) error {
	if b.http == nil {
		return nil
	}
	listener := b.http.listener
	routes := rest.Handler(b.backend.Serve(rest.Deps{
		Access: b.restAccess(b.listening), KnownHost: b.knownHost(),
		Owner: owner{b}, Closed: b.closed, IsSuperUser: b.isSuperUser, MachineLimits: b.linkLimits(),
		Metrics: metrics.Handler(b.metricsEnv()), MetricsAccess: b.metricsAccess(),
		Console: console.Handler(b.cfg.Pages), Profiles: b.values.Bool("hawser.http.profiles.enable"),
		Audit: b.recordCommand, Rehearsals: b.rehearsals(),
		Ready: func() error {
			if !b.Ready() {
				return errStarting
			}
			return nil
		},
		Restore:  b.restored(),
		Troubles: b.storeTroubles,
		Stalled:  b.stalled,
		Logger:   b.log,
	}))
	b.http.server = &http.Server{
		Handler: routes, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
	}
	go func() {
		if err := b.http.server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			b.failed <- fmt.Errorf("serve HTTP: %w", err)
		}
	}()
	b.onClose(func() error {
		stop, cancel := context.WithTimeout(context.Background(), drainTime)
		defer cancel()
		if err := b.http.server.Shutdown(stop); err != nil {
			return b.http.server.Close()
		}
		return nil
	})
	return nil
}
