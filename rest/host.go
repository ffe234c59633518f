package rest

import (
	"fmt"
	"net"
	"net/http"
	"strings"
)

// checkHost rejects a request for a host name that does not belong to this server. Otherwise, a web page could let its own name
// resolve to this address and use the API from a visitor's browser (DNS rebinding). Authentication, also with TLS, prevents this
// without the check.
func (s *server) checkHost(r *http.Request) error {
	if s.KnownHost == nil || r.TLS != nil || s.Access != nil && hasLogin(r) || r.URL.Path == "/metrics" ||
		strings.HasPrefix(r.URL.Path, "/health") {
		return nil
	}
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	if host == "" || s.KnownHost(host) {
		return nil
	}
	if isOwner, _ := s.isOfOwner(r); isOwner { // a wrong token is refused like none
		return nil
	}
	return &failure{status: http.StatusForbidden, code: codeForbidden, text: fmt.Sprintf("The host name %.100q is not allowed, because a web page "+
		"could use it to control this cluster. If this is a name of your broker, add it to the broker config hawser.http.hosts, or use an IP "+
		"address.", host)}
}

// hasLogin reports whether a request has a password or token, which Access checks. With any other Authorization header, the client
// is anonymous.
func hasLogin(r *http.Request) bool {
	_, _, basic := r.BasicAuth()
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return basic || strings.EqualFold(scheme, "bearer")
}
