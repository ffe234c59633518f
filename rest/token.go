package rest

import (
	"net/http"

	"github.com/hawserio/hawser/rest/api"
)

// Owner knows the token, which gives all permissions on the HTTP port.
type Owner interface {
	// Sent reports whether a request has the token. A wrong one returns an error, as in Access.Login.
	Sent(r *http.Request) (bool, error)
	Credentials() api.Token
}

// ownerPrincipal is who has sent the token. No login leads to a principal of this type.
const ownerPrincipal = "Token:owner"

func (s *server) isOfOwner(r *http.Request) (bool, error) {
	if s.Owner == nil {
		return false, nil
	}
	return s.Owner.Sent(r)
}

// getToken is for the command line on the machine of a broker, which has logged in with a key that is valid only there.
func getToken(c *call) error {
	if c.principal != ownerPrincipal {
		return &failure{status: http.StatusForbidden, code: codeForbidden, text: "Only hawser's system user gets the token. Run 'hawser token' as that " +
			"user on the machine of a broker, or read the file 'token' in its data directory."}
	}
	return c.json(http.StatusOK, c.Owner.Credentials())
}
