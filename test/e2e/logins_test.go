//go:build e2e

package e2e

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/hawserio/hawser/auth/authtest"
)

// saved writes a file, and returns its path.
func saved(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	fatal(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// documentedLogin writes a file of docs/logins.md into dir, with dir in the place of /etc/hawser, and with other servers.
func documentedLogin(t *testing.T, dir, name, bootstrap string, replace ...string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/logins.md")
	fatal(t, err)
	found := regexp.MustCompile("(?s)# " + name + "\nbootstrap.servers=[^\n]*\n(.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatalf("docs/logins.md has no file %s", name)
	}
	return saved(t, dir, name, "bootstrap.servers="+bootstrap+"\n"+strings.NewReplacer(append(replace, "/etc/hawser", dir)...).Replace(string(found[1])))
}

func keyPEM(t *testing.T, key crypto.PrivateKey) string {
	t.Helper()
	raw, err := x509.MarshalPKCS8PrivateKey(key)
	fatal(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw}))
}

const (
	googleAccount = "link@my-project.iam.gserviceaccount.com"
	bearerGrant   = "urn:ietf:params:oauth:grant-type:jwt-bearer"
)

// tokenServer gives access tokens for signed assertions: at /google as Google does for a service account, and at /token as in RFC 7523.
func tokenServer(t *testing.T, google *rsa.PublicKey, client *ecdsa.PublicKey) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var key any = client
		want := jwt.Expected{Issuer: "hawser", Subject: "hawser", AnyAudience: jwt.Audience{"https://login.example"}}
		assertion, token := "", ""
		switch grant := r.PostFormValue("grant_type"); {
		case r.URL.Path == "/google" && grant == bearerGrant:
			key, want, assertion, token = google, jwt.Expected{Issuer: googleAccount}, r.PostFormValue("assertion"), "ya29.google"
		case grant == bearerGrant:
			assertion, token = r.PostFormValue("assertion"), "for-a-grant"
		case grant == "client_credentials" && r.PostFormValue("client_id") == "hawser" && r.Header.Get("Authorization") == "" &&
			r.PostFormValue("client_assertion_type") == "urn:ietf:params:oauth:client-assertion-type:jwt-bearer":
			assertion, token = r.PostFormValue("client_assertion"), "for-a-client"
		}
		var claims jwt.Claims
		var more struct {
			Scope string `json:"scope"`
		}
		parsed, err := jwt.ParseSigned(assertion, []jose.SignatureAlgorithm{jose.RS256, jose.ES256})
		if err != nil || parsed.Claims(key, &claims, &more) != nil || claims.Validate(want) != nil || claims.Expiry == nil ||
			r.URL.Path == "/google" && more.Scope != "https://www.googleapis.com/auth/cloud-platform" {
			http.Error(w, `{"error":"invalid_grant"}`, http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":3600}`, token+parsed.Headers[0].KeyID)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// vendorLogin checks the first message of a login as the vendors describe it, and returns who has logged in.
func vendorLogin(mechanism, message string) (string, error) {
	_, token, _ := strings.Cut(message, "auth=Bearer ")
	token, _, _ = strings.Cut(token, "\x01")
	decoded := func(part string) string {
		raw, _ := base64.RawURLEncoding.DecodeString(part)
		return string(raw)
	}
	switch parts := strings.Split(token, "."); {
	case mechanism == "PLAIN":
		return strings.ReplaceAll(message, "\x00", ":"), nil
	case mechanism == "AWS_MSK_IAM":
		var fields map[string]string
		if err := json.Unmarshal([]byte(message), &fields); err != nil || fields["version"] != "2020_10_22" || fields["host"] != "127.0.0.1" {
			return "", errors.New("malformed payload")
		}
		query := url.Values{}
		for _, name := range strings.Fields("Action X-Amz-Algorithm X-Amz-Credential X-Amz-Date X-Amz-Expires X-Amz-Security-Token " +
			"X-Amz-SignedHeaders X-Amz-Signature") {
			if value := fields[strings.ToLower(name)]; value != "" {
				query.Set(name, value)
			}
		}
		key, region, err := authtest.CheckConnect(fields["host"], query)
		return key + " in " + region, err
	case strings.HasPrefix(decoded(token), "https://"):
		signed, err := url.Parse(decoded(token))
		if err != nil {
			return "", err
		}
		key, _, err := authtest.CheckConnect(signed.Host, signed.Query())
		return key + " at " + signed.Host, err
	case len(parts) == 3:
		var claims struct {
			Sub, Scope string
			Exp        int64
		}
		if json.Unmarshal([]byte(decoded(parts[1])), &claims) != nil || claims.Scope != "kafka" || claims.Exp < time.Now().Unix() ||
			decoded(parts[0]) != `{"typ":"JWT","alg":"GOOG_OAUTH2_TOKEN"}` {
			return "", errors.New("malformed token")
		}
		return claims.Sub + " with " + decoded(parts[2]), nil
	}
	return token, nil
}

// Each file of the docs mirrors a topic through a server that admits only the right login. All servers are local.
func TestLogins_OfCloudServices(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	googleKey, err := rsa.GenerateKey(rand.Reader, 2048)
	fatal(t, err)
	clientKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	fatal(t, err)
	tokens := tokenServer(t, &googleKey.PublicKey, &clientKey.PublicKey)
	account, err := json.Marshal(map[string]string{"type": "service_account", "client_email": googleAccount, "private_key": keyPEM(t, googleKey),
		"token_uri": tokens + "/google"})
	fatal(t, err)
	profiles := fmt.Sprintf("[profile hawser]\naws_access_key_id=%s\naws_secret_access_key=%s\n[profile mirror]\nrole_arn=%s\nexternal_id=%s\n"+
		"source_profile=hawser\n", authtest.UserKey, authtest.SecretOf(authtest.UserKey), authtest.Role, authtest.ExternalID)
	keyFile, template := saved(t, dir, "assertion.pem", keyPEM(t, clientKey)), saved(t, dir, "template", `{"header":{"kid":"-7"}}`)
	env := append(authtest.Cloudless(t), "AWS_ENDPOINT_URL_STS="+authtest.NewSTS(t), "AWS_CONFIG_FILE="+saved(t, dir, "aws", profiles),
		"GOOGLE_APPLICATION_CREDENTIALS="+saved(t, dir, "google.json", string(account)))
	source := startHawserIn(t, env)
	h := startHawserIn(t, env, "--set", "hawser.link.google.credentials.enable=true", "--set", "hawser.link.token.files=file://"+keyFile+",file://"+template)
	CreateTopic(t, Client(t, source.Kafka), "orders", 1, 1, nil)
	produce(t, Client(t, source.Kafka), texts("orders", "v", 0, 3)...)

	const grant = "sasl.oauthbearer.jwt.retriever.class=org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever"
	for i, c := range []struct{ file, more, admits, refusal string }{
		{"confluent", "acks=all", ":API_KEY:API_SECRET", ""},
		{"msk", "", "ASIAROLE in eu-west-1", ""},
		{"msk-oauth", "", "ASIAROLE at kafka.eu-west-1.amazonaws.com", ""},
		{"google", "", googleAccount + " with ya29.google", ""},
		{"assertion", "", "for-a-client", ""},
		{"assertion", grant + ",sasl.oauthbearer.assertion.template.file=" + template, "for-a-grant-7", ""},
		{"msk", "sasl.aws.region=us-east-1", "ASIAROLE in eu-west-1", "Access denied"},
		{"msk", "sasl.aws.region=", "", "Set the link config sasl.aws.region"},
		{"msk-oauth", "sasl.jaas.config=" + `x.OAuthBearerLoginModule required awsProfileName="hawser" awsRoleArn="` + authtest.Role + `";`, "", "not authorized to perform sts:AssumeRole"},
		{"assertion", "sasl.oauthbearer.assertion.claim.aud=other", "", "invalid_grant"},
		{"assertion", "sasl.oauthbearer.assertion.algorithm=RS256", "", "must fit sasl.oauthbearer.assertion.algorithm"},
		{"assertion", "sasl.oauthbearer.assertion.file=" + filepath.Join(dir, "aws"), "", "hawser.link.token.files"},
	} {
		gates := newGates(t, source, dir, func(mechanism, message string) bool {
			who, err := vendorLogin(mechanism, message)
			return err == nil && who == c.admits
		})
		name := fmt.Sprint("l", i)
		args := []string{"link", "create", name, "--config", documentedLogin(t, dir, c.file+".properties", source.Kafka, "https://login.example/token", tokens+"/token"),
			"--config", gates + ",cluster.link.prefix=" + name + ".", "--allow-anonymous", "*"}
		if c.more != "" {
			args = append(args, "--config", c.more)
		}
		out, code := h.CLI(args...)
		if (code == 0) != (c.refusal == "") || !strings.Contains(out, c.refusal) || strings.Contains(out, "no effect") {
			t.Errorf("%s with %s: exit code %d\n%s", c.file, c.more, code, out)
		} else if code == 0 {
			h.says(0, "mirror create "+name+".orders --source-topic orders --wait --link "+name)
			sameText(t, "[v-0 v-1 v-2]", fmt.Sprint(valuesOf(visible(t, h.Kafka, name+".orders", 0))))
		}
	}
	source.says(1, "link create l --config "+documentedLogin(t, dir, "google.properties", h.Kafka), "hawser.link.google.credentials.enable")
}

func TestLogins_TheBrokerLimitsItsFilesAndIdentities(t *testing.T) {
	t.Parallel()
	h := StartHawser(t, "--set", "hawser.link.files=", "--set", "hawser.link.aws.identities=")
	base := map[string]string{"bootstrap.servers": h.Kafka, "security.protocol": "SASL_SSL", "sasl.mechanism": "AWS_MSK_IAM"}
	h.linkIsRejected("l", "", base, 400, "hawser.link.aws.identities")
	h.linkIsRejected("l", "", withConfigs(base, "ssl.keystore.location", filepath.Join(t.TempDir(), "missing")), 400, "hawser.link.files")
}
