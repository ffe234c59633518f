package live_test

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/client"
)

// plan compares a manifest with the cluster, and has the cluster check the steps, as `hawser apply --dry-run` does.
func (s side) plan(text string) (manifest.Plan, error) {
	s.t.Helper()
	m, err := manifest.Read([]byte(text))
	if err != nil {
		return manifest.Plan{}, err
	}
	have, err := live.Read(s.t.Context(), s.Client, m)
	if err != nil {
		return manifest.Plan{}, err
	}
	plan, err := manifest.Compare(m, have)
	if err == nil && len(plan.Held) > 0 {
		err = plan.Held
	}
	for _, step := range plan.Steps {
		if err == nil {
			err = live.Run(s.t.Context(), s.Client, step, client.ValidateOnly)
		}
	}
	return plan, err
}

// prune takes the steps to a manifest once, as `hawser apply --prune` does. No difference may be left.
func (s side) prune(text string) {
	s.t.Helper()
	plan, err := s.plan(text)
	if err != nil {
		s.t.Fatalf("%s: %v", text, err)
	}
	for _, step := range slices.Concat(plan.Steps, plan.Extra) {
		if err := live.Run(s.t.Context(), s.Client, step, client.Do); err != nil {
			s.t.Fatalf("%s: %v", step, err)
		}
	}
	if plan, err = s.plan(text); err != nil || len(plan.Steps)+len(plan.Extra) > 0 {
		s.t.Fatalf("%s: the second plan has %v and %v, %v", text, plan.Steps, plan.Extra, err)
	}
}

func linkTo(source side, configs string) string {
	return "links: [{name: l, configs: {bootstrap.servers: '" + source.kafka + "', " + configs + "}}]\n"
}

func TestPruneWaitsForTheFailoversOfALink(t *testing.T) {
	source, c := start(t), start(t)
	source.apply("topics: [{name: orders, partitions: 8}]")
	c.prune(linkTo(source, "") + "mirrors: [{topic: orders, link: l}]")
	c.prune("links: []")
	if topic, err := live.Topic(t.Context(), c.Client, "orders"); err != nil || topic == nil {
		t.Errorf("the topic did not survive its link: %v", err)
	}
}

func TestThePrefixUnderItsOtherName(t *testing.T) {
	source, c := start(t), start(t)
	source.apply("topics: [{name: orders}]")
	c.prune(linkTo(source, "link.prefix: eu.") + "mirrors: [{topic: eu.orders, link: l}]")
	if _, err := c.plan(linkTo(source, "link.prefix: us.")); err == nil || !strings.Contains(err.Error(), `link.prefix is "eu.", not "us."`) {
		t.Errorf("with another prefix: %v", err)
	}
}

func TestFiltersStayWhenTheirFeatureIsTurnedOff(t *testing.T) {
	source, c := start(t), start(t)
	const filters = "consumer.offset.group.filters: {groupFilters: [{name: a, patternType: LITERAL, filterType: INCLUDE}]}"
	for _, enable := range []string{"true", "false", "False"} {
		c.prune(linkTo(source, filters+", consumer.offset.sync.enable: "+enable))
	}
}

// The new password does not open the old store, so the cluster refuses to compare it.
func TestANewStoreWithANewPassword(t *testing.T) {
	source, c := start(t), start(t)
	raw, err := os.ReadFile("../../auth/stores/testdata/cert.pem")
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(raw)
	certificates, err := x509.ParseCertificates(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	var file string
	for _, password := range []string{"first", "second"} {
		store, err := pkcs12.Modern.EncodeTrustStore(certificates, password)
		if err != nil {
			t.Fatal(err)
		}
		file = filepath.Join(t.TempDir(), "trust.p12")
		if err := os.WriteFile(file, store, 0o600); err != nil {
			t.Fatal(err)
		}
		c.prune(linkTo(source, fmt.Sprintf("ssl.truststore.location: %q, ssl.truststore.password: %s", file, password)))
	}
	if _, err := c.plan(linkTo(source, "ssl.truststore.password: wrong")); err == nil || !strings.Contains(err.Error(), "read ssl.truststore") {
		t.Errorf("with a wrong password: %v", err)
	}
}

func TestMistakesAreFoundBeforeTheFirstChange(t *testing.T) {
	c := start(t)
	for text, says := range map[string]string{
		"mirrors: [{topic: a, link: typo}]":                                                         `link "typo"`,
		"mirrors: [{topic: a, link: typo, start_with: reverse}]":                                    `link "typo"`,
		"acls: [{principal: 'User:a', resource_type: TOPIC, resource_name: a, operations: [REED]}]": "REED",
		"acls: [{principal: alice, resource_type: TOPIC, resource_name: a, operations: [READ]}]":    "such as User:alice",
	} {
		if _, err := c.plan(text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// The cluster tries new configs first, and the new address only works without the old security.protocol.
func TestPruneMovesALinkToPlaintext(t *testing.T) {
	source, c := start(t), start(t)
	c.prune(linkTo(source, ""))
	_, port, _ := strings.Cut(source.kafka, ":")
	secured := []manifest.Change{{Name: "security.protocol", To: "SSL"}, {Name: "bootstrap.servers", To: "localhost:" + port}}
	if err := c.AlterLinkConfigs(t.Context(), "l", manifest.Alterations(secured), client.Do); err != nil {
		t.Fatal(err)
	}
	m, err := manifest.Read([]byte(linkTo(source, "")))
	if err != nil {
		t.Fatal(err)
	}
	have, err := live.Read(t.Context(), c.Client, m)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := manifest.Compare(m, have)
	plan = plan.Pruning()
	if err != nil || len(plan.Steps) != 1 || len(plan.Extra) != 0 {
		t.Fatalf("%v and %v, %v", plan.Steps, plan.Extra, err)
	}
	if err := live.Run(t.Context(), c.Client, plan.Steps[0], client.Do); err != nil {
		t.Error(err)
	}
}
