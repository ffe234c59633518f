package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// This file has how a link logs in at its source. Package link/remote/source does it.

// The values of sasl.login.callback.handler.class that make their own tokens.
const (
	MSKHandler    = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
	GoogleHandler = "com.google.cloud.hosted.kafka.auth.GcpLoginCallbackHandler"
)

const (
	kafkaBearer = "org.apache.kafka.common.security.oauthbearer."
	// JWTBearerRetriever is the value of sasl.oauthbearer.jwt.retriever.class that sends an assertion as the grant.
	JWTBearerRetriever = kafkaBearer + "JwtBearerJwtRetriever"
)

// knownHandlers are the other handler classes that do what a link does without them.
var knownHandlers = []string{"", kafkaBearer + "OAuthBearerLoginCallbackHandler", kafkaBearer + "secured.OAuthBearerLoginCallbackHandler",
	"software.amazon.msk.auth.iam.IAMClientCallbackHandler", "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"}

// strimziOptions has the options of Strimzi's OAuth handler that Kafka has under another name.
var strimziOptions = map[string]string{
	"oauth.client.id": "clientId", "oauth.client.secret": "clientSecret", "oauth.scope": "scope",
	"oauth.ssl.truststore.location": "ssl.truststore.location", "oauth.ssl.truststore.password": "ssl.truststore.password",
	"oauth.ssl.truststore.certificates": "ssl.truststore.certificates", "oauth.ssl.truststore.type": "ssl.truststore.type",
}

type loginModule struct {
	class   string
	options string // a regular expression for those that a link obeys
}

func (m loginModule) hasUser() bool { return strings.HasPrefix(m.options, "username") }

const awsOptions = `aws(ProfileName|StsRegion|ShouldUseFips|Role(Arn|SessionName|ExternalId|AccessKeyId|SecretAccessKey|SessionToken))`

// loginModules has the login module of each mechanism.
var loginModules = map[string]loginModule{
	"PLAIN":         {"org.apache.kafka.common.security.plain.PlainLoginModule", `username|password`},
	"SCRAM-SHA-256": {"org.apache.kafka.common.security.scram.ScramLoginModule", `username|password|tokenauth`},
	"SCRAM-SHA-512": {"org.apache.kafka.common.security.scram.ScramLoginModule", `username|password|tokenauth`},
	"AWS_MSK_IAM":   {"software.amazon.msk.auth.iam.IAMLoginModule", awsOptions},
	"GSSAPI":        {"com.sun.security.auth.module.Krb5LoginModule", `useKeyTab|keyTab|principal|serviceName|storeKey|doNotPrompt`},
	"OAUTHBEARER": {kafkaBearer + "OAuthBearerLoginModule", `clientId|clientSecret|scope|extension_.*|oauth\.(token\.endpoint\.uri|audience)|` +
		`ssl\.(key\.password|(key|trust)store\.(location|password|type|key|certificates|certificate\.chain))`},
}

// ReadLogin returns the options in sasl.jaas.config, or why they cannot work with a mechanism. Its errors have no secrets.
func ReadLogin(mechanism, jaas string) (map[string]string, error) {
	module, known := loginModules[mechanism]
	if !known {
		return nil, fmt.Errorf("sasl.mechanism %q is not supported. Use %s", mechanism, strings.Join(slices.Sorted(maps.Keys(loginModules)), ", "))
	}
	if jaas == "" && (mechanism == "OAUTHBEARER" || mechanism == "AWS_MSK_IAM") {
		return nil, nil
	}
	login, err := ParseJAAS(jaas)
	if err != nil {
		example := `key="value"`
		if module.hasUser() {
			example = `username="…" password="…"`
		}
		return nil, fmt.Errorf("read sasl.jaas.config: %w. Write it as Java clients do: %s required %s;", err, module.class, example)
	}
	options := login.Options
	for theirs, ours := range strimziOptions {
		if value, is := options[theirs]; is && options[ours] == "" {
			options[ours] = value
			delete(options, theirs)
		}
	}
	switch short := module.class[strings.LastIndexByte(module.class, '.')+1:]; {
	case !strings.HasSuffix(login.Module, short):
		return nil, fmt.Errorf("sasl.mechanism %s needs %s, but sasl.jaas.config has another login module. Change one of them", mechanism, short)
	case mechanism == "GSSAPI" && (options["keyTab"] == "" || options["principal"] == ""):
		return nil, errors.New(`a link cannot use a Kerberos ticket cache or password. Set useKeyTab=true keyTab="FILE" principal="USER@REALM" in ` +
			"sasl.jaas.config")
	case module.hasUser() && options["username"] == "":
		return nil, errors.New(`sasl.jaas.config has no username. Add username="…" password="…"`)
	}
	return options, nil
}

