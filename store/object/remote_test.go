package object_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/auth/authtest"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

// These tests show what the emulators in test/e2e cannot: identities, and responses that only the real services give.

func TestTheS3OfTestsKeepsTheContract(t *testing.T) {
	t.Parallel()
	bucket, err := storetest.Connect(t.Context(), storetest.StartS3(t).URL)
	check(t, err)
	storetest.RunBucket(t, bucket, 10)
}

func tempFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// emptyListing responds in the format of the cloud that the request is for.
func emptyListing(w http.ResponseWriter, r *http.Request) {
	if strings.Contains(r.URL.Path, "/storage/v1/") {
		fmt.Fprint(w, `{"kind":"storage#objects"}`)
	} else {
		fmt.Fprint(w, "\ufeff"+`<?xml version="1.0" encoding="utf-8"?><EnumerationResults><Blobs/><NextMarker/></EnumerationResults>`)
	}
}

// withTokens is an issuer of both clouds, and a bucket that needs its token.
func withTokens(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch {
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		fmt.Fprintf(w, `{"token_endpoint":"%s/token","authorization_endpoint":"%[1]s/authorize","issuer":"%[1]s/v2.0"}`, "https://"+r.Host+"/tenant")
	case strings.HasSuffix(r.URL.Path, "/token"):
		proof := r.FormValue("client_assertion") + r.FormValue("subject_token")
		known := proof == "pod" && strings.Contains(r.FormValue("scope"), "storage") || r.Header.Get("Metadata-Flavor") == "Google"
		if !known && r.URL.Path != "/valid/token" {
			http.Error(w, `{"error":"invalid_grant","error_description":"unknown identity"}`, http.StatusBadRequest)
			return
		}
		fmt.Fprint(w, `{"access_token":"granted","token_type":"Bearer","expires_in":3600}`)
	case r.Header.Get("Authorization") == "Bearer granted":
		emptyListing(w, r)
	default:
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func TestIdentitiesGetTokens(t *testing.T) {
	server, metadata := httptest.NewTLSServer(http.HandlerFunc(withTokens)), httptest.NewServer(http.HandlerFunc(withTokens))
	defer server.Close()
	defer metadata.Close()
	authtest.SetCloudless(t)
	for name, value := range map[string]string{"HOME": t.TempDir(), "GCE_METADATA_HOST": metadata.Listener.Addr().String(), "AZURE_CLIENT_ID": "hawser",
		"AZURE_TOKEN_CREDENTIALS": "WorkloadIdentityCredential", "AZURE_AUTHORITY_HOST": server.URL, "AZURE_TENANT_ID": "tenant"} {
		t.Setenv(name, value)
	}
	authority := tempFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	check(t, err)
	keyFile := func(state string) string {
		text, err := json.Marshal(map[string]string{"type": "service_account", "client_email": "hawser@example.com", "token_uri": server.URL + state + "/token",
			"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))})
		check(t, err)
		return "credentials-file=" + tempFile(t, string(text))
	}
	federation := fmt.Sprintf(`{"type":"external_account","audience":"pool","subject_token_type":"urn:ietf:params:oauth:token-type:jwt",
		"token_url":"%s/token","credential_source":{"file":%q}}`, server.URL, tempFile(t, "pod"))
	for name, c := range map[string]struct{ url, file, refused string }{
		"Azure workload identity":  {"azblob://b?", tempFile(t, "pod"), ""},
		"Azure, another pod":       {"azblob://b?", tempFile(t, "other"), "unknown identity"},
		"Google workload identity": {"gs://b?", "", ""},
		"Google federation":        {"gs://b?", tempFile(t, federation), ""},
		"Google key":               {"gs://b?" + keyFile("/valid"), "", ""},
		"Google, revoked key":      {"gs://b?" + keyFile("/revoked"), "", "unknown identity"},
		"Google, keys of AWS":      {"gs://b?credentials-file=" + tempFile(t, "[default]"), "", "is not a JSON file"},
	} {
		t.Setenv("AZURE_FEDERATED_TOKEN_FILE", c.file)
		t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", c.file)
		_, err := storetest.Connect(t.Context(), c.url+"&endpoint="+server.URL+"&ca-file="+authority)
		if c.refused == "" && err != nil || c.refused != "" && (!errors.Is(err, object.ErrDenied) || !strings.Contains(err.Error(), c.refused)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// serving connects to a bucket, and passes all later requests to a handler. A container of Azure needs a SAS.
func serving(t *testing.T, scheme string, handle http.HandlerFunc) *object.Remote {
	var connected atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case scheme == "azblob" && r.URL.Query().Get("sig") != "secret+":
			w.WriteHeader(http.StatusForbidden)
		case r.ContentLength < 0:
			w.WriteHeader(http.StatusLengthRequired)
		case connected.Load():
			handle(w, r)
		default:
			emptyListing(w, r)
		}
	}))
	t.Cleanup(server.Close)
	url := scheme + "://b?endpoint=" + server.URL
	if scheme == "azblob" {
		url += "&credentials-file=" + tempFile(t, "SharedAccessSignature=sv=1&sig=secret%2B\n")
	}
	bucket, err := storetest.Connect(t.Context(), url)
	check(t, err)
	connected.Store(true)
	return bucket
}

func TestAFailedReadNamesItsCause(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		scheme     string
		status     int
		body, want string
		kind       error
	}{
		{"azblob", 404, "<Error><Code>ContainerNotFound</Code></Error>", "ContainerNotFound", nil},
		{"azblob", 503, "<Error><Code>ServerBusy</Code><Message>Egress is over the account limit.\nRequestId:1</Message></Error>", "ServerBusy: Egress", store.ErrAway},
		{"azblob", 403, "<Error><Code>AuthorizationPermissionMismatch</Code></Error>", "PermissionMismatch", object.ErrDenied},
		{"azblob", 200, "the whole object", "ignores the header Range", nil},
		{"gs", 404, "No such object: b/k", "no such object", object.ErrNoObject},
		{"gs", 404, "The specified bucket does not exist.", `bucket "b" does not exist`, nil},
		{"gs", 429, `{"error":{"message":"The bucket exceeds the rate limit."}}`, "Too Many Requests: The bucket exceeds", store.ErrAway},
		{"gs", 401, "Invalid Credentials", "Invalid Credentials", object.ErrDenied},
	} {
		bucket := serving(t, c.scheme, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) })
		_, err := bucket.Get(t.Context(), "k", 1, 1)
		for _, kind := range []error{object.ErrNoObject, object.ErrDenied, store.ErrAway} {
			if text := fmt.Sprint(err); errors.Is(err, kind) != errors.Is(c.kind, kind) || !strings.Contains(text, c.want) || strings.Contains(text, "secret") {
				t.Fatalf("%+v: got %v", c, err)
			}
		}
	}
}

