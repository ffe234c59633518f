package broker

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/localkey"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// tokenFile is in the data directory.
const tokenFile = "token"

// Token returns the credential of the cluster's owner. Never log it.
func (b *Broker) Token() string {
	if given := b.values.Text(config.TokenKey); given != "" {
		return given
	}
	return b.meta.Tokens().Owner.Reveal()
}

// ConsoleURL returns the address that opens the console with the token, or "" without an HTTP port. A browser sends no fragment to any server.
func (b *Broker) ConsoleURL() string {
	if b.http == nil {
		return ""
	}
	scheme, address := "http://", b.HTTPAddress()
	if b.httpGuard.secured {
		scheme = "https://"
	}
	if host, port, err := net.SplitHostPort(address); err == nil && net.ParseIP(host).IsUnspecified() {
		address = net.JoinHostPort("127.0.0.1", port)
	}
	return api.ConsoleURL(scheme+address, b.Token())
}

// writeTokens lets the system user of the broker find its credentials. A broker must start on a full disk too, so a failure is only logged.
func (b *Broker) writeTokens(context.Context) error {
	if b.http == nil {
		return nil
	}
	b.localKey = meta.NewSecret(localkey.New())
	if err := localkey.WritePrivate(filepath.Join(b.cfg.Dir, tokenFile), b.Token()); err != nil {
		b.log.Warn("cannot write the token into the data directory", "error", err)
	}
	if b.cfg.KeyDir == "" {
		return nil
	}
	remove, err := localkey.Write(b.cfg.KeyDir, b.HTTPAddress(), b.localKey.Reveal())
	if err != nil {
		b.log.Warn("the command line cannot find the token by itself. Set HAWSER_REST_TOKEN to the content of the file "+tokenFile+
			" in the data directory", "error", err)
		return nil
	}
	b.onClose(func() error { remove(); return nil })
	return nil
}

// isSame compares hashes, so that the time tells neither the content nor the length of a secret.
func isSame(given, secret string) bool {
	a, b := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(secret))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

// owner recognizes the token on the HTTP port. It implements rest.Owner.
type owner struct{ b *Broker }

// secretOf returns the bearer token or the password of a request. Many programs can send only one of those.
func secretOf(r *http.Request) string {
	if scheme, bearer, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "bearer") {
		return strings.TrimSpace(bearer)
	}
	_, password, _ := r.BasicAuth()
	return password
}

// Sent implements rest.Owner. Any other password or bearer token is left to the login of users.
func (o owner) Sent(r *http.Request) (bool, error) {
	given := r.Header.Get(api.TokenHeader)
	switch {
	case given == "":
		return isSame(secretOf(r), o.b.Token()), nil
	case isSame(given, o.b.Token()), isSame(given, o.b.localKey.Reveal()):
		return true, nil
	case strings.HasPrefix(given, localkey.Prefix): // a broker that had this address has crashed, and the user has typed no token
		return false, nil
	}
	o.b.log.Warn("login failed", "listener", httpListener, "error", "wrong token", "client", r.RemoteAddr)
	return false, kafka.Errorf(kafka.SaslAuthenticationFailed, "Authentication failed: this is not the token of cluster %s. To print it, run "+
		"'hawser token' on the machine of a broker, as its system user.", o.b.ClusterID())
}

// Credentials implements rest.Owner.
func (o owner) Credentials() api.Token {
	return api.Token{Token: o.b.Token(), KafkaClientID: api.CLIClientID + passSeparator + o.b.keyed("kafka")}
}

// keyed returns a text that only the holders of the token can compute.
func (b *Broker) keyed(text string) string {
	mac := hmac.New(sha256.New, []byte(b.Token()))
	mac.Write([]byte(text))
	return hex.EncodeToString(mac.Sum(nil))
}

// On a Kafka listener without logins, brokers and the command line are anonymous like everybody else. They get past what is closed with a
// pass, which follows their client ID. It changes neither their principal nor their ACLs.
const passSeparator = "/"

// checkPass returns a client ID without its pass, so that no log or description of a group shows it.
func (b *Broker) checkPass(clientID string) (name string, isValid bool) {
	name, pass, hasPass := strings.Cut(clientID, passSeparator)
	switch {
	case name == api.CLIClientID:
		return name, hasPass && isSame(pass, b.keyed("kafka"))
	case name != peers.ClientID:
		return clientID, false
	case hasPass:
		return name, isSame(pass, b.meta.Tokens().Brokers.Reveal())
	}
	// A broker of the previous release has no pass. While one runs, its own ports are open anyway.
	return name, slices.ContainsFunc(b.meta.Members(), isOfPreviousRelease)
}

// passLevel is the first feature level whose brokers send a pass.
const passLevel = 11

func isOfPreviousRelease(m meta.Member) bool { return m.Level < passLevel }

// clientIDFor returns the client ID for requests to another broker. One of the previous release would take a pass for the ID of an application.
func (b *Broker) clientIDFor(node int32) string {
	if slices.ContainsFunc(b.meta.Members(), func(m meta.Member) bool { return m.NodeID == node && isOfPreviousRelease(m) }) {
		return peers.ClientID
	}
	return peers.ClientID + passSeparator + b.meta.Tokens().Brokers.Reveal()
}
