package userfiles

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
)

const (
	clusterLabel = "strimzi.io/cluster"
	getSecrets   = "kubectl get secrets -l strimzi.io/kind=KafkaUser," + clusterLabel + "=%s -o yaml | hawser user import -"
)

// object is a Kubernetes object, or a list of them.
type object struct {
	Kind     string
	Metadata struct {
		Name, Namespace string
		Labels          map[string]string
		Deleted         string `yaml:"deletionTimestamp"`
	}
	Data       map[string]string
	StringData map[string]string `yaml:"stringData"`
	Items      []object
	Spec       struct{ Authentication authentication }
}

// authentication is that of a KafkaUser.
type authentication struct {
	Type     string
	Password struct {
		From struct {
			Secret struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
}

// kubernetes collects objects. A KafkaUser and its Secret can be in different files.
func (r *reader) kubernetes(tops []*yaml.Node) error {
	for _, top := range tops {
		var list object
		if err := top.Decode(&list); err != nil {
			return withoutValues(err)
		}
		for _, o := range append(list.Items, list) {
			o.Kind = cmp.Or(o.Kind, strings.TrimSuffix(list.Kind, "List")) // the items of a SecretList have no kind
			switch {
			case o.Metadata.Deleted != "":
			case o.Kind == "ConfigMap":
				if err := r.configMap(o); err != nil {
					return err
				}
			case o.Kind == "Secret":
				r.secrets = append(r.secrets, o)
			case o.Kind == "KafkaUser":
				r.kafkaUsers = append(r.kafkaUsers, o)
			}
		}
	}
	return nil
}

func (r *reader) configMap(o object) error {
	for _, name := range slices.Sorted(maps.Keys(o.Data)) {
		isConfig := strings.HasSuffix(name, ".properties") || strings.Contains(name, ".conf")
		if text := []byte(o.Data[name]); isConfig && isJAAS(text) {
			if err := r.jaas(text); err != nil {
				return fmt.Errorf("%.100s in ConfigMap %.100q: %w", name, o.Metadata.Name, err)
			}
		}
	}
	return nil
}

// checkOneCluster refuses the users of several Kafka clusters. Those in different namespaces can have the same name.
func (r *reader) checkOneCluster() error {
	clusters := map[string]bool{}
	namespaces := map[string]bool{}
	for _, o := range slices.Concat(r.secrets, r.kafkaUsers) {
		if o.Kind == "KafkaUser" || o.Metadata.Labels["strimzi.io/kind"] == "KafkaUser" {
			clusters[o.Metadata.Labels[clusterLabel]] = true
			namespaces[o.Metadata.Namespace] = true
		}
	}
	delete(clusters, "")
	delete(namespaces, "")
	switch {
	case len(clusters) > 1:
		return fmt.Errorf("the users belong to several Kafka clusters: %s. Select one: "+getSecrets, brief.Quoted(slices.Sorted(maps.Keys(clusters))), "NAME")
	case len(namespaces) > 1:
		return fmt.Errorf("the users are in several namespaces, but a Kafka cluster reads only one: %s. Select it with kubectl -n",
			brief.Quoted(slices.Sorted(maps.Keys(namespaces))))
	}
	return nil
}

// strimzi takes only the Secrets of KafkaUsers, because other Secrets have passwords too.
func (r *reader) strimzi() error {
	if err := r.checkOneCluster(); err != nil {
		return err
	}
	var certified []string
	others := map[string]object{}
	for _, o := range r.secrets {
		name, password, err := o.user()
		switch {
		case err != nil:
		case o.Data["client-passwords"] != "" && len(r.secrets) == 1:
			err = errors.New("it is of Bitnami's chart, and has passwords without the names of their users. Run: " + bitnamiFile)
		case name == "":
			others[o.Metadata.Namespace+"/"+o.Metadata.Name] = o
		case password == "":
			certified = append(certified, name)
		default:
			err = r.addPassword(api.OriginStrimzi, name, password)
		}
		if err != nil {
			return fmt.Errorf("Secret %q: %w", o.Metadata.Name, err)
		}
	}
	unused := maps.Clone(others)
	for _, o := range r.kafkaUsers {
		secret := o.Metadata.Namespace + "/" + o.Spec.Authentication.Password.From.Secret.Name
		delete(unused, secret)
		if o.Spec.Authentication.Type != "scram-sha-512" {
			certified = append(certified, o.Metadata.Name)
		} else if err := r.kafkaUser(o, others[secret]); err != nil {
			return fmt.Errorf("KafkaUser %q: %w", o.Metadata.Name, err)
		}
	}
	if len(certified) > 0 {
		r.notes = append(r.notes, "These KafkaUsers have no password. For their certificates, hawser must trust the clients CA: "+brief.Quoted(certified)+".")
	}
	var names []string
	for _, key := range slices.Sorted(maps.Keys(unused)) {
		names = append(names, unused[key].Metadata.Name)
	}
	if len(names) > 0 {
		r.notes = append(r.notes, "These Secrets are left out, because they lack the label strimzi.io/kind=KafkaUser: "+brief.Quoted(names)+".")
	}
	return nil
}

// kafkaUser takes the password from the Secret that the user refers to, unless Strimzi's own Secret has given it.
func (r *reader) kafkaUser(o, secret object) error {
	cluster := o.Metadata.Labels[clusterLabel]
	password, err := secret.value(o.Spec.Authentication.Password.From.Secret.Key)
	switch {
	case err != nil || r.passwords[api.OriginStrimzi][o.Metadata.Name] != "":
		return err
	case cluster == "":
		r.leaveOut("KafkaUser "+o.Metadata.Name, "it lacks the label "+clusterLabel)
		return nil
	case password == "":
		return fmt.Errorf("its password is in a Secret that the input lacks. Run: "+getSecrets, shellword.Quote(cluster))
	}
	return r.addPassword(api.OriginStrimzi, o.Metadata.Name, password)
}

// user returns no name for the Secret of something else. The name of a Secret can have a prefix that the user lacks.
func (o object) user() (name, password string, err error) {
	if o.Metadata.Labels["strimzi.io/kind"] != "KafkaUser" {
		return "", "", nil
	}
	jaas, err := o.value("sasl.jaas.config")
	if err != nil {
		return "", "", err
	}
	login, _ := config.ParseJAAS(jaas) // older versions of Strimzi have none
	password, err = o.value("password")
	return cmp.Or(login.Options["username"], o.Metadata.Labels["app.kubernetes.io/instance"], o.Metadata.Name), password, err
}

func (o object) value(key string) (string, error) {
	if text, is := o.StringData[key]; is {
		return text, nil
	}
	raw, err := base64.StdEncoding.DecodeString(o.Data[key])
	if err != nil {
		return "", fmt.Errorf("data.%s is not in base64", key)
	}
	return string(raw), nil
}
