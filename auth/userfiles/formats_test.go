package userfiles

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

func TestFilesAsPeopleHaveThem(t *testing.T) {
	for name, want := range map[string]string{
		"configmap.yaml":      "!kubectl exec",
		"secret.yaml":         "!kubectl exec",
		"secrets.yaml":        "!staging",
		"compose.yaml":        "jaas:app=app-secret jaas:etl=etl-secret",
		"kafka.env":           "jaas:app=app-secret",
		"kafkauser.yaml":      "strimzi:app=app-secret",
		"plain-users.json":    "list:app=app-secret list:etl=etl-secret",
		"provider.properties": "!config provider",
		"secrets.jsonl":       "list:app=app-secret list:etl=etl-secret",
		"escapes.json":        "list:app=app-secret",
		"slash.json":          "list:app=ab/cd",
	} {
		check(t, filepath.Join("testdata", name), "", want)
	}
}

func TestOnlyWhatKafkaWouldUse(t *testing.T) {
	const (
		login    = plainModule + `user_a="SECRET";`
		client   = "listener.name.my_in.plain.sasl.jaas.config=" + login + "\n"
		variable = "KAFKA_LISTENER_NAME_MY__IN_PLAIN_SASL_JAAS_CONFIG"
		service  = "services:\n  db: {}\n  k:\n    environment:\n      - " + variable + "=" + plainModule
	)
	for _, c := range [][2]string{
		{client + "listeners=MY_IN://:1\nsasl.enabled.mechanisms=GSSAPI, PLAIN", "jaas:a=SECRET"},
		{client + "listeners=OUT://:1", "!no such listener"},
		{client + "controller.listener.names=MY_IN", "!for controllers"},
		{client + "listener.security.protocol.map=MY_IN:SSL", "!does not use SASL"},
		{client + "sasl.enabled.mechanisms=PLAIN\nlistener.name.my_in.sasl.enabled.mechanisms=GSSAPI", "!lacks PLAIN"},
		{client + "listener.name.my_in.plain.sasl.server.callback.handler.class=Ldap", "!callback handler"},
		{"listeners=IN://:1\nsasl.jaas.config=" + login, "!only from listener.name"},
		{"KafkaClient { " + login + " };", "!only KafkaServer"},
		{"in.KafkaServer { " + login + " };", "jaas:a=SECRET"},
		{"KAFKA_LISTENERS=MY_IN://:1\nexport " + variable + "=" + strconv.Quote(login), "jaas:a=SECRET"},
		{"KAFKA_CLIENT_USERS=a,b\nKAFKA_CLIENT_PASSWORDS='x,y'", "jaas:a=x jaas:b=y"},
		{service + `user_a="x$$y";`, "jaas:a=x$y"},
		{service + `user_a="x$y";`, "!placeholder"},
		{service + ";", "!this Compose file"},
		{`{"bootstrap": "SECRET"}`, "!format is unknown"},
		{`{"Name": "n", "SecretString": "{\"username\":\"a\",\"password\":\"x\"}"}`, "list:a=x"},
		{"kind: KafkaUser\nmetadata: {name: a, labels: {strimzi.io/cluster: p}}\nspec: {authentication: {type: scram-sha-512}}", "!cluster=p -o yaml"},
		{"SCRAM credential configs for user-principal 'a' are SCRAM-SHA-512=iterations=4096", "!--zookeeper"},
		{"Configs for user-principal 'a' are SCRAM-SHA-512=salt=MQ==,stored_key=SECRET", "!cut off"},
		{"[" + strings.Repeat("1,", 5<<20) + "1]", "!Split it"},
		{"user,password\n\x1b[32ma,SECRET", "!control character"},
		{`[{"password": "SECRET"}]`, "!field user or password is missing"},
		{"&a [*a]", "!Split it"},
	} {
		check(t, "-", c[0], c[1])
	}
}

func TestPlaceholders(t *testing.T) {
	for _, value := range []string{"${PW}", "a${env:PW}", "$APP_PASSWORD", "$(cat f)", "{{ .Values.pw }}", "<password>", "%PW%", "[hidden]", "****",
		"ENC[AES256_GCM,data:x]", "vault:secret/kafka#pw"} {
		check(t, "-", "user;password\na;"+value, "!placeholder")
	}
	for _, value := range []string{"pa$$word", "$ecret", "a{b}", "<3>", "100%", "x${y"} {
		check(t, "-", "user;password\na;"+value, "list:a="+value)
	}
}
