package object

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/hawserio/hawser/internal/textfile"
)

const googleScope = "https://www.googleapis.com/auth/devstorage.read_write"

// googleAccess returns how requests prove who sends them. An endpoint without TLS is an emulator, and gets no token of the machine.
func (l Location) googleAccess() (access, error) {
	if l.Plain && l.Credentials == "" {
		return access{authorize: func(*http.Request) error { return nil }}, nil
	}
	client, err := issuerClient(l)
	tokens := &bearer{fetch: func(ctx context.Context) (string, time.Time, error) {
		found, err := l.googleCredentials(context.WithValue(ctx, oauth2.HTTPClient, client))
		if err != nil {
			return "", time.Time{}, tokenError(err, false)
		}
		token, err := found.TokenSource.Token()
		if err != nil {
			failed, answered := errors.AsType[*oauth2.RetrieveError](err)
			return "", time.Time{}, tokenError(err, !answered || passes(failed.Response.StatusCode))
		}
		return token.AccessToken, token.Expiry, nil
	}}
	return access{tokens.authorize, tokens.rejected}, err
}

// googleCredentials reads the credentials-file, or finds the application default credentials.
func (l Location) googleCredentials(ctx context.Context) (*google.Credentials, error) {
	if l.Credentials == "" {
		return google.FindDefaultCredentials(ctx, googleScope)
	}
	text, err := textfile.Read(l.Credentials)
	if err != nil {
		return nil, fmt.Errorf("read the credentials-file: %w", err)
	}
	var file struct{ Type google.CredentialsType }
	if json.Unmarshal(text, &file) != nil {
		return nil, fmt.Errorf("%s is not a JSON file with credentials for Google Cloud", l.Credentials)
	}
	return google.CredentialsFromJSONWithType(ctx, text, file.Type, googleScope)
}
