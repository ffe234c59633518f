package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/auth/stores"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// askTime limits the request for the REST address over Kafka.
	askTime = 20 * time.Second
	// advertisedKey is the broker config with the REST address.
	advertisedKey = "hawser.http.advertised"
	brokerConfigs = kmsg.ConfigResourceType(4) // the resource BROKER of DescribeConfigs
)

func (d *endpoint) readCommandConfig() error {
	if d.commandConfig == "" || d.kafka != nil {
		return nil
	}
	d.kafka = map[string]string{}
	if err := readProperties(d.commandConfig, d.kafka); err != nil {
		return fmt.Errorf("--command-config: %w", err)
	}
	return nil
}

// kafkaOptions returns how to connect to Kafka: the addresses, and the login and TLS settings of --command-config. Without that file, it
// logs in as --user.
func (d *endpoint) kafkaOptions(ctx context.Context, bootstrap string) ([]kgo.Opt, error) {
	seeds, err := seedsOf(bootstrap)
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.ClientID(api.CLIClientID), kgo.RetryTimeout(askTime)}
	if d.commandConfig == "" && (d.user != "" || d.ofEnvURL(envServerName) != "") {
		more, err := d.userOptions(ctx, seeds)
		return append(opts, more...), err
	}
	protocol := strings.ToUpper(cmp.Or(d.kafka["security.protocol"], "PLAINTEXT"))
	switch protocol {
	case "PLAINTEXT", "SASL_PLAINTEXT":
	case "SSL", "SASL_SSL":
		settings, err := tlsOf(d.kafka)
		if err != nil {
			return nil, err
		}
		config, err := clientTLS(settings)
		if err != nil {
			return nil, fmt.Errorf("--command-config: %w", err)
		}
		opts = append(opts, kgo.DialTLSConfig(config))
	default:
		return nil, fmt.Errorf("--command-config: security.protocol is %q; it must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol)
	}
	if strings.HasPrefix(protocol, "SASL_") {
		login, err := d.mechanism()
		if err != nil {
			return nil, fmt.Errorf("--command-config: %w", err)
		}
		opts = append(opts, login)
	}
	return opts, nil
}

func seedsOf(bootstrap string) ([]string, error) {
	var seeds []string
	for _, address := range strings.Split(bootstrap, ",") {
		address = strings.TrimSpace(address)
		if _, after, ok := strings.Cut(address, "://"); ok {
			address = after
		}
		if address == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(address); err != nil {
			return nil, fmt.Errorf("--bootstrap-server %q is not valid. Use HOST:PORT, for example 127.0.0.1:9092", address)
		}
		seeds = append(seeds, address)
	}
	if len(seeds) == 0 {
		return nil, errors.New("--bootstrap-server is empty. Set HOST:PORT of a Kafka listener, for example 127.0.0.1:9092")
	}
	return seeds, nil
}

const jaasExample = `org.apache.kafka.common.security.plain.PlainLoginModule required username="…" password="…";`

// mechanism returns the SASL mechanism of --command-config.
func (d *endpoint) mechanism() (kgo.Opt, error) {
	user, password := saslUser(d.kafka)
	if _, err := config.ParseJAAS(d.kafka["sasl.jaas.config"]); user == "" && err != nil {
		return nil, fmt.Errorf("read sasl.jaas.config: %w. Use the format of Java clients: "+jaasExample, err)
	}
	if user == "" {
		return nil, errors.New("sasl.jaas.config has no username. Use the format of Java clients: " + jaasExample)
	}
	name := strings.ToUpper(cmp.Or(d.kafka["sasl.mechanism"], "PLAIN"))
	if login := saslOption(name, user, password); login != nil {
		return login, nil
	}
	return nil, fmt.Errorf("sasl.mechanism %s is not supported. Use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", name)
}

// saslUser returns the user of a JAAS config, or of the two properties of librdkafka. It is empty if there is none.
func saslUser(set map[string]string) (user, password string) {
	if name := set["sasl.username"]; name != "" {
		return name, set["sasl.password"]
	}
	login, err := config.ParseJAAS(set["sasl.jaas.config"])
	if err != nil {
		return "", ""
	}
	return login.Options["username"], login.Options["password"]
}

// speaksTLS reports whether the properties of a Kafka client enable TLS.
func speaksTLS(set map[string]string) bool {
	return strings.HasSuffix(strings.ToUpper(set["security.protocol"]), "SSL")
}

