package config

import (
	"regexp"
	"strings"
)

// loginInURL matches the user and the password of a URL.
var loginInURL = regexp.MustCompile(`(://[^/:\s]*):[^/\s]+@`)

// IsSecret reports whether a value of the config is never shown. A URL is a secret if it has a password.
func (k Key) IsSecret(value string) bool {
	isURL := strings.HasSuffix(k.Name, ".url") || strings.HasSuffix(k.Name, ".endpoints")
	return k.Sensitive || isURL && loginInURL.MatchString(value)
}

// WithoutPassword returns a URL for a message.
func WithoutPassword(address string) string { return loginInURL.ReplaceAllString(address, "$1:xxxxx@") }
