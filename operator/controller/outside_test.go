package controller_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/servers"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/manifest/livetest"
	"github.com/hawserio/hawser/operator/kubetest"
)

func eventually(t *testing.T, what string, so func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	livetest.Until(ctx, t, what, so)
}

// certificate signs itself. Both parts are PEM.
type certificate struct{ cert, key []byte }

func newCertificate(t *testing.T, names ...string) certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: names, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true}
	template.Subject.CommonName = names[0]
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return certificate{pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})}
}

func (c certificate) files(t *testing.T) (cert, key string) {
	cert, key = filepath.Join(t.TempDir(), "tls.crt"), filepath.Join(t.TempDir(), "tls.key")
	must(t, errors.Join(os.WriteFile(cert, c.cert, 0o600), os.WriteFile(key, c.key, 0o600)))
	return cert, key
}

// onHost is a free address that pods can reach.
func onHost(t *testing.T) string {
	return strings.Replace(ports.Address(t), "127.0.0.1", kubetest.Host, 1)
}

// startSource runs a broker outside of Kubernetes.
func startSource(t *testing.T) *livetest.Broker {
	address := onHost(t)
	b := livetest.Start(t, "--kafka", address)
	b.Kafka = address
	return b
}

// serve runs a server until the test ends.
func serve(t *testing.T, address, program string, args ...string) {
	t.Helper()
	cmd := exec.Command(program, args...)
	must(t, cmd.Start())
	t.Cleanup(servers.Watch(cmd, nil).Kill)
	eventually(t, program+" listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
}

// startStorage runs an etcd, and an S3 server with the bucket "hawser" and the keys of the example.
func (k *kubernetes) startStorage(t *testing.T, etcd, s3 string) {
	t.Helper()
	program := os.Getenv("HAWSER_S3")
	if program == "" {
		tier.CannotRun(t, "HAWSER_S3 does not name versitygw; scripts/tools installs it")
	}
	peer, buckets := "http://"+ports.Address(t), t.TempDir()
	serve(t, etcd, filepath.Join(k.bin, "etcd"), servers.Etcd{Dir: t.TempDir(), Client: "http://" + etcd, Peer: peer}.Args("--unsafe-no-fsync")...)
	must(t, os.Mkdir(filepath.Join(buckets, "hawser"), 0o700))
	cert, key := k.public.files(t)
	serve(t, s3, program, servers.S3Args(s3, "change-me", buckets, "--cert", cert, "--key", key)...)
}

// outside is the command line of a user.
type outside struct {
	t     *testing.T
	url   string
	token string
}

// outside takes the token from the Secret of a Hawser, as the manual says.
func (k *kubernetes) outside(t *testing.T, hawser, url string) *outside {
	t.Helper()
	var secret corev1.Secret
	must(t, k.Get(t.Context(), client.ObjectKey{Namespace: k.namespace, Name: hawser + "-token"}, &secret))
	return &outside{t, url, string(secret.Data["token"])}
}

func (o *outside) try(input string, args ...string) (string, error) {
	cmd := exec.Command(livetest.Binary(o.t), append(args, "--url", o.url)...)
	cmd.Stdin, cmd.Env = strings.NewReader(input), append(os.Environ(), "HAWSER_REST_TOKEN="+o.token)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (o *outside) hawser(input string, args ...string) string {
	o.t.Helper()
	out, err := o.try(input, args...)
	if err != nil {
		o.t.Fatalf("hawser %v: %v: %s", args, err, out)
	}
	return out
}

// until repeats a command until its output has a text.
func (o *outside) until(want string, args ...string) {
	o.t.Helper()
	eventually(o.t, "hawser "+strings.Join(args, " ")+" shows "+want, func() bool {
		out, err := o.try("", args...)
		return err == nil && strings.Contains(out, want)
	})
}

// eventsWith waits for an event, and returns all events of the namespace.
func (k *kubernetes) eventsWith(t *testing.T, want string) (all string) {
	t.Helper()
	eventually(t, "an event says "+want, func() bool {
		var events corev1.EventList
		must(t, k.List(t.Context(), &events, client.InNamespace(k.namespace)))
		all = ""
		for _, e := range events.Items {
			all += e.Reason + " " + e.Message + "\n"
		}
		return strings.Contains(all, want)
	})
	return all
}
