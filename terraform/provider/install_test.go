package provider_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/manifest/livetest"
)

// block returns the first code block of a page in a language.
func block(t *testing.T, page, language string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(text)
	if found == nil {
		t.Fatalf("%s has no %s", page, language)
	}
	return string(found[1])
}

// TestTheExamplesOfTheDocs installs the provider as the docs say, and applies their example, and then those of the reference.
func TestTheExamplesOfTheDocs(t *testing.T) {
	tier.Nightly(t, "it builds the provider twice more")
	const guide = "../../docs/terraform.md"
	w, home := newWorkspace(t), t.TempDir()
	install := exec.Command("sh", "-ec", strings.ReplaceAll(block(t, guide, "sh"), "~", home))
	install.Dir = ".."
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="link" password="link-secret" user_link="link-secret" user_admin="admin-secret";`
	w.env = slices.DeleteFunc(w.env, func(v string) bool { return strings.HasPrefix(v, "TF_CLI_CONFIG_FILE=") })
	w.env = append(w.env, "HOME="+home, "TF_VAR_jaas="+jaas, "HAWSER_REST_PASSWORD=admin-secret")

	cert, key := certificateFiles(t, t.TempDir(), "")
	secured := ports.Address(t)
	source := livetest.Start(t, "--set", "listeners=PLAINTEXT://127.0.0.1:0,SASL_SSL://"+secured, "--set", "hawser.http.authentication=none",
		"--set", "ssl.keystore.location="+cert, "--set", "hawser.ssl.key.location="+key, "--set", "sasl.jaas.config="+jaas)
	source.Hawser("topic", "create", "orders")
	here := livetest.Start(t, "--set", "sasl.jaas.config="+jaas, "--set", "super.users=User:admin;User:ANONYMOUS",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	addresses := strings.NewReplacer("http://broker-1:8090", here.URL, `"broker-1.example:9094"`, `"`+secured+`", "ssl.truststore.location" = "`+cert+`"`)

	example := block(t, guide, "terraform")
	w.write(addresses.Replace(example))
	w.must("init")
	w.must("apply", "-auto-approve")
	if got := here.Hawser("mirror", "list"); !strings.Contains(got, "orders") {
		t.Errorf("the example has no mirror topic: %s", got)
	}

	pages, err := filepath.Glob("../docs/resources/*.md")
	if err != nil {
		t.Fatal(err)
	}
	reference, _, _ := strings.Cut(example, `provider "hawser"`)
	for _, page := range append(pages, "../docs/index.md") {
		text := block(t, page, "terraform")
		if strings.HasSuffix(page, "/topic.md") {
			text = strings.ReplaceAll(text, "orders", "payments") // the mirror topic has that name
		}
		reference += text
	}
	w.apply(addresses.Replace(reference))
	if got := here.Hawser("acl", "list"); !strings.Contains(got, "User:billing") {
		t.Errorf("the examples of the reference have no ACL: %s", got)
	}
}
