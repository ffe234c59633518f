package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// Only ACLs keep producers out of a Kafka that is not live. So the Kafkas of a standby's demo have an authorizer, and three users: a super user
// that sets them up, one for hawser, and one for the applications.

const (
	adminUser, linkUser, appUser = "admin", "hawser", "app"
	plainModule                  = "org.apache.kafka.common.security.plain.PlainLoginModule required"
)

// guard has the logins, which are the same on both Kafkas.
type guard struct {
	admin, app kgo.Opt
	// brokerFile has the configs of a Kafka, and linkFile the client properties of hawser's user.
	brokerFile, linkFile string
}

func newGuard(dir string) (guard, error) {
	adminPassword, linkPassword, appPassword := rand.Text(), rand.Text(), rand.Text()
	g := guard{brokerFile: filepath.Join(dir, "kafka.properties"), linkFile: filepath.Join(dir, "login.properties")}
	g.admin = kgo.SASL(plain.Auth{User: adminUser, Pass: adminPassword}.AsMechanism())
	g.app = kgo.SASL(plain.Auth{User: appUser, Pass: appPassword}.AsMechanism())
	broker := fmt.Sprintf(`listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=%s user_%s=%q user_%s=%q user_%s=%q;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:%[2]s
`, plainModule, adminUser, adminPassword, linkUser, linkPassword, appUser, appPassword)
	login := fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=%s username=%q password=%q;\n",
		plainModule, linkUser, linkPassword)
	return g, errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(g.brokerFile, []byte(broker), 0o600), os.WriteFile(g.linkFile, []byte(login), 0o600))
}

// furnish creates the topics of the ledger, and lets the applications use them.
func (g guard) furnish(ctx context.Context, on *cluster) error {
	client, err := dial(on, g.admin)
	if err != nil {
		return err
	}
	defer client.Close()
	made, err := kadm.NewClient(client).CreateTopics(ctx, partitions, 1, nil, debits, credits)
	if err = errors.Join(err, made.Error()); err != nil {
		return fmt.Errorf("create the topics on %s: %w", on.name, err)
	}
	return g.allow(ctx, on, kadm.NewACLs().Allow("User:"+appUser).Topics(debits, credits).Groups(bookkeeper).TransactionalIDs(cashierID).
		Operations(kadm.OpRead, kadm.OpWrite))
}

func (g guard) admitHawser(ctx context.Context, on *cluster) error {
	return g.allow(ctx, on, kadm.NewACLs().Allow("User:"+linkUser).Topics("*").Groups("*").TransactionalIDs("*").Clusters().Operations(kadm.OpAll))
}

func (g guard) allow(ctx context.Context, on *cluster, acls *kadm.ACLBuilder) error {
	client, err := dial(on, g.admin)
	if err != nil {
		return err
	}
	defer client.Close()
	granted, err := kadm.NewClient(client).CreateACLs(ctx, acls.ResourcePatternType(kadm.ACLPatternLiteral))
	for _, one := range granted {
		err = errors.Join(err, one.Err)
	}
	if err != nil {
		return fmt.Errorf("create the ACLs on %s: %w", on.name, err)
	}
	return nil
}

// refuses checks that an application cannot write to a Kafka. If it can, the record spoils the ledger, so the demo must end.
func (g guard) refuses(ctx context.Context, on *cluster) error {
	client, err := dial(on, g.app, kgo.DisableIdempotentWrite()) // an idempotent producer would be refused before it has named the topic
	if err != nil {
		return err
	}
	defer client.Close()
	switch err := client.ProduceSync(ctx, &kgo.Record{Topic: debits, Value: []byte("stray")}).FirstErr(); {
	case err == nil:
		return fmt.Errorf("%s has accepted a record of a producer, although it is not live", on.name)
	case !errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("%s has refused a producer, but not because of its ACLs: %w", on.name, err)
	}
	return nil
}