// tlsOf returns the TLS settings in the properties of a Kafka client, in the format of the Java clients or of librdkafka. Files can
// be PEM, JKS or PKCS12, which is detected from their contents.
func tlsOf(set map[string]string) (stores.Client, error) {
	algorithm, given := set["ssl.endpoint.identification.algorithm"]
	c := stores.Client{
		TrustStore: stores.Store{
			Certificates: cmp.Or(set["ssl.truststore.certificates"], set["ssl.ca.pem"]),
			Location:     cmp.Or(set["ssl.truststore.location"], set["ssl.ca.location"]),
			Password:     set["ssl.truststore.password"],
		},
		KeyStore: stores.Store{
			Certificates: cmp.Or(set["ssl.keystore.certificate.chain"], set["ssl.certificate.pem"]),
			Key:          cmp.Or(set["ssl.keystore.key"], set["ssl.key.pem"]),
			Location:     set["ssl.keystore.location"],
			Password:     set["ssl.keystore.password"],
			KeyPassword:  set["ssl.key.password"],
		},
		Versions:    listed(set["ssl.enabled.protocols"]),
		Ciphers:     listed(set["ssl.cipher.suites"]),
		NoHostCheck: given && (algorithm == "" || algorithm == "none"),
	}
	if cert, key := set["ssl.certificate.location"], set["ssl.key.location"]; cert != "" && !c.KeyStore.Given() {
		pair, err := pemPair(cert, cmp.Or(key, cert))
		if err != nil {
			return c, fmt.Errorf("--command-config: %w", err)
		}
		pair.KeyPassword = set["ssl.key.password"]
		c.KeyStore = pair
	}
	return c, nil
}

// listed splits a comma-separated list.
func listed(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
}

