package userfiles

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/rest/api"
)

var jaasProperty = regexp.MustCompile(`(?m)^[ \t]*[\w.-]*sasl\.jaas\.config[ \t=:]`)

// jaas reads the users of PLAIN from a JAAS file or a server.properties.
func (r *reader) jaas(text []byte) error {
	if jaasProperty.Match(text) {
		set, err := textfile.Properties(text)
		if err != nil {
			return err
		}
		return r.brokerConfigs(set)
	}
	logins, err := config.ParseJAASFile(string(text))
	if err != nil {
		return fmt.Errorf("it names a login module, but cannot be read as a JAAS file: %w. If it is a script or a template, use the file of the "+
			"running broker", err)
	}
	for _, login := range logins {
		if login.Section == "" || strings.HasSuffix("."+login.Section, ".KafkaServer") {
			err = cmp.Or(err, r.addLogin(login))
		} else if len(plainUsers(login)) > 0 {
			r.leaveOut("section "+login.Section, "a broker reads only KafkaServer")
		}
	}
	return err
}

// plainUsers returns the passwords in the options user_NAME.
func plainUsers(login config.Login) map[string]string {
	users := map[string]string{}
	for option, password := range login.Options {
		name, is := strings.CutPrefix(option, "user_")
		if is && strings.HasSuffix(login.Module, "PlainLoginModule") { // ZooKeeper's module has such options too
			users[name] = password
		}
	}
	return users
}

func (r *reader) addLogin(login config.Login) error {
	users := plainUsers(login)
	for _, name := range slices.Sorted(maps.Keys(users)) {
		if err := r.addPassword(api.OriginJAAS, name, users[name]); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) leaveOut(place, why string) {
	r.notes = append(r.notes, fmt.Sprintf("The users in %.200s are left out, because %s.", place, why))
}

// brokerConfigs reads the sasl.jaas.config entries with which clients of that broker can log in.
func (r *reader) brokerConfigs(set map[string]string) error {
	broker := configs{}
	for key, value := range set {
		broker[fold(key)] = strings.TrimSpace(value)
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		value := strings.TrimSpace(set[key])
		if !strings.HasSuffix(key, "sasl.jaas.config") || value == "" {
			continue
		}
		login, err := config.ParseJAAS(value)
		switch why := broker.whyUnused(fold(key)); {
		case why != "":
			if len(plainUsers(login)) > 0 {
				r.leaveOut(key, why)
			}
			continue
		case err != nil && IsPlaceholder(value):
			err = errors.New("the value comes from a config provider or a variable. Put the value itself into a copy of the file")
		case err == nil:
			err = r.addLogin(login)
		}
		if err != nil {
			return fmt.Errorf("%.200s: %w", key, err)
		}
	}
	return nil
}

// configs are those of a broker, with folded names.
type configs map[string]string

var (
	separators = regexp.MustCompile(`[._-]+`)
	ofListener = regexp.MustCompile(`^listener\.name\.(.+)\.plain\.sasl\.jaas\.config$`)
)

// fold removes the differences between the spellings of a name in properties and in environment variables.
func fold(name string) string {
	return separators.ReplaceAllString(strings.ToLower(strings.TrimSpace(name)), ".")
}

// entry finds NAME or NAME:VALUE in a list.
func entry(list, name string) (value string, found bool) {
	for one := range strings.SplitSeq(list, ",") {
		if key, value, _ := strings.Cut(one, ":"); fold(key) == name {
			return fold(value), true
		}
	}
	return "", false
}

// lacks reports whether a list is known, and does not have a name. The file may be only a part of the configs.
func lacks(list, name string) bool {
	_, found := entry(list, name)
	return !found && list != "" && !strings.ContainsAny(list, "${")
}

// whyUnused says why clients cannot log in as the users of a sasl.jaas.config. It is empty if they can.
func (c configs) whyUnused(key string) string {
	if key == "plain.sasl.jaas.config" || key == "sasl.jaas.config" && c["listeners"] == "" {
		return ""
	}
	found := ofListener.FindStringSubmatch(key)
	if found == nil {
		return "a broker reads them only from listener.name.NAME.plain.sasl.jaas.config"
	}
	listener := found[1]
	prefix := "listener.name." + listener + "."
	protocol, mapped := entry(c["listener.security.protocol.map"], listener)
	_, controller := entry(c["controller.listener.names"], listener)
	class := c[prefix+"plain.sasl.server.callback.handler.class"]
	switch {
	case lacks(c["listeners"], listener):
		return "the broker has no such listener"
	case controller:
		return "that listener is for controllers"
	case mapped && (protocol == "plaintext" || protocol == "ssl"):
		return "that listener does not use SASL"
	case lacks(cmp.Or(c[prefix+"sasl.enabled.mechanisms"], c["sasl.enabled.mechanisms"]), "plain"):
		return "sasl.enabled.mechanisms lacks PLAIN"
	case class != "" && !strings.HasSuffix(class, ".PlainServerCallbackHandler"):
		return "a callback handler checks the passwords of that listener"
	}
	return ""
}
