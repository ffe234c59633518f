//go:build e2e

package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/rest/resttest"
)

// checkedConsole returns an address of the console at which each response must match the OpenAPI document.
func checkedConsole(t *testing.T, h *Hawser) string {
	to, err := url.Parse(h.HTTP)
	fatal(t, err)
	checker := resttest.NewChecker(t)
	proxy := httputil.NewSingleHostReverseProxy(to)
	proxy.ModifyResponse = func(rs *http.Response) error {
		if err := checker.CheckResponse(rs); err != nil {
			t.Error(err)
		}
		return nil
	}
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) } // the browser loses its connection too
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

// kafkaWithLogin has the user mover, whose permissions come from ACLs.
func kafkaWithLogin(t *testing.T) *Kafka {
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"mover", "secret"}, {"nobody", "secret"}}})
	acl(t, kadm.NewClient(Client(t, k.Bootstrap())), "add", may("mover", "*", kadm.OpAll).Groups("*").TransactionalIDs("*").Clusters())
	return k
}

func (p *person) logsInAsMover() {
	p.t.Helper()
	p.chooses("Authentication", "PLAIN")
	p.fills("User", "mover")
	p.fills("Password", "secret")
}

// With logins and ACLs, a plan has nothing to complain about. So its lists are empty, unlike those of the journeys with open Kafkas.
func TestConsole_WizardWithLoginsAndACLs(t *testing.T) {
	t.Parallel()
	from, to := kafkaWithLogin(t), kafkaWithLogin(t)
	CreateTopics(t, Client(t, from.Bootstrap()), "orders")
	t.Run("A target user without permissions", func(t *testing.T) {
		CreateTopics(t, Client(t, from.Bootstrap()), "payments")
		h, p := journeyWith(false, 1240)(t)
		p.pastesToken(h, "")
		p.clicks("Make a Kafka the standby")
		p.connects("prod", from.Logins())
		p.logsInAsMover()
		p.clicks("Next: target")
		p.fills("Target brokers", to.Logins())
		p.logsInAsMover()
		p.fills("User", "nobody")
		p.clicks("Next: topics")
		p.clicks("Next: summary")
		p.sees("None. No copy of orders, payments")
		p.seesNot("'TOPIC'")
		p.inspectsOnAPhoneToo("summary-refused")
		p.clicks("Create link")
		p.sees("Create a link that copies no topic?")
	})
	const move, share = "Move to a new Kafka", "Share topics"
	for _, purpose := range []string{"Move to hawser", share, "Make hawser the standby", move} {
		t.Run(purpose, func(t *testing.T) {
			h, p := journeyWith(false, 1240)(t)
			p.pastesToken(h, "")
			p.clicks(purpose)
			p.connects("prod", from.Logins())
			p.logsInAsMover()
			if purpose == move {
				p.clicks("Next: target")
				p.fills("Target brokers", to.Logins())
				p.logsInAsMover()
			}
			p.clicks("Next: topics")
			if purpose == share {
				p.clicks("orders")
			}
			p.clicks("Next: summary")
			p.sees("hawser link create prod")
			p.seesNot("No lock")
			p.createsLink(h, "prod")
			p.sees("Partitions")
			h.WaitStatus("prod", "orders", "ACTIVE", time.Minute)
		})
	}
}