// askKafka asks the bootstrap server for the REST address and the id of its cluster.
func (d *endpoint) askKafka(ctx context.Context) (address, cluster string, err error) {
	opts, err := d.kafkaOptions(ctx, d.bootstrap)
	if err != nil {
		return "", "", err
	}
	c, err := kgo.NewClient(opts...)
	if err != nil {
		return "", "", fmt.Errorf("read the REST URL from %s: %w", d.bootstrap, err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	meta, err := askBrokers(ctx, c)
	if err != nil {
		return "", "", d.unanswered(err)
	}
	if len(meta.Brokers) == 0 {
		return "", "", fmt.Errorf("read the REST URL from %s: the response lists no brokers", d.bootstrap)
	}
	if err := d.checkCluster(kafka.OrEmpty(meta.ClusterID)); err != nil {
		return "", "", err
	}
	answer, err := d.askRESTConfig(ctx, c, meta.Brokers)
	if err != nil {
		return "", "", err
	}
	for _, r := range answer.Resources {
		if code := kafka.ErrorCode(r.ErrorCode); code != kafka.None {
			return "", "", fmt.Errorf("read the REST URL from %s: %w. The user needs DESCRIBE_CONFIGS on the cluster. You can also set --url",
				d.bootstrap, code)
		}
		for _, entry := range r.Configs {
			if entry.Name == advertisedKey && entry.Value != nil && *entry.Value != "" {
				return *entry.Value, kafka.OrEmpty(meta.ClusterID), nil
			}
		}
	}
	return "", "", fmt.Errorf("the cluster at %s does not report a REST URL. It is not a hawser cluster, or its HTTP port is off. Set --url", d.bootstrap)
}

// askRESTConfig asks the brokers in turn for the config with their REST URL, because the metadata still lists a broker that has just failed.
func (d *endpoint) askRESTConfig(ctx context.Context, c *kgo.Client, brokers []kmsg.MetadataResponseBroker) (_ *kmsg.DescribeConfigsResponse, failed error) {
	for _, b := range brokers {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName, resource.ConfigNames = brokerConfigs, fmt.Sprint(b.NodeID), []string{advertisedKey}
		ask := kmsg.NewPtrDescribeConfigsRequest()
		ask.Resources = append(ask.Resources, resource)
		// One broker that hangs must leave time for the others.
		share, cancel := context.WithTimeout(ctx, askTime/time.Duration(min(len(brokers), 2)))
		answer, err := ask.RequestWith(share, c.Broker(int(b.NodeID)))
		cancel()
		if err == nil {
			return answer, nil
		}
		failed = cmp.Or(failed, fmt.Errorf("the cluster at %s reports the Kafka address %s, but does not respond there: %w. Set advertised.listeners "+
			"of the broker to an address that you can reach, or use --url", d.bootstrap, net.JoinHostPort(b.Host, fmt.Sprint(b.Port)), err))
	}
	return nil, failed
}

// unanswered explains why a Kafka listener did not respond.
func (d *endpoint) unanswered(err error) error {
	text := err.Error()
	if errors.Is(err, context.DeadlineExceeded) {
		text = fmt.Sprintf("no response within %v", askTime)
	}
	hint := "Check that a broker is running there and that the address is its Kafka listener."
	switch upper := strings.ToUpper(text); {
	case strings.Contains(text, "is TLS missing"):
		text, hint = "the broker closed the connection at the first request. The listener probably requires TLS",
			"Set security.protocol=SSL in --command-config, or SASL_SSL if the listener requires authentication."
	case strings.Contains(text, "HTTP response"):
		text, hint = "an HTTP server responds at this address", "Use the port of a Kafka listener, or set this address with --url."
	case strings.Contains(upper, "SASL"):
		hint = "Check security.protocol, sasl.mechanism and sasl.jaas.config in --command-config."
	case strings.Contains(upper, "TLS") || strings.Contains(upper, "X509"):
		hint = "Check security.protocol, and the ssl.truststore and ssl.keystore configs in --command-config."
	}
	return fmt.Errorf("cannot connect to Kafka at %s: %s. %s", d.bootstrap, strings.TrimRight(text, ".?"), hint)
}

// kafkaClient connects to Kafka with --bootstrap-server, otherwise with the brokers that the REST API returns.
func (a *app) kafkaClient(ctx context.Context, more ...kgo.Opt) (*kgo.Client, error) {
	if err := a.endpoint.readCommandConfig(); err != nil {
		return nil, err
	}
	bootstrap, cluster := a.endpoint.bootstrap, ""
	if bootstrap == "" {
		var err error
		if bootstrap, cluster, err = a.brokersByREST(ctx); err != nil {
			return nil, err
		}
	}
	opts, err := a.endpoint.kafkaOptions(ctx, bootstrap)
	if err != nil {
		return nil, err
	}
	c, err := kgo.NewClient(append(opts, more...)...)
	if err != nil {
		return nil, fmt.Errorf("open the Kafka client: %w", err)
	}
	ask, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	if err := c.Ping(ask); err != nil {
		c.Close()
		return nil, (&endpoint{bootstrap: bootstrap}).unanswered(err)
	}
	if err := a.endpoint.checkKafka(ask, c, bootstrap, cluster); err != nil {
		c.Close()
		return nil, err
	}
	// The ID is a secret, so it is used only now that the listener has turned out to belong to the cluster.
	if id := a.clientID(ctx); id != api.CLIClientID {
		c.Close()
		return kgo.NewClient(slices.Concat(opts, more, []kgo.Opt{kgo.ClientID(id)})...)
	}
	return c, nil
}

// checkKafka checks that a client has reached the intended cluster, because Kafka requests do not name it. reported is the id of the
// cluster whose REST API has reported the addresses in bootstrap, if any.
func (d *endpoint) checkKafka(ctx context.Context, c *kgo.Client, bootstrap, reported string) error {
	if d.cluster == "" && reported == "" {
		return nil
	}
	meta, err := askBrokers(ctx, c)
	if err != nil {
		return fmt.Errorf("read the cluster id: %w", err)
	}
	reached := kafka.OrEmpty(meta.ClusterID)
	if reported != "" && reached != reported {
		return fmt.Errorf("cluster %s reports the Kafka address %s, but cluster %s answers there. Set advertised.listeners of the broker to an "+
			"address that you can reach", reported, bootstrap, reached)
	}
	return d.checkCluster(reached)
}

// checkCluster compares the id of a cluster with --cluster. Its error has the same words as that of the REST API.
func (d *endpoint) checkCluster(id string) error {
	if d.cluster != "" && id != d.cluster {
		return fmt.Errorf("Cluster %s cannot be found. The id of this cluster is %s. Use this id, or the address of the other cluster.", d.cluster, id)
	}
	return nil
}

// askBrokers requests metadata without topics.
func askBrokers(ctx context.Context, c *kgo.Client) (*kmsg.MetadataResponse, error) {
	ask := kmsg.NewPtrMetadataRequest()
	ask.Topics = []kmsg.MetadataRequestTopic{} // nil would mean all topics
	return ask.RequestWith(ctx, c)
}

// brokersByREST returns the Kafka addresses and the id of the cluster.
func (a *app) brokersByREST(ctx context.Context) (bootstrap, cluster string, err error) {
	c, err := a.client(ctx)
	if err != nil {
		return "", "", err
	}
	brokers, err := c.Brokers(ctx)
	if err != nil {
		return "", "", err
	}
	var addresses []string
	for _, b := range brokers {
		if at := addressOf(b); at != "" {
			addresses = append(addresses, at)
		}
	}
	if len(addresses) == 0 {
		return "", "", errors.New("the cluster reports no Kafka address. Set one with --bootstrap-server")
	}
	cluster, err = c.ClusterID(ctx)
	return strings.Join(addresses, ","), cluster, err
}
