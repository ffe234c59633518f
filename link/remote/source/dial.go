package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"time"

	"github.com/hawserio/hawser/auth/stores"
)

// dialer opens connections. It replaces advertised addresses (bootstrap.address.map) and adds TLS. It resolves
// names for each connection, so that it finds a broker that has moved.
type dialer struct {
	base    func(ctx context.Context, network, address string) (net.Conn, error)
	mapped  map[string]string
	timeout func(address string) time.Duration
	done    func(address string, err error) // gets the result, for the next timeout
	names   func(ctx context.Context, address string) string
	buffer  int
	tls     *stores.ClientTLS // nil for plaintext
	hangs   *hangs            // nil unless Config.SkipsHung
}

func newDialer(cfg Config) (dialer, error) {
	d := dialer{base: cfg.Dial, mapped: maps.Clone(cfg.Map), buffer: cfg.ReceiveBuffer}
	p := &patience{first: cfg.DialTimeout, longest: max(cfg.DialTimeoutMax, cfg.DialTimeout)}
	d.timeout, d.done = p.of, p.note
	d.names = func(_ context.Context, address string) string { return address }
	if cfg.CanonicalNames {
		d.names = canonical{bootstrap: cfg.Bootstrap}.name
	}
	if d.base == nil {
		d.base = (&net.Dialer{KeepAlive: 30 * time.Second}).DialContext
	}
	var err error
	d.tls, err = cfg.Security.secured()
	return d, err
}

// open connects to a broker of the expected cluster.
func (c *Cluster) open(ctx context.Context, network, address string) (net.Conn, error) {
	if c.retired(address) {
		return nil, &Error{Class: Refused, Address: address, Err: errors.New("this broker has left the cluster, so it gets no login"),
			Hint: "Set bootstrap.servers to the present brokers."}
	}
	conn, err := c.dialer.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return c.identify(conn, address), nil
}

func (d dialer) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	configured := address
	ctx, cancel := context.WithTimeout(ctx, d.timeout(configured))
	defer cancel()
	defer func() { d.done(configured, err) }()
	address = d.names(ctx, address)
	target := address
	if to, ok := d.mapped[configured]; ok {
		target = to
	}
	conn, err = d.hangs.dial(ctx, configured, func(ctx context.Context) (net.Conn, error) { return d.connect(ctx, network, address, target) })
	if err != nil || d.tls == nil {
		return conn, err
	}
	return d.secure(ctx, conn, address)
}

// connect opens the TCP connection for an address. target is where bootstrap.address.map sends it.
func (d dialer) connect(ctx context.Context, network, address, target string) (net.Conn, error) {
	conn, err := d.base(ctx, network, target)
	if err != nil {
		if known, ok := errors.AsType[*Error](err); ok {
			return nil, known
		}
		class, hint := classOf(err)
		if class == Other || class == Auth {
			class = Refused
		}
		hint = cmp.Or(hint, hints[class])
		return nil, &Error{Class: class, Address: shown(address, target), Err: err, Hint: hint}
	}
	if tcp, ok := conn.(*net.TCPConn); ok && d.buffer > 0 {
		if err := tcp.SetReadBuffer(d.buffer); err != nil {
			conn.Close()
			return nil, &Error{Class: Other, Address: target, Err: fmt.Errorf("set the receive buffer to %d bytes: %w", d.buffer, err),
				Hint: "Check replica.socket.receive.buffer.bytes."}
		}
	}
	return conn, nil
}

// secure makes the TLS handshake. The certificate must match the advertised name, not the replaced one.
func (d dialer) secure(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	cfg, err := d.tls.Config(host)
	if err != nil {
		conn.Close()
		return nil, &Error{Class: TLS, Address: address, Err: err, Hint: hints[TLS]}
	}
	secured := tls.Client(conn, cfg)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		if timedOut(err) { // the broker hangs
			return nil, err
		}
		class, hint := TLS, hints[TLS]
		switch {
		case isTimeout(err) || ctx.Err() != nil:
			class, hint = Timeout, "The broker did not respond to the TLS handshake. Check that this listener uses TLS."
		case errors.Is(err, io.EOF):
			hint = "The broker closed the connection. Its listener may not use TLS. Check security.protocol and the port."
		}
		return nil, &Error{Class: class, Address: address, Err: fmt.Errorf("TLS handshake: %w", err), Hint: hint}
	}
	return secured, nil
}

func shown(address, target string) string {
	if address == target {
		return address
	}
	return address + " (mapped to " + target + ")"
}
