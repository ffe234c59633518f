package controller_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// guarded is the name of the resources of a broker that requires authentication.
const guarded = "guarded"

// guardedConfig is a server.properties with the users admin and operator.
func guardedConfig(password string) map[string]string {
	return map[string]string{"server.properties": `listeners=SASL_PLAINTEXT://0.0.0.0:9092
advertised.listeners=SASL_PLAINTEXT://guarded.streaming.svc:9092
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ` +
		`user_admin="admin-secret" user_operator="` + password + `";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin
`}
}

// putSecret creates or replaces a Secret.
func (k *kubernetes) putSecret(t *testing.T, name string, data map[string]string) {
	t.Helper()
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: k.namespace, Name: name}, StringData: data}
	if err := client.IgnoreNotFound(k.Delete(t.Context(), secret)); err != nil {
		t.Fatal(err)
	}
	if err := k.Create(t.Context(), secret); err != nil {
		t.Fatal(err)
	}
}

// saying is the reason and the message of the condition Ready.
func saying(conditions []metav1.Condition) string {
	if now := meta.FindStatusCondition(conditions, "Ready"); now != nil {
		return now.Reason + ": " + now.Message
	}
	return ""
}

// reconciler returns a function that reconciles a Hawser once.
func (k *kubernetes) reconciler(t *testing.T, name string) func() {
	o, _ := k.process(t, 1<<30)
	hawsers, _, _ := o.Reconcilers()
	return func() {
		_, _ = hawsers.Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKey{Namespace: k.namespace, Name: name}}) // the condition has it
	}
}

// grant allows operations to the user of the operator.
func grant(t *testing.T, kind, name string, operations ...string) {
	t.Helper()
	admin, err := rest.New("http://guarded.streaming.svc:8090", rest.Options{User: "admin", Password: "admin-secret"})
	if err != nil {
		t.Fatal(err)
	}
	var acls []api.CreateACLRequest
	for _, operation := range operations {
		acls = append(acls, api.CreateACLRequest{ResourceType: kind, ResourceName: name, PatternType: "LITERAL", Principal: "User:operator",
			Host: "*", Operation: operation, Permission: "ALLOW"})
	}
	if err := admin.CreateACLs(t.Context(), acls); err != nil {
		t.Fatal(err)
	}
}

// TestTheSecretsOfAHawser runs a broker whose users are in configSecret, and lets the operator log in with credentialsSecret.
func TestTheSecretsOfAHawser(t *testing.T) {
	t.Parallel()
	k := withPods(t, namespace)
	step := k.reconciler(t, guarded)
	hawserSays := func(text string) {
		t.Helper()
		k.until(t, "hawser/"+guarded, says, text, step)
	}
	o, f := k.process(t, 1<<30)
	resource := func(kind, spec string) string {
		return fmt.Sprintf("---\napiVersion: hawser.io/v1alpha1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n", kind, guarded, spec)
	}
	k.kubectl(t, resource("Hawser", "{image: 'registry.example/hawser:0.1.0', configSecret: users, credentialsSecret: login}"), "create", "-f", "-")
	hawserSays(`MissingSecret: Secret "users" does not exist`)
	k.putSecret(t, "users", map[string]string{"hawser.properties": "x"})
	hawserSays(`WrongSecret: Secret "users" has no key server.properties`)
	k.putSecret(t, "users", guardedConfig("first-secret"))
	hawserSays(`MissingSecret: Secret "login" does not exist`)
	k.putSecret(t, "login", map[string]string{"user": "operator"})
	hawserSays(`WrongSecret: Secret "login" has no key username`)
	k.putSecret(t, "login", map[string]string{"username": "operator", "password": "second-secret"})
	hawserSays("Refused: Authentication failed")
	k.putSecret(t, "users", guardedConfig("second-secret")) // restarts the broker
	hawserSays("Ready: ")
	if got := k.kubectl(t, "", "get", "hawser/"+guarded, "statefulset/"+guarded, "-o", "yaml"); strings.Contains(got, "second-secret") {
		t.Errorf("a password is outside its Secret:\n%s", got)
	}

	// The operator would replace the listener that has the login.
	k.patch(t, "hawser/"+guarded, `{"securityProtocol":"PLAINTEXT"}`)
	hawserSays("ConflictingConfig: the operator sets advertised.listeners")
	k.patch(t, "hawser/"+guarded, `{"securityProtocol":null}`)

	source := startSource(t)
	source.Hawser("topic", "create", "orders")
	grant(t, "CLUSTER", "kafka-cluster", "ALTER")
	k.kubectl(t, resource("ClusterLink", "{hawser: guarded, config: {bootstrap.servers: '"+source.Kafka+"'}}")+
		resource("MirrorTopic", "{link: guarded, topic: orders, status: Paused, deletionPolicy: Delete}"), "create", "-f", "-")
	key := client.ObjectKey{Namespace: namespace, Name: guarded}
	mirrorSays := func(text string) {
		k.reconcile(t, o, f, guarded, func() bool {
			var m v1alpha1.MirrorTopic
			return k.Get(t.Context(), key, &m) == nil && strings.Contains(m.Status.Status+" "+saying(m.Status.Conditions), text)
		})
	}
	mirrorSays("Refused: User:operator is not allowed to DESCRIBE on TOPIC")
	// These are the other permissions that docs/kubernetes.md names.
	grant(t, "CLUSTER", "kafka-cluster", "ALTER_CONFIGS")
	grant(t, "TOPIC", "orders", "CREATE", "DELETE", "ALTER", "ALTER_CONFIGS")
	mirrorSays("PAUSED Ready: ")
	for _, object := range []client.Object{&v1alpha1.MirrorTopic{}, &v1alpha1.ClusterLink{}} {
		object.SetNamespace(namespace)
		object.SetName(guarded)
		if err := k.Delete(t.Context(), object); err != nil {
			t.Fatal(err)
		}
		k.reconcile(t, o, f, guarded, func() bool { return k.Get(t.Context(), key, object) != nil })
	}
}
