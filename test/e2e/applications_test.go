//go:build e2e

package e2e

import (
	"testing"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestProtect_ShowsWhereTheApplicationsAre(t *testing.T) {
	t.Parallel()
	src, address := StartHawser(t), ports.Address(t)
	h := StartHawser(t, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "allow.everyone.if.no.acl.found=true")
	there := producerFor(t, src.Kafka)
	for _, topic := range []string{"orders", "clicks"} {
		CreateTopic(t, there, topic, 1, 1, nil)
		produce(t, there, texts(topic, "before", 0, 1)...)
	}
	reads := func(bootstrap, group string) *kgo.Client {
		c := Client(t, bootstrap, kgo.ClientID(group), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"))
		fatal(t, c.PollFetches(testContext(t)).Err())
		return c
	}
	forgotten := reads(src.Kafka, "billing")
	h.says(0, "link create prod --protect --source-bootstrap-server "+src.Kafka+quickLink+",client.bootstrap.listener="+address)
	h.waitSays("link status prod", "2 topics")
	h.says(0, "link failover prod --yes", "billing")
	h.sendsClients("prod", "HERE")
	h.says(0, "acl create --allow --operations WRITE --topic salaries --principal User:hr")

	reads(address, "shipping")
	reads(h.Kafka, "reports")
	produce(t, producerFor(t, h.Kafka, kgo.ClientID("shop")), texts("orders", "here", 0, 1)...)
	transact(t, producerFor(t, address, kgo.ClientID("bank"), kgo.TransactionalID("pay")), new(kgo.TryCommit), texts("orders", "paid", 0, 1)...)
	producerFor(t, address, kgo.ClientID("payroll")).Produce(t.Context(), &kgo.Record{Topic: "salaries"}, nil)
	for _, line := range []string{
		"Refused      client payroll: User:ANONYMOUS at 127.0.0.1, TOPIC_AUTHORIZATION_FAILED for 'salaries'",
		"Left behind  group billing: has members on the source",
		"Missing      producers of clicks\n",
		"Arrived      group reports, group shipping, producer pay, producer shop\n",
	} {
		h.waitSays("link status prod", line)
	}
	t.Run("console", func(t *testing.T) {
		person := atPage(t, h.HTTP+"/#link/prod")
		person.sees("Group billing")
		person.clicks("List applications")
		person.sees("Producer shop")
		person.inspects("applications")
	})
	forgotten.Close()
	for _, line := range []string{"to the source (1 application)", "leads to the source: reports, shop at 127.0.0.1", "1 transactional producer after the switch: pay"} {
		h.waitSays("link failback prod --dry-run", line)
	}
	h.says(0, "link failback prod --yes")
	h.waitSays("link status prod", "Arrived      group shipping")
	h.waitSays("link status prod", "Left behind  group reports: has members on this cluster")
}
