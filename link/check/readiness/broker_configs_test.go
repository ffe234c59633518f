package readiness

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/meta"
)

// withConfigs is ready for a standby and its source. The source hides the value ?.
func withConfigs(ours, theirs string) (Here, There) {
	here, there := ready()
	file := map[string]string{}
	for word := range strings.FieldsSeq(ours) {
		name, value, _ := strings.Cut(word, "=")
		file[name] = value
	}
	here.Protecting = true
	here.AllowsUnlisted = file[keyUnlisted] == "true"
	here.Configs = func() config.Standby { return config.Standby{File: file} }
	here.CountBrokers = func() int { return 2 }
	there.Brokers = Brokers{Count: 6, Configs: config.Described{keyAuthorizer: {}}, AllowsUnlisted: new(false)}
	const common = "listeners=A://:1,C://:2 controller.listener.names=C listener.security.protocol.map=A:SASL_SSL,B:SSL,C:PLAINTEXT "
	for word := range strings.FieldsSeq(common + theirs) {
		name, value, _ := strings.Cut(word, "=")
		there.Brokers.Configs[name] = config.Shown{Value: strings.TrimSuffix(value, "?"), Set: true, Hidden: value == "?"}
	}
	return here, there
}

func summary(here Here, there There) (codes, fixes string) {
	for _, f := range Evaluate(here, there, nil) {
		codes += " " + f.Severity[:1] + ":" + f.Code + ":" + f.Subject
		fixes += f.Fix
	}
	return strings.TrimSpace(codes), fixes
}

func TestDifferencesBetweenBrokers(t *testing.T) {
	const timeout = "transaction.max.timeout.ms"
	unknown := func(_ *Here, s *There) { s.Brokers.AllowsUnlisted = nil }
	acceptPlain := func(h *Here, _ *There) { h.Listeners[0].Mechanisms = []string{"PLAIN", "SCRAM-SHA-512"} }
	const zooKeeper = keyAuthorizer + "=kafka.security.authorizer.AclAuthorizer"
	allListed := func(h *Here, s *There) {
		s.Brokers.AllowsUnlisted = &h.AllowsUnlisted
		for kind, name := range map[string]string{"CLUSTER": "kafka-cluster", "TOPIC": "*"} {
			a := aclplan.ACL{Principal: "User:app", Permission: "ALLOW", Operation: "DESCRIBE", ResourceType: kind, Resource: name}
			s.ACLs = append(s.ACLs, a)
			h.ACLs[a] = true
		}
	}
	for _, c := range []struct {
		ours, theirs, want, fix string
		plant                   func(*Here, *There)
	}{
		{theirs: "num.io.threads=64 max.connections=100 log.retention.bytes=-2 group.coordinator.rebalance.protocols=classic"},
		{theirs: timeout + "=3600000", want: "E:CONFIG_DIFFERS:" + timeout, fix: "--protect"},
		{theirs: timeout + "=3600000", ours: timeout + "=5", want: "E:CONFIG_DIFFERS:" + timeout, fix: timeout + "=3600000"},
		{theirs: timeout + "=3600000", want: "W:CONFIG_DIFFERS:" + timeout, plant: func(h *Here, _ *There) { h.Protecting = false }},
		{theirs: timeout + "=5", want: "W:CONFIG_DIFFERS:" + timeout},
		{theirs: timeout + "=?", want: "W:CONFIG_HIDDEN:" + timeout},
		{theirs: "create.topic.policy.class.name=a.B", want: "W:CONFIG_UNSUPPORTED:create.topic.policy.class.name"},
		{theirs: "principal.builder.class=a.B", want: "E:CONFIG_UNSUPPORTED:principal.builder.class"},
		{theirs: "super.users=?", want: "W:CONFIG_HIDDEN:super.users"},
		{theirs: keyAuthorizer + "=a.Roles", want: "E:NO_ACLS:orders W:CONFIG_UNSUPPORTED:" + keyAuthorizer},
		{ours: keyUnlisted + "=true", want: "E:CONFIG_DIFFERS:" + keyUnlisted, fix: keyUnlisted + "=false"},
		{theirs: keyUnlisted + "=?", plant: unknown, want: "E:CONFIG_HIDDEN:" + keyUnlisted + " W:NO_ACLS:orders"},
		{theirs: keyUnlisted + "=?", ours: keyUnlisted + "=true", plant: unknown, want: "W:CONFIG_HIDDEN:" + keyUnlisted},
		{theirs: "listener.name.a.sasl.enabled.mechanisms=GSSAPI", want: "W:NO_LIKE_LISTENER:A"},
		{theirs: "sasl.enabled.mechanisms=PLAIN", want: "W:CONFIG_HIDDEN:sasl.jaas.config", plant: acceptPlain},
		{theirs: "sasl.enabled.mechanisms=PLAIN", plant: func(h *Here, s *There) {
			acceptPlain(h, s)
			h.Credentials = map[meta.ScramKey]*meta.Scram{{}: {Plain: true}}
		}},
		{ours: keyUnlisted + "=true", want: "W:CONFIG_DIFFERS:" + keyAuthorizer, plant: func(_ *Here, s *There) { s.Open = true }},
		{ours: "hawser.http.authentication=none", want: "E:LOGIN_NOT_REQUIRED:HTTP", plant: func(h *Here, _ *There) { h.AnonymousIsSuper = true }},
		{theirs: `listeners=B://:1 ssl.client.auth=required ssl.principal.mapping.rules=RULE:^CN=(\w+)$/$1/`,
			want: "E:CONFIG_DIFFERS:ssl.principal.mapping.rules", fix: `listener.name.tls.ssl.principal.mapping.rules=RULE:^CN=(\\w+)`,
			plant: func(h *Here, _ *There) {
				h.Listeners = append(h.Listeners, Listener{Listener: apps.Listener{Name: "TLS", Protocol: "SSL", Certificate: true}})
			}},
		{theirs: "controller.listener.names= inter.broker.listener.name=C", ours: "hawser.http.authentication=none", want: "W:LOGIN_NOT_REQUIRED:HTTP"},
		{theirs: "process.roles=broker controller.quorum.voters=", want: "W:DELETION_REFUSED:User:app", plant: func(h *Here, s *There) {
			s.ACLs[0] = aclplan.ACL{Principal: "User:app", Permission: "ALLOW", Operation: "ALL", ResourceType: "CLUSTER"}
			h.ACLs[s.ACLs[0]] = true
		}},
		{theirs: zooKeeper, ours: keyUnlisted + "=true", plant: allListed, want: "W:PRODUCER_ID_REFUSED:"},
		{theirs: zooKeeper, plant: allListed},
		{ours: keyUnlisted + "=true", plant: allListed},
		{want: "W:NOT_CHECKED:broker configs", plant: func(_ *Here, s *There) { delete(s.Brokers.Configs, keyAuthorizer) }},
		{want: "W:QUOTAS_SHRINK:", fix: "quota.sync.factor=3", plant: func(h *Here, _ *There) { h.QuotaFactor = 1 }},
		{want: "E:ADMIN_LOGIN_FAILS:", plant: func(h *Here, s *There) {
			h.Failback.HasAdmin = true
			s.AdminProblem = "wrong password"
		}},
		{plant: func(h *Here, s *There) { // the only ACL is that of a fence
			h.Authorizer = false
			h.Locks = map[aclplan.ACL]bool{s.ACLs[0]: true}
		}},
	} {
		here, there := withConfigs(c.ours, c.theirs)
		if c.plant != nil {
			c.plant(&here, &there)
		}
		if got, fixes := summary(here, there); got != c.want || !strings.Contains(fixes, c.fix) {
			t.Errorf("%q here, %q on the source: got %s (%s), want %s (%s)", c.ours, c.theirs, got, fixes, c.want, c.fix)
		}
	}
}

