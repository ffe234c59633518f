package settings

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/meta"
)

// A failback can have its own credentials, so that the link's user stays read-only. They are one secret of the link until the failback has
// ended. So they are encrypted and recovered like its passwords.

// loginPrefix begins the names of these secrets. No config has such a name.
const loginPrefix = "login:"

// LoginName returns the name of the secret for a command's credentials.
func LoginName(id string) string { return loginPrefix + id }

// AdminLogin names the credentials that a link keeps for its fences and failbacks.
const AdminLogin = loginPrefix + "admin"

// Admin returns those credentials, or nil. Never log them.
func Admin(link *meta.Link) map[string]string { return Login(link, AdminLogin) }

// Login is Admin for the credentials with any name.
func Login(link *meta.Link, name string) (configs map[string]string) {
	if link == nil || json.Unmarshal([]byte(link.Secrets[name].Reveal()), &configs) != nil {
		return nil
	}
	return configs
}

// WithAdmin returns a link with other such credentials, or without any.
func WithAdmin(link *meta.Link, configs map[string]string) (*meta.Link, error) {
	next := *link
	next.Secrets = maps.Clone(link.Secrets)
	delete(next.Secrets, AdminLogin)
	if len(configs) == 0 {
		return &next, nil
	}
	return WithLogin(&next, AdminLogin, configs)
}

// IsLogin reports whether a secret of a link has the credentials of a command, and is not a config.
func IsLogin(name string) bool { return strings.HasPrefix(name, loginPrefix) }

// isCredential reports whether a config says who the client is.
func isCredential(name string) bool {
	return strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "ssl.key")
}

// CheckLogin returns an error if configs cannot be the credentials of a command.
func CheckLogin(link *meta.Link, configs map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if !isOfConnection(name) && name != config.LoginPrincipal {
			return fmt.Errorf("%s is not a config of the connection. Use only bootstrap.servers, bootstrap.address.map, security.protocol, sasl.* and ssl.*", name)
		}
	}
	set, err := ForLogin(link, "", configs)
	if err == nil {
		err = config.Link.Check(set)
	}
	if err == nil {
		_, err = Read(link.Name, set)
	}
	if err == nil {
		err = checkSecretsStay(All(link), set, func(name string) bool { return configs[name] != "" })
	}
	return err
}

// ForLogin returns the configs of a link with other credentials: the stored ones with this name, or configs. Never log them.
func ForLogin(link *meta.Link, name string, configs map[string]string) (map[string]string, error) {
	if name != "" {
		if err := json.Unmarshal([]byte(link.Secrets[name].Reveal()), &configs); err != nil {
			return nil, fmt.Errorf("the credentials of the command are lost. Run it again with them")
		}
	}
	if configs == nil && ModeOf(link.Configs) == config.ModePush { // after a reversal, it writes to a Kafka whose own login may only read
		configs = Admin(link)
	}
	set := All(link)
	if slices.ContainsFunc(slices.Collect(maps.Keys(configs)), isCredential) {
		delete(set, config.LoginPrincipal)
		// The mechanism and what describes the source may be the same, but no part of the link's identity may mix with the command's.
		maps.DeleteFunc(set, func(name, _ string) bool {
			return isCredential(name) && name != "sasl.mechanism" && name != "sasl.aws.region" && !strings.HasPrefix(name, "sasl.kerberos.")
		})
	}
	maps.Copy(set, configs)
	return set, nil
}

// WithLogin returns a link with the credentials of a command.
func WithLogin(link *meta.Link, name string, configs map[string]string) (*meta.Link, error) {
	text, err := json.Marshal(configs)
	if err != nil {
		return nil, err
	}
	next := *link
	next.Secrets = map[string]meta.Secret{name: meta.NewSecret(string(text))}
	maps.Copy(next.Secrets, link.Secrets)
	return &next, nil
}

// Principal returns the name under which the other cluster knows the link's user, or that of other credentials, as far as the configs tell. It is
// "" if they do not. sure is false then, and where brokers often have rules that change the name. A target is always asked, because
// a service can know a login by its account.
func Principal(link *meta.Link, configs map[string]string) (name string, sure bool) {
	if link == nil {
		return "", false
	}
	set, _ := ForLogin(link, "", configs) // only stored credentials can be lost
	if name := set[config.LoginPrincipal]; name != "" {
		return name, true
	}
	security, err := readSecurity(reader{v: config.Link.Values(set)})
	if err != nil || ConnectionOf(link.Configs) == config.Inbound { // the other side logs in
		return "", false
	}
	name = security.Principal()
	kerberos := strings.HasPrefix(strings.ToUpper(security.Protocol), "SASL") && strings.EqualFold(security.Mechanism, "GSSAPI")
	return name, name != "" && !kerberos && ModeOf(link.Configs) != config.ModePush
}