// CheckLogin returns an error if the valid configs of a link have a login that cannot work.
func CheckLogin(set map[string]string) error {
	v := Link.Values(set)
	if !strings.HasPrefix(v.Text("security.protocol"), "SASL_") {
		return nil
	}
	_, err := ReadLogin(v.Text("sasl.mechanism"), v.Text("sasl.jaas.config"))
	return err
}

// TokenVendor returns MSKHandler or GoogleHandler if the configs of a link name one of them, and "" otherwise. A token endpoint replaces them.
func TokenVendor(v Values) string {
	for _, key := range []string{"sasl.login.callback.handler.class", "sasl.client.callback.handler.class"} {
		if class := v.Text(key); (class == MSKHandler || class == GoogleHandler) && v.Text("sasl.oauthbearer.token.endpoint.url") == "" {
			return class
		}
	}
	return ""
}

func saslRule(prefix string) rule {
	return func(v Values) (fault string) {
		protocol := v.Text(prefix + "security.protocol")
		if !strings.HasPrefix(protocol, "SASL_") {
			return ""
		}
		mechanism, jaas, endpoint := prefix+"sasl.mechanism", prefix+"sasl.jaas.config", prefix+"sasl.oauthbearer.token.endpoint.url"
		switch name := v.Text(mechanism); {
		case name == "GSSAPI" && !strings.Contains(v.Text(jaas), "Krb5LoginModule"):
			return mechanism + " is GSSAPI, Kafka's default, which needs Krb5LoginModule in " + jaas + ". If you do not use Kerberos, " +
				"set it to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM"
		case name == "OAUTHBEARER" && v.Text(endpoint) == "" && !strings.Contains(v.Text(jaas), "oauth.token.endpoint.uri") &&
			(prefix != "" || TokenVendor(v) == ""):
			text := endpoint + " is required with " + mechanism + " OAUTHBEARER"
			if class := v.Text(prefix + "sasl.login.callback.handler.class"); !slices.Contains(knownHandlers, class) {
				text += ", because hawser cannot load the Java class " + class + ". See docs/logins.md"
			}
			return text
		case name != "OAUTHBEARER" && name != "AWS_MSK_IAM" && v.Text(jaas) == "":
			return jaas + " is required with " + prefix + "security.protocol " + protocol
		}
		return ""
	}
}

// LoginWarnings names the parts of a link's login that have no effect. Earlier versions accepted them, so they are no errors.
func LoginWarnings(set map[string]string) (texts []string) {
	v := Link.Values(set)
	mechanism, jaas := v.Text("sasl.mechanism"), v.Text("sasl.jaas.config")
	if !strings.HasPrefix(v.Text("security.protocol"), "SASL_") {
		if jaas != "" {
			texts = append(texts, "sasl.jaas.config has no effect. To log in, set security.protocol to SASL_SSL or SASL_PLAINTEXT.")
		}
		return texts
	}
	for _, key := range []string{"sasl.login.callback.handler.class", "sasl.client.callback.handler.class"} {
		if class := v.Text(key); !slices.Contains(knownHandlers, class) && class != TokenVendor(v) {
			texts = append(texts, fmt.Sprintf("%s has no effect. The link logs in without the Java class %s.", key, class))
		}
	}
	options, err := ReadLogin(mechanism, jaas)
	if err != nil {
		return texts
	}
	expression := loginModules[mechanism].options
	if TokenVendor(v) == MSKHandler {
		expression = awsOptions
	}
	obeyed := regexp.MustCompile("^(" + expression + ")$")
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if !obeyed.MatchString(name) {
			texts = append(texts, fmt.Sprintf("The option %.60s in sasl.jaas.config has no effect.", name))
		}
	}
	return texts
}

