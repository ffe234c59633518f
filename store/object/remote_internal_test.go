package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/auth/authtest"
)

func TestATokenOutlastsAnOutageOfItsIssuer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		issued := 0
		tokens := &bearer{fetch: func(ctx context.Context) (string, time.Time, error) {
			if down.Load() {
				<-ctx.Done()
				return "", time.Time{}, errors.New("the issuer is down")
			}
			issued++
			return fmt.Sprint(issued), time.Now().Add(time.Hour), nil
		}}
		after := func(minutes time.Duration, want string) {
			t.Helper()
			time.Sleep(minutes * time.Minute)
			rq, begun := &http.Request{Header: http.Header{}}, time.Now()
			err := tokens.authorize(rq)
			if got := fmt.Sprint(rq.Header.Get("Authorization"), err); !strings.HasPrefix(got, want) || err == nil && time.Since(begun) > 0 {
				t.Errorf("got %q after %v, want %q", got, time.Since(begun), want)
			}
		}
		after(0, "Bearer 1")
		after(31, "Bearer 1")
		after(1, "Bearer 2")
		down.Store(true)
		after(40, "Bearer 2")
		after(10, "Bearer 2")
		after(10, "the issuer is down")
		down.Store(false)
		after(1, "Bearer 3")
	})
}

func TestARequestCannotReadItsBodyAfterTheUpload(t *testing.T) {
	lent := &loan{bytes: []byte("records")}
	late := lent.reader()
	lent.end()
	if got, err := io.ReadAll(late); err == nil || len(got) > 0 {
		t.Errorf("read %q, %v", got, err)
	}
}

// No request is sent.
func TestTheURLAndTheEnvironmentNameTheAzureAccount(t *testing.T) {
	authtest.SetCloudless(t)
	const china = "DefaultEndpointsProtocol=https;AccountName=main;AccountKey=a2V5;EndpointSuffix=core.chinacloudapi.cn"
	for _, c := range []struct{ query, connection, want string }{
		{"account=main", "", "https://main.blob.core.windows.net"},
		{"", china, "https://main.blob.core.chinacloudapi.cn"},
		{"account=backups", china, "https://backups.blob.core.windows.net"},
		{"account=backups", "BlobEndpoint=https://main.blob.core.windows.net/;SharedAccessSignature=sig=x", "https://backups.blob.core.windows.net"},
		{"", "", "Add ?account=NAME"},
		{"account=main.example/", "", "Add ?account=NAME"},
		{"", "a2V5", "must have a connection string"},
		{"endpoint=http://127.0.0.1:1/main", "", "only with https"},
		{"region=westeurope", "", "Known are account, endpoint"},
	} {
		t.Setenv("AZURE_STORAGE_CONNECTION_STRING", c.connection)
		at, err := ParseLocation("azblob://records/dr?" + c.query)
		server := ""
		if err == nil {
			server, _, err = at.azureAccess()
		}
		if !strings.Contains(fmt.Sprint(server, err), c.want) {
			t.Errorf("%+v: got %s, %v", c, server, err)
		}
	}
}

func TestARevokedTokenIsReplaced(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer new" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	later := time.Now().Add(time.Hour)
	tokens := &bearer{fetch: func(context.Context) (string, time.Time, error) { return "new", later, nil }}
	tokens.current.Store(&accessToken{text: "revoked", renew: later, until: later})
	api := webAPI{server.Client().Transport, access{tokens.authorize, tokens.rejected}, explainGCS}
	for attempt, works := range []bool{false, true} {
		if _, err := api.call(t.Context(), request{method: http.MethodGet, url: server.URL}); (err == nil) != works {
			t.Errorf("attempt %d: %v", attempt, err)
		}
	}
}