func TestAListingStartsAtItsKeyAndPassesEmptyPages(t *testing.T) {
	t.Parallel()
	for scheme, c := range map[string]struct{ start, token, empty, last string }{
		"azblob": {"startFrom", "marker", "<EnumerationResults><NextMarker>next</NextMarker></EnumerationResults>", "<EnumerationResults><Blobs><Blob><Name>m</Name>" +
			"<Properties><Last-Modified>Mon, 02 Jan 2006 15:04:05 GMT</Last-Modified></Properties></Blob></Blobs></EnumerationResults>"},
		"gs": {"startOffset", "pageToken", `{"kind":"storage#objects","nextPageToken":"next"}`, `{"kind":"storage#objects","items":[{"name":"m"}]}`},
	} {
		bucket := serving(t, scheme, func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue(c.start) != "k" || r.Form.Has("sv") && r.FormValue("api-version") < "2026-02-06" {
				t.Errorf("%s would scan the whole bucket", r.URL)
			}
			fmt.Fprint(w, map[string]string{"": c.empty, "next": c.last}[r.FormValue(c.token)])
		})
		if list, err := bucket.Page(t.Context(), "k", 5); err != nil || len(list) != 1 {
			t.Errorf("%s lists %v, %v", scheme, list, err)
		}
	}
}

func TestAnEmptyUploadHasALength(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"azblob", "gs"} {
		check(t, serving(t, scheme, func(http.ResponseWriter, *http.Request) {}).Put(t.Context(), "k", nil))
	}
}

func TestAKeyCanBeRewrittenAtGoogle(t *testing.T) {
	t.Parallel()
	var written atomic.Int64
	bucket := serving(t, "gs", func(w http.ResponseWriter, _ *http.Request) {
		if time.Since(time.UnixMilli(written.Load())) < time.Second {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		written.Store(time.Now().UnixMilli())
	})
	for range 2 {
		check(t, bucket.Put(t.Context(), "claim", []byte("beat")))
	}
}

func TestAHierarchicalNamespaceIsRefused(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Ms-Is-Hns-Enabled", fmt.Sprint(r.FormValue("restype") == "account"))
		emptyListing(w, r)
	}))
	defer server.Close()
	_, err := storetest.Connect(t.Context(), "azblob://b?endpoint="+server.URL+"&credentials-file="+tempFile(t, "AccountName=lake;AccountKey=a2V5"))
	if !strings.Contains(fmt.Sprint(err), "hierarchical namespace") {
		t.Errorf("got %v", err)
	}
}

func TestAnOlderAzureGetsAnOlderVersion(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if max(r.Header.Get("X-Ms-Version"), r.FormValue("api-version")) > "2019-07-07" || r.Form.Has("startFrom") {
			http.Error(w, "<Error><Code>InvalidHeaderValue</Code></Error>", http.StatusBadRequest)
			return
		}
		const blob = "<Blob><Name>%s</Name><Properties><Last-Modified>Mon, 02 Jan 2006 15:04:05 GMT</Last-Modified></Properties></Blob>"
		fmt.Fprintf(w, "<EnumerationResults><Blobs>"+blob+blob+"</Blobs></EnumerationResults>", "a", "m")
	}))
	defer server.Close()
	bucket, err := storetest.Connect(t.Context(), "azblob://b?endpoint="+server.URL+"&credentials-file="+tempFile(t, "SharedAccessSignature=sv=1&sig=s\n"))
	check(t, err)
	if list, err := bucket.Page(t.Context(), "k", 5); err != nil || len(list) != 1 || list[0].Key != "m" {
		t.Error(list, err)
	}
}