func TestARaisedLimitIsInTheAuditLog(t *testing.T) {
	here, there := withConfigs("", "transaction.max.timeout.ms=3600000 message.max.bytes=1000")
	var got []string
	c := Checker{Logger: slog.New(slog.DiscardHandler), Audit: func(list ...event.AuditEntry) { got = append(got, list[0].Configs...) }}
	for _, result := range []error{context.DeadlineExceeded, nil} {
		here.StoreConfigs = func(context.Context, map[string]string) error { return result }
		c.followLimits(t.Context(), here, there)
	}
	if strings.Join(got, " ") != "transaction.max.timeout.ms" {
		t.Errorf("the audit log has %q", got)
	}
}

func TestBothCertificatesNeedTheNameOfTheBootstrapAddress(t *testing.T) {
	server := httptest.NewUnstartedServer(nil) // its certificate has example.com
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12}
	server.StartTLS()
	defer server.Close()
	for _, c := range []struct{ host, own, want string }{
		{"example.com", "example.com", ""},
		{"example.com", "standby.test", "E:BOOTSTRAP_CERTIFICATE:example.com"},
		{"standby.test", "standby.test", "E:BOOTSTRAP_CERTIFICATE:standby.test"},
		{"0.0.0.0", "standby.test", "E:BOOTSTRAP_CERTIFICATE:"},
		{"0.0.0.0", "example.com", "W:BOOTSTRAP_NAME_UNKNOWN:"},
	} {
		here, there := ready()
		here.Listeners[0].Leaf = &x509.Certificate{DNSNames: []string{c.own}}
		here.Route = BootstrapRoute{Address: c.host + ":9099", Listener: "IN", Servers: []string{server.Listener.Addr().String()}}
		var err error
		there.Certificates, err = readCertificates(t.Context(), here.Route)
		if got, _ := summary(here, there); err != nil || got != c.want {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}
