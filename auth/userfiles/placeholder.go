package userfiles

import (
	"fmt"
	"regexp"
	"strings"
)

var placeholder = regexp.MustCompile(strings.Join([]string{
	`^\$\{.+\}$`, `\$\{[A-Za-z_][\w.]+([:?-][^}]*)?\}`, // config providers and shells
	`^\$\(.+\)$`, `^\$[A-Z][A-Z_]{2,}[A-Z\d_]*$`,
	`^\{\{.+\}\}$`, `\{\{-? .+\}\}`, `^<%.+%>$`, `^[#%]\{.+\}#?$`, `^\(\(.+\)\)$`, `^(%+|@+|__)[A-Z][A-Z\d_]+(%+|@+|__)$`, // templates
	`^<[A-Za-z][\w :/#.-]*>$`, `(?i:placeholder|^replace[_-]?(me|with.*)$)`,
	`^\*{3,}$`, `(?i:^\[hidden\]$|^\W*redacted\W*$|^\(sensitive( value)?\)$)`, // what tools print instead
	`^ENC[\[(]`, `^\{cipher\}`, `^\$ANSIBLE_VAULT`, `^(vault:.+/|op://|ref\+\w+://|arn:aws[\w-]*:)`, // encrypted, or stored elsewhere
}, "|"))

// IsPlaceholder reports whether a value only stands for a password. Everybody who can read the template could log in with it.
func IsPlaceholder(value string) bool { return placeholder.MatchString(value) }

// bitnamiFile is where Bitnami's chart writes the configs with the real passwords.
const bitnamiFile = "kubectl exec POD -- cat /opt/bitnami/kafka/config/server.properties | hawser user import -"

func placeholderError(user, password string) error {
	remedy := "Use the file of the running broker, or put the password into a copy. If this is the password, set it with 'hawser user add'"
	if strings.Contains(password, "password-placeholder") {
		remedy = "Bitnami's chart replaces it in the pod, so run: " + bitnamiFile
	}
	return fmt.Errorf("the password of user %.100q is a placeholder. %s", user, remedy)
}
