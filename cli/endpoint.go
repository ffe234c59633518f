package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/auth/stores"
	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/rest/client"
)

const (
	envURL      = "HAWSER_REST_URL"
	envUser     = "HAWSER_REST_USER"
	envPassword = "HAWSER_REST_PASSWORD"
	defaultURL  = "http://127.0.0.1:8090"
	// restTime limits one REST request, with the same default as the Go client.
	restTime = 60 * time.Second
)

// endpoint finds the cluster and logs in: with a REST URL, or with a Kafka bootstrap server that knows the REST address.
type endpoint struct {
	url, user, password, cluster string
	bootstrap, commandConfig     string
	ca, cert, key                string

	patience time.Duration // replaces restTime if it is longer

	kafka map[string]string // of commandConfig, after it was read
}

func (d *endpoint) bind(cmd *cobra.Command) {
	flags := cmd.PersistentFlags()
	flags.StringVar(&d.url, "url", "", "REST `URL` of the broker (default "+defaultURL+"). You can also set "+envURL+".")
	flags.StringVar(&d.bootstrap, "bootstrap-server", "", "`HOST:PORT` of a Kafka listener. The command gets the REST URL from it. Use this flag or "+
		"--url.")
	flags.StringVar(&d.commandConfig, "command-config", "", "Kafka client properties `file` with SASL and TLS settings (PEM, JKS or PKCS12). REST "+
		"uses the same SASL user.")
	flags.StringVar(&d.user, "user", os.Getenv(envUser), "SASL user of the cluster. You can also set "+envUser+".")
	flags.StringVar(&d.password, "password", "", "password of --user. Set "+envPassword+" instead to hide it from other users of this machine.")
	flags.StringVar(&d.cluster, "cluster", "", "expected cluster `id`. The command fails if it reaches another cluster.")
	flags.StringVar(&d.ca, "certificate-authority-path", "", "PEM `file` with the CA certificate for an https URL (default: the system's CA certificates)")
	flags.StringVar(&d.cert, "client-cert-path", "", "PEM `file` with the client certificate")
	flags.StringVar(&d.key, "client-key-path", "", "PEM `file` with the private key of the client certificate")
	// Scripts for another command line use these flags. They have no effect here.
	for _, name := range []string{"environment", "context", "kafka-endpoint"} {
		flags.String(name, "", "")
		_ = flags.MarkHidden(name)
	}
	flags.Bool("no-authentication", false, "")
	_ = flags.MarkHidden("no-authentication")
}

// withClient makes a command of run, which needs the REST API from its first step.
func (a *app) withClient(run func(cmd *cobra.Command, c *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.client(cmd.Context())
		if err != nil {
			return err
		}
		return run(cmd, c, args)
	}
}

// client returns a client for the REST API.
func (a *app) client(ctx context.Context) (*client.Client, error) {
	d := &a.endpoint
	if err := d.readCommandConfig(); err != nil {
		return nil, err
	}
	address, cluster, err := d.address(ctx)
	if err != nil {
		return nil, err
	}
	user, password := d.login()
	token, address := a.tokenFor(address)
	http, err := d.transport()
	if err != nil {
		return nil, err
	}
	if a.hooks.HTTP != nil {
		http.Transport = a.hooks.HTTP
	}
	http.Transport = withStorePaths(http.Transport)
	var once sync.Once
	stalled := func(why string) {
		once.Do(func() { fmt.Fprintf(a.err, "Warning: the answer may be outdated. %s\n", clean(why)) })
	}
	c, err := client.New(address, client.Options{User: user, Password: password, Token: token, ClusterID: d.cluster, HTTP: http, Stalled: stalled,
		UserAgent:  "hawser-cli/" + a.hooks.Version,
		Incomplete: func(missing string) { fmt.Fprintf(a.err, "Warning: the list is incomplete. %s\n", clean(missing)) }})
	if err != nil {
		return nil, fmt.Errorf("%w. Set it with --url or %s", err, envURL)
	}
	if cluster == "" {
		return c, nil
	}
	// A broker on another machine can report 127.0.0.1, where the broker of this machine answers.
	reached, err := c.ClusterID(ctx)
	if err != nil {
		return nil, err
	}
	if reached != cluster {
		return nil, fmt.Errorf("cluster %s at %s reports the REST URL %s, but cluster %s answers there. Use --url instead, or give the broker "+
			"an address that you can reach with --http or %s", cluster, d.bootstrap, address, reached, advertisedKey)
	}
	return c, nil
}

// address returns the REST address: from --url, otherwise from the bootstrap server, otherwise from the environment. cluster is the id
// of the bootstrap server's cluster, or empty without one.
func (d *endpoint) address(ctx context.Context) (address, cluster string, err error) {
	switch {
	case d.url != "" && d.bootstrap != "":
		return "", "", errors.New("--url and --bootstrap-server cannot be used together. Set the REST URL or a Kafka listener")
	case d.url != "":
		return d.url, "", nil
	case d.bootstrap != "":
		return d.askKafka(ctx)
	}
	return envOr(envURL, defaultURL), "", nil
}

// login returns the user from the flags, otherwise the SASL user of --command-config.
func (d *endpoint) login() (user, password string) {
	if d.user != "" {
		return d.user, cmp.Or(d.password, os.Getenv(envPassword))
	}
	if d.password != "" {
		return "", d.password
	}
	return saslUser(d.kafka)
}

// transport uses TLS as set by the flags, otherwise by --command-config.
func (d *endpoint) transport() (*http.Client, error) {
	client, err := d.flagTLS()
	if err != nil {
		return nil, err
	}
	if d.ca+d.cert == "" && speaksTLS(d.kafka) {
		if client, err = tlsOf(d.kafka); err != nil {
			return nil, err
		}
	}
	config, err := clientTLS(client)
	if err != nil {
		return nil, err
	}
	if name := d.ofEnvURL(envServerName); name != "" {
		config.ServerName = name
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = config
	return &http.Client{Timeout: max(restTime, d.patience), Transport: transport}, nil
}

// flagTLS returns the TLS settings of --certificate-authority-path, --client-cert-path and --client-key-path.
func (d *endpoint) flagTLS() (stores.Client, error) {
	var c stores.Client
	if (d.cert == "") != (d.key == "") {
		return c, errors.New("--client-cert-path and --client-key-path must be used together")
	}
	var err error
	ca, from := d.ca, "--certificate-authority-path"
	if ca == "" {
		ca, from = d.ofEnvURL(envCA), envCA
	}
	if ca != "" {
		if c.TrustStore.Certificates, err = pemFile(ca); err != nil {
			return c, fmt.Errorf("read the CA certificates in %s: %w", from, err)
		}
	}
	if d.cert != "" {
		c.KeyStore, err = pemPair(d.cert, d.key)
	}
	return c, err
}

// clientTLS returns settings for dialers that set the server name.
func clientTLS(c stores.Client) (*tls.Config, error) {
	made, err := c.TLS()
	if err != nil {
		return nil, err
	}
	return made.Config("")
}

// pemPair is a key store with the certificate and the key in separate files.
func pemPair(certFile, keyFile string) (stores.Store, error) {
	cert, err := pemFile(certFile)
	if err != nil {
		return stores.Store{}, fmt.Errorf("read the client's certificate: %w", err)
	}
	key, err := pemFile(keyFile)
	if err != nil {
		return stores.Store{}, fmt.Errorf("read the client's key: %w", err)
	}
	return stores.Store{Certificates: cert, Key: key}, nil
}

func pemFile(name string) (string, error) {
	raw, err := textfile.Read(name)
	return string(raw), err
}
