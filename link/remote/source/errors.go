package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

// Class is the kind of a connection error. Use errors.As with *Error.
type Class string

// The classes, as in link_error of the REST API.
const (
	Unresolvable Class = "UNRESOLVABLE_BOOTSTRAP_ERROR"
	Refused      Class = "BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR"
	Timeout      Class = "TIMEOUT_ERROR"
	Auth         Class = "AUTHENTICATION_ERROR"
	TLS          Class = "TLS_ERROR"
	OtherCluster Class = "MISCONFIGURATION_ERROR" // another cluster than the expected one has responded
	Other        Class = "UNKNOWN"
)

// Error describes a failed connection: the class, the address, the cause, and what to do.
type Error struct {
	Class   Class
	Address string
	Hint    string
	Err     error
}

// Error returns the complete text.
func (e *Error) Error() string {
	var b strings.Builder
	if e.Address != "" {
		b.WriteString(e.Address + ": ")
	}
	b.WriteString(e.Err.Error())
	if e.Hint != "" {
		return strings.TrimRight(b.String(), ".?") + ". " + e.Hint
	}
	return b.String()
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Fault returns the fault that a fetcher shows for the error.
func (e *Error) Fault() fetchplan.Fault {
	switch e.Class {
	case Auth, TLS:
		return fetchplan.SourceAuth
	default:
		return fetchplan.SourceUnreachable
	}
}

var hints = map[Class]string{
	Unresolvable: "Check the host name in bootstrap.servers and the DNS settings of this machine.",
	Refused:      "Check that the broker is running, and check its port and firewalls.",
	Timeout:      "Check the address, firewalls and the load of that cluster. request.timeout.ms sets the timeout.",
	Auth:         "Check sasl.mechanism and sasl.jaas.config, and that the user exists on that cluster.",
	OtherCluster: "Nothing is mirrored from it. The link continues when the expected cluster responds again. Check bootstrap.servers, DNS and " +
		"load balancers.",
	TLS: "Check security.protocol, the ssl.truststore and ssl.keystore configs, and the names and dates in the certificate.",
}

// classify converts an error of the client library or the network to an *Error. It returns errors of the
// protocol, and the cancellation by the caller, unchanged.
func (c *Cluster) classify(err error, address string) error {
	if err == nil {
		c.greeted.Store(true)
		return nil
	}
	if errors.Is(err, context.Canceled) && c.ctx.Err() == nil {
		return err
	}
	if known, ok := errors.AsType[*Error](err); ok {
		c.noteDenied(known)
		return known
	}
	if errors.Is(err, kgo.ErrClientClosed) {
		return c.interrupted(address)
	}
	class, hint := classOf(err)
	if hungUp(err) && (c.greeted.Load() || len(c.remembered()) > 0) {
		// A connection with these addresses and this protocol has worked before, if only before a restart. So authentication is not the problem.
		// A broker is stopping, or a load balancer without a broker accepts connections.
		class, hint = Refused, "The broker closed the connection immediately, but it has responded before. "+hints[Refused]
	}
	if class == Other {
		if ke, ok := errors.AsType[*kerr.Error](err); ok {
			return kafka.Errorf(kafka.ErrorCode(ke.Code), "%s, %s: %s", c.side(), address, ke.Description)
		}
	}
	hint = cmp.Or(hint, hints[class])
	e := &Error{Class: class, Address: address, Err: err, Hint: hint}
	c.noteDenied(e)
	return e
}

func (c *Cluster) side() string {
	if c.cfg.IsTarget {
		return "target"
	}
	return "source"
}

// interrupted returns the error for a request whose client was closed while it ran.
func (c *Cluster) interrupted(address string) *Error {
	if c.ctx.Err() != nil {
		return errClosed
	}
	return &Error{Class: Timeout, Address: address, Hint: hints[Timeout],
		Err: errors.New("the connection was closed because another request timed out or the broker left its cluster")}
}

// silent reports whether a broker closed the connection after the first request, as it does if it requires
// authentication.
func silent(err error) bool {
	var firstEOF *kgo.ErrFirstReadEOF
	return errors.As(err, &firstEOF)
}

// hungUp reports whether a broker closed the connection without a response.
func hungUp(err error) bool {
	var firstEOF *kgo.ErrFirstReadEOF
	return errors.As(err, &firstEOF) && !isAuth(firstEOF.Unwrap()) && !isTLS(firstEOF.Unwrap())
}

func classOf(err error) (Class, string) {
	var dns *net.DNSError
	switch {
	case errors.As(err, &dns):
		if dns.IsTimeout {
			return Timeout, ""
		}
		return Unresolvable, ""
	case isAuth(err) && silent(err):
		return Auth, "The listener of the broker requires authentication. Set security.protocol to SASL_SSL or SASL_PLAINTEXT, " +
			"sasl.mechanism and sasl.jaas.config."
	case isAuth(err):
		return Auth, ""
	case isTLS(err):
		return TLS, ""
	case strings.Contains(err.Error(), "'HTTP' in ascii"): // the client library says so in words only
		return Refused, "An HTTP server responds at this address. Use the port of a Kafka listener."
	case hungUp(err):
		return Auth, "The broker closed the connection immediately. Its listener may require another security.protocol (TLS or SASL)."
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded), isTimeout(err):
		return Timeout, ""
	case isNetwork(err):
		return Refused, ""
	}
	return Other, ""
}

func isAuth(err error) bool {
	for _, known := range []error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState} {
		if errors.Is(err, known) {
			return true
		}
	}
	text := err.Error()
	return strings.Contains(text, "sasl") || strings.Contains(text, "SASL") || strings.Contains(text, "scram")
}

func isTLS(err error) bool {
	var record tls.RecordHeaderError
	var alert tls.AlertError
	var verify *tls.CertificateVerificationError
	var authority x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	for _, target := range []any{&record, &alert, &verify, &authority, &host, &invalid} {
		if errors.As(err, target) {
			return true
		}
	}
	var op *net.OpError
	return errors.As(err, &op) && (op.Op == "remote error" || op.Op == "local error") ||
		strings.Contains(err.Error(), "tls: ")
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

func isNetwork(err error) bool {
	var call *os.SyscallError
	var op *net.OpError
	var errno syscall.Errno
	return errors.As(err, &call) || errors.As(err, &op) || errors.As(err, &errno) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed)
}

// codeOf returns the protocol error in an error of the client library, None if there is none.
func codeOf(err error) kafka.ErrorCode {
	if ke, ok := errors.AsType[*kerr.Error](err); ok {
		return kafka.ErrorCode(ke.Code)
	}
	return kafka.None
}

// answered returns the error for an error code in a response, nil for none.
func answered(code int16, format string, args ...any) error {
	if code == 0 {
		return nil
	}
	return kafka.Errorf(kafka.ErrorCode(code), "the other cluster returned an error for %s", fmt.Sprintf(format, args...))
}

// noteDenied remembers a failed authentication, so that the many loops of a link do not repeat it many
// times a second.
func (c *Cluster) noteDenied(e *Error) {
	if e.Class == Auth || e.Class == TLS {
		c.refused.Store(true)
	}
	if e.Class != Auth {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.denied, c.until = e, time.Now().Add(authPause)
}

// gate returns the error of the last failed authentication while its pause lasts, and an error after Close.
func (c *Cluster) gate() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return errClosed
	case c.denied != nil && time.Now().Before(c.until):
		return c.denied
	}
	return nil
}

var errClosed = &Error{Class: Other, Err: errors.New("the connection to the other cluster was closed"), Hint: ""}