// linkLoginKeys are the security configs that only a source needs, and not a link's connection to its own cluster.
func linkLoginKeys() []Key {
	const assertion, listed = "sasl.oauthbearer.assertion.", " The broker config hawser.link.token.files must list it."
	return []Key{
		{Name: "sasl.aws.region", Type: String, Unset: true,
			Doc: "AWS region of an Amazon MSK cluster. Unset: the region in the host name of each source broker, or else AWS_REGION."},
		{Name: "sasl.kerberos.config.file", Type: String, Unset: true, Doc: "Path of krb5.conf on every broker. Unset: KRB5_CONFIG, or else /etc/krb5.conf."},
		{Name: "sasl.kerberos.service.name", Type: String, Unset: true,
			Doc: "First part of the Kerberos principals of the source brokers. Unset: serviceName in sasl.jaas.config, or else kafka."},
		Key{Name: assertion + "algorithm", Type: String, Default: "RS256", Doc: "Algorithm that signs assertions."}.with(oneOf("RS256", "ES256")),
		{Name: assertion + "claim.aud", Type: String, Unset: true, Doc: "Audience of assertions."},
		Key{Name: assertion + "claim.exp.seconds", Type: Int, Default: "300", Doc: "Lifetime of an assertion in seconds."}.with(between(0, 86400)),
		{Name: assertion + "claim.iss", Type: String, Unset: true, Doc: "Issuer of assertions."},
		{Name: assertion + "claim.jti.include", Type: Bool, Default: "false", Doc: "Gives each assertion a random ID."},
		Key{Name: assertion + "claim.nbf.seconds", Type: Int, Default: "60",
			Doc: "Time in seconds for which an assertion is valid before it is made."}.with(between(0, 3600)),
		{Name: assertion + "claim.sub", Type: String, Unset: true, Doc: "Subject of assertions."},
		{Name: assertion + "file", Type: String, Unset: true, Doc: "File with a signed assertion for token requests, which another program renews." + listed},
		{Name: assertion + "private.key.file", Type: String, Unset: true, Doc: "PEM file with the key that signs assertions for token requests." + listed},
		{Name: assertion + "private.key.passphrase", Type: Password, Unset: true, Doc: "Password of the key that signs assertions."},
		{Name: assertion + "template.file", Type: String, Unset: true, Doc: "JSON file with the objects header and payload to add to assertions." + listed},
		Key{Name: "sasl.oauthbearer.jwt.retriever.class", Type: Class, Default: kafkaBearer + "DefaultJwtRetriever",
			Doc: "Form of token requests. JwtBearerJwtRetriever sends the assertion as the grant. With the others, it replaces the client secret."}.
			with(oneOf(kafkaBearer+"DefaultJwtRetriever", kafkaBearer+"ClientCredentialsJwtRetriever", kafkaBearer+"FileJwtRetriever", JWTBearerRetriever)),
		{Name: "ssl.key.location", Type: String, Unset: true, Doc: "PEM file with the client key, if ssl.keystore.location has only the certificates."},
	}
}

func checkLinkFiles(text string) error {
	for entry := range strings.SplitSeq(text, ",") {
		if path := strings.TrimSpace(entry); path != "" && path != "*" && (path[0] != '/' || strings.Contains(path, "*")) {
			return errorf("%q is not the absolute path of a file or directory", path)
		}
	}
	return nil
}

// LoginPrincipal is the config that names the principal of a link's login, or of the credentials that it is stored with.
const LoginPrincipal = "login.principal"

func checkLoginPrincipal(value string) error {
	if kind, name, _ := strings.Cut(value, ":"); kind == "" || name == "" || name == "*" {
		return errors.New("it must name one principal with its type, such as User:hawser")
	}
	return nil
}
