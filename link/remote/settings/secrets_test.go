package settings

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/hawserio/hawser/meta"
)

const plainLogin = `org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";`

func linkWithSecrets() *meta.Link {
	link := &meta.Link{Name: "l"}
	link.Configs, link.Secrets = Split(map[string]string{KeyBootstrap: "a:1,b:1", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN",
		keyJAAS: plainLogin, "schema.sync.source.url": "https://r", "schema.sync.source.bearer.auth.token": "t"})
	return link
}

// alterInSteps makes changes that are separated by " then ", with configs that are separated by " and ".
func alterInSteps(link *meta.Link, steps string) (_ *meta.Link, err error) {
	for step := range strings.SplitSeq(steps, " then ") {
		var changes []Change
		for pair := range strings.SplitSeq(step, " and ") {
			name, value, _ := strings.Cut(pair, "=")
			changes = append(changes, Change{name, &value})
		}
		if link, err = Alter(link, changes); err != nil {
			return nil, err
		}
	}
	return link, nil
}

func TestStoredSecretsStayWithTheirServers(t *testing.T) {
	const oauth = "sasl.mechanism=OAUTHBEARER and sasl.oauthbearer.token.endpoint.url=https://i and sasl.jaas.config=" +
		`org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId="c" clientSecret="s";`
	for _, c := range [][2]string{
		{"bootstrap.servers=b:1", "<nil>"},
		{"bootstrap.servers=a:1,c:1", "new address"},
		{"bootstrap.servers=c:1 and sasl.jaas.config=" + plainLogin, "<nil>"},
		{"bootstrap.address.map=a:1=c:1", "new address"},
		{"security.protocol=SASL_PLAINTEXT", "weaker TLS"},
		{"ssl.endpoint.identification.algorithm=", "weaker TLS"},
		{"security.protocol=SSL and bootstrap.servers=c:1", "<nil>"},
		{"security.protocol=SSL and bootstrap.servers=c:1 then security.protocol=SASL_SSL", "another kind of login"},
		{oauth + " then sasl.oauthbearer.token.endpoint.url=https://other", "new address"},
		{"schema.sync.source.url=https://r/path", "<nil>"},
		{"schema.sync.source.url=http://r", "without TLS"},
		{"schema.sync.source.url= then schema.sync.source.url=https://other", "new address"},
	} {
		if _, err := alterInSteps(linkWithSecrets(), c[0]); !strings.Contains(fmt.Sprint(err), c[1]) {
			t.Errorf("%s: got %v, want %s", c[0], err, c[1])
		}
	}
	if CheckLogin(linkWithSecrets(), map[string]string{KeyBootstrap: "c:1"}) == nil {
		t.Error("the configs of a command can send the link's password elsewhere")
	}
}

func TestAdminCredentialsKeepTheirConnection(t *testing.T) {
	link, _ := WithAdmin(linkWithSecrets(), map[string]string{keyJAAS: plainLogin})
	want := routeOf(All(link))
	for _, change := range []string{"bootstrap.servers=c:1", "bootstrap.address.map=a:1=c:1", "security.protocol=SASL_PLAINTEXT"} {
		var err error
		if link, err = alterInSteps(link, change+" and sasl.jaas.config="+plainLogin); err != nil {
			t.Fatal(err)
		}
		set, _ := ForLogin(link, AdminLogin, nil)
		if err := CheckLogin(link, Admin(link)); err != nil || !reflect.DeepEqual(routeOf(set), want) {
			t.Errorf("%s: they go to %+v: %v", change, routeOf(set), err)
		}
	}
}

func TestAURLWithAPasswordIsStoredAsASecret(t *testing.T) {
	const key = "sasl.oauthbearer.token.endpoint.url"
	for address, secret := range map[string]bool{"https://me:pw@host/token": true, "https://host:443/token?for=me@there": false, "https://me@host": false} {
		plain, secrets := Split(map[string]string{key: address})
		if _, is := secrets[key]; is != secret || All(&meta.Link{Configs: plain, Secrets: secrets})[key] != address {
			t.Errorf("%s is a secret: %v", address, is)
		}
	}
}
