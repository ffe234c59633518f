package readiness

import (
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/apps"
)

// advertising makes listeners from words of the form NAME/PROTOCOL=ADDRESS,ADDRESS.
func advertising(text string) (list []Listener) {
	for word := range strings.FieldsSeq(text) {
		head, addresses, _ := strings.Cut(word, "=")
		name, protocol, _ := strings.Cut(head, "/")
		list = append(list, Listener{Listener: apps.Listener{Name: name, Protocol: protocol}, Advertised: strings.Split(addresses, ",")})
	}
	return list
}

func aboutAddresses(all []Finding) (found string) {
	for _, f := range all {
		if f.Code == codeAddress && !f.Acknowledged {
			found += f.Severity + " " + f.Subject
		}
	}
	return found
}

func TestAddressesThatTheClientsOfTheSourceCannotReach(t *testing.T) {
	for _, c := range []struct{ own, source, other, route, want string }{
		{own: "A/SSL=localhost:1", source: "10.0.0.1:1", want: "ERROR localhost:1"},
		{own: "A/SSL=[::1]:1", source: "kafka.ns.svc:1", want: "ERROR [::1]:1"},
		{own: "A/SSL=127.0.0.1:1", source: "LOCALHOST:1"},
		{own: "A/SSL=dr.ns.svc:1", source: "kafka.example.com:1", want: "ERROR dr.ns.svc:1"},
		{own: "A/SSL=dr.ns.svc.cluster.local.:1", source: "kafka.svc.example.com:1", want: "ERROR dr.ns.svc.cluster.local.:1"},
		{own: "A/SSL=dr.ns.svc:1", source: "k-0.k.ns.svc.cluster.local:1"},
		{own: "A/SSL=dr.example.com:1", source: "kafka.ns.svc:1"},
		{own: "A/SSL=a.example.com:1,localhost:2", source: "kafka:1", want: "ERROR localhost:2"},
		{own: "A/SSL=dr.ns.svc:1 B/SSL=dr.example.com:2", source: "kafka:1"},
		{own: "A/SSL=dr.ns.svc:1 B/SSL=dr.example.com:2", source: "kafka:1", route: "A", want: "ERROR dr.ns.svc:1"},
		{own: "A/SSL=localhost:1 B/PLAINTEXT=dr.example.com:2", source: "kafka:1", want: "ERROR localhost:1"},
		{own: "A/PLAINTEXT=localhost:1", source: "kafka:1", want: "ERROR localhost:1"},
		{own: "A/SSL=dr.ns.svc:1", source: "kafka.ns.svc:1", other: "OUT://kafka.example.com:2", want: "WARNING dr.ns.svc:1"},
		{own: "A/SSL=dr.ns.svc:1 B/SASL_SSL=dr.example.com:2", source: "kafka.ns.svc:1", other: "OUT://kafka.example.com:2"},
		{own: "A/SSL=localhost:1", source: "localhost:1", other: "OUT://localhost:2,BROKERS://kafka:3"},
		{own: "A/SSL=localhost:1"},
	} {
		here, there := ready()
		here.Listeners, here.Login.Protocol, here.Route.Listener = advertising(c.own), "SSL", c.route
		there.Brokers.Addresses = strings.Fields(c.source)
		there.Brokers.Configs = config.Described{"listeners": {Value: "OUT://:2,BROKERS://:3"}, "advertised.listeners": {Value: c.other},
			"listener.security.protocol.map": {Value: "OUT:SSL,BROKERS:SSL"}, "inter.broker.listener.name": {Value: "BROKERS"}}
		var f findings
		f.addresses(here, there)
		if got := aboutAddresses(f); got != c.want {
			t.Errorf("%+v: found %q", c, got)
		}
	}
}

func TestAnAddressIsAcknowledgedOrCorrectedWhileTheSourceIsDown(t *testing.T) {
	here, there := ready()
	here.Listeners[0].Advertised, there.Brokers.Addresses = []string{"localhost:9092"}, []string{"kafka:9092"}
	earlier := Evaluate(here, there, nil)
	if got := aboutAddresses(Recall(here, earlier, nil)); got != "ERROR localhost:9092" {
		t.Errorf("without the source, the check finds %q", got)
	}
	for _, entry := range []string{codeAddress, codeAddress + ":localhost:9092"} {
		if got := aboutAddresses(Evaluate(here, there, []string{entry})); got != "" {
			t.Errorf("%s leaves %q", entry, got)
		}
	}
	here.Listeners[0].Advertised = []string{"dr:9092"}
	if got := aboutAddresses(Recall(here, earlier, nil)); got != "" || !slices.Equal(here.ClientAddresses()[0].Addresses, []string{"dr:9092"}) {
		t.Errorf("after the correction, the check finds %q and shows %v", got, here.ClientAddresses())
	}
}
