package standby

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/servers"
)

// cluster is a Kafka or a hawser with one broker.
type cluster struct {
	t            *testing.T
	name, dir    string
	owner        user
	logins, open string // the addresses of its listeners. open can be empty
	process      *servers.Process
	stop         func() // of a Kafka
	sessions     map[user]*session
}

// listeners adds or removes the listener without a login, and returns the config.
func (c *cluster) listeners(open bool) string {
	c.sessions = nil
	c.open = ""
	if !open {
		return "SASL_PLAINTEXT://" + c.logins
	}
	c.open = ports.Address(c.t)
	return "SASL_PLAINTEXT://" + c.logins + ",PLAINTEXT://" + c.open
}

// session sends single requests as one user, so that no client hides an error.
type session struct {
	*cluster
	user   user
	client *kgo.Client
}

func (c *cluster) as(u user) *session {
	if s := c.sessions[u]; s != nil {
		return s
	}
	options := []kgo.Opt{kgo.SeedBrokers(c.logins), kgo.MaxVersions(kversion.V2_8_0()), kgo.RequestTimeoutOverhead(patience)}
	switch {
	case u.mechanism == plainLogin:
		options = append(options, kgo.SASL(plain.Auth{User: u.name, Pass: u.password()}.AsMechanism()))
	case u.mechanism == scramLogin:
		options = append(options, kgo.SASL(scram.Auth{User: u.name, Pass: u.password()}.AsSha512Mechanism()))
	case c.open != "":
		options[0] = kgo.SeedBrokers(c.open)
	}
	client, err := kgo.NewClient(options...)
	must(c.t, err)
	c.t.Cleanup(client.Close)
	if c.sessions == nil {
		c.sessions = map[user]*session{}
	}
	c.sessions[u] = &session{c, u, client}
	return c.sessions[u]
}

func (s *session) send(rq kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	return s.client.SeedBrokers()[0].Request(ctx, rq)
}

func ask[R kmsg.Response](s *session, rq kmsg.Request) R {
	resp, err := s.send(rq)
	if err != nil {
		s.t.Fatalf("%s of %s on %s: %v", kmsg.NameForKey(rq.Key()), s.user.name, s.name, err)
	}
	return resp.(R)
}

func (s *session) logIn() error {
	resp, err := s.send(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
	if err == nil && len(resp.(*kmsg.MetadataResponse).Brokers) == 0 {
		return kerr.BrokerNotAvailable
	}
	return err
}

func (c *cluster) awaitLogin(u user) {
	eventually.Within(c.t, patience, u.name+" logs in at "+c.name, func() (bool, error) {
		if c.process.Ended() {
			c.t.Fatalf("%s has ended", c.name)
		}
		err := c.as(u).logIn()
		return err == nil, err
	})
}

func (c *cluster) awaitTopic(name string) {
	eventually.Within(c.t, patience, c.name+" serves "+name, func() (bool, string) {
		got := c.as(c.owner).fetch(name)
		return got == allowed, got
	})
}

// allowed is the result of an operation without an error.
const allowed = "allowed"

func result(code int16) string {
	if code == 0 {
		return allowed
	}
	return kerr.TypedErrorForCode(code).Message
}

// retry repeats an operation while the broker is not ready for it.
func (s *session) retry(operation func() string) (got string) {
	passing := []string{"COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR", "CONCURRENT_TRANSACTIONS", "NOT_CONTROLLER",
		"NOT_LEADER_FOR_PARTITION", "NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT"}
	eventually.Within(s.t, patience, s.name+" gives a lasting answer", func() (bool, string) {
		got = operation()
		return !slices.Contains(passing, got), got
	})
	return got
}
