//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
)

// TestConsole_ExplainsWrongInput fills in forms wrongly, and expects messages that name the mistakes.
func TestConsole_ExplainsWrongInput(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"--set", "super.users=User:ANONYMOUS")
	CreateTopic(t, Client(t, h.Kafka), "orders", 1, 1, nil)
	person, source := atPage(t, h.HTTP), "Source brokers="+src.Kafka
	person.sees("No cluster links yet")
	for _, c := range []struct{ page, steps, want string }{ // a step is a button, or FIELD=TEXT
		{"new/sharing", "Next: topics", "Enter the address"},
		{"new/sharing", "Link name= |Next: topics", "Enter a name"},
		{"new/sharing", "Link name=my link|" + source + "|Next: topics", "Use 1 to 200 ASCII letters"},
		{"new/sharing", "Source brokers=127.0.0.1|Next: topics", "Use host:port"},
		{"new/sharing", "Source brokers=127.0.0.1:99999|Next: topics", "Use host:port"},
		{"new/sharing", "Source brokers=" + strings.TrimPrefix(src.HTTP, "http://") + "|Next: topics", "Use the port of a Kafka listener"},
		{"new/sharing", "Source brokers=" + h.Kafka + "|Next: topics", "Set the bootstrap servers of the other cluster"},
		{"new/sharing", source + "|Use TLS|Next: topics", "may not use TLS"},
		{"new/sharing", source + "|Use TLS|CA certificate=ca.pem|Next: topics", "as PEM text"},
		{"new/sharing", source + "|More options|Prefix for mirror topics=eu/|Next: topics", "only ASCII letters"},
		{"new/sharing", "Source brokers=127.0.0.1:1|Next: topics", "127.0.0.1:1: dial tcp"},
		{"new", "Next: connection", "Choose what the link is for"},
		{"topics", "Create topic", "Enter a name"},
		{"topics", "Topic name=new orders|Create topic", "Choose another name"},
		{"topics", "Topic name=orders|Create topic", "already exists"},
		{"topics", "Topic name=a|Partitions=0|Create topic", "Enter the partitions as a whole number"},
		{"topics", "Topic name=a|Partitions=1.5|Create topic", "Enter the partitions as a whole number"},
		{"topics", "Topic name=a|Days to keep records=-7|Create topic", "Enter the days as a number above 0"},
		{"topics", "Topic name=a|Days to keep records=7-14|Create topic", "Enter the days as a number above 0"},
		{"topics/orders", "Edit retention.ms=7d|Save", "without a unit"},
		{"topics/orders", "Edit cleanup.policy=keep|Save", "one of: compact, delete"},
		{"topics/orders", "Partition=4|Show records", "no partition 4"},
		{"permissions", "User name=alice|Save user", "Enter a user name and a password"},
		{"permissions", "Principal=User:alice|Add ACL", "Enter the name of the topic"},
		{"permissions", "Principal=alice|Resource name=orders|Add ACL", "User:alice"},
		{"permissions", "Resource name=orders|Add ACL", "User:alice"},
	} {
		fatal(t, person.page.Run(`location.hash = ""`)) // for an empty form
		person.sees("No cluster links yet")
		fatal(t, person.page.Run(`location.hash = "`+c.page+`"`))
		for step := range strings.SplitSeq(c.steps, "|") {
			name, text, isField := strings.Cut(step, "=")
			person.clicks(name)
			if isField {
				fatal(t, person.page.Run(`document.activeElement.select()`))
				person.types(text)
			}
		}
		var said string
		eventually.Within(t, time.Minute, "an error after "+c.steps, func() (bool, error) {
			err := person.page.Eval(`document.querySelector(".message.bad, .mistake")?.textContent || ""`, &said)
			return said != "", err
		})
		if !strings.Contains(said, c.want) {
			t.Errorf("%s: the page says %q, want %q", c.steps, said, c.want)
		}
	}
}
