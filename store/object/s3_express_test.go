package object

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

// requestsOfSDK is what botocore 1.45.10, AWS's SDK for Python, sends for the calls of the test: method, URL, access key, region, service,
// X-Amz-Security-Token and X-Amz-S3session-Token.
const requestsOfSDK = `GET notes--usw2-az1--x-s3.s3express-usw2-az1.us-west-2.amazonaws.com/ [LONG us-west-2 s3express] "role" ""
GET notes--usw2-az1--x-s3.s3express-usw2-az1.us-west-2.amazonaws.com/ [SHORT us-west-2 s3express] "" "session"
PUT notes--usw2-az1--x-s3.s3express-usw2-az1.us-west-2.amazonaws.com/p/k [SHORT us-west-2 s3express] "" "session"
GET notes--usw2-az1--x-s3.s3express-usw2-az1.us-west-2.amazonaws.com/p/k [SHORT us-west-2 s3express] "" "session"
DELETE notes--usw2-az1--x-s3.s3express-usw2-az1.us-west-2.amazonaws.com/p/k [SHORT us-west-2 s3express] "" "session"`

func answerAsExpress(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Last-Modified", "Thu, 01 Jan 2026 00:00:00 GMT")
	switch {
	case r.Header.Get("Content-Md5") != "" || r.URL.Query().Has("start-after"):
		w.WriteHeader(http.StatusNotImplemented)
	case r.URL.Query().Has("session"):
		fmt.Fprint(w, `<CreateSessionResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Credentials><AccessKeyId>SHORT</AccessKeyId>
			<SecretAccessKey>x</SecretAccessKey><SessionToken>session</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration>
			</Credentials></CreateSessionResult>`)
	case r.URL.Path == "/":
		fmt.Fprint(w, "<ListBucketResult/>")
	case r.Method == http.MethodGet:
		fmt.Fprint(w, "x")
	case r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	}
}

func TestADirectoryBucketGetsTheRequestsOfTheSDK(t *testing.T) {
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "LONG", "AWS_SECRET_ACCESS_KEY": "s", "AWS_SESSION_TOKEN": "role",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "", "AWS_DEFAULT_REGION": ""} {
		t.Setenv(name, value)
	}
	scope := regexp.MustCompile(`Credential=(\w+)/\d+/([^/]+)/(\w+)/`)
	for _, query := range []string{"region=us-west-2", "endpoint=https://s3express-usw2-az1.us-west-2.amazonaws.com",
		"endpoint=https://s3express-control.us-west-2.amazonaws.com", "endpoint=https://s3.us-west-2.amazonaws.com"} {
		var seen []string
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			seen = append(seen, fmt.Sprintf("%s %s%s %s %q %q", r.Method, r.Host, r.URL.Path, scope.FindStringSubmatch(r.Header.Get("Authorization"))[1:],
				r.Header.Get("X-Amz-Security-Token"), r.Header.Get("X-Amz-S3session-Token")))
			answerAsExpress(w, r)
		}))
		local := &tls.Dialer{Config: server.Client().Transport.(*http.Transport).TLSClientConfig}
		at, err := ParseLocation("s3://notes--usw2-az1--x-s3/p?" + query)
		if err != nil {
			t.Fatal(err)
		}
		s, err := newS3(at, &http.Transport{DialTLSContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return local.DialContext(ctx, network, server.Listener.Addr().String())
		}})
		if err != nil {
			t.Fatal(err)
		}
		err = errors.Join(s.check(t.Context(), "p/"), s.put(t.Context(), "p/k", &loan{bytes: []byte("x")}))
		_, unread := s.get(t.Context(), "p/k", 0, 1)
		err = errors.Join(err, unread, s.delete(t.Context(), "p/k"))
		server.Close()
		if got := strings.Join(seen, "\n"); err != nil || got != requestsOfSDK {
			t.Errorf("%s: %v\n%s", query, err, got)
		}
	}
	if _, err := newS3(Location{Bucket: "notes--usw2-az1--x-s3"}, nil); err == nil || !strings.Contains(err.Error(), "region=") {
		t.Errorf("without a region: %v", err)
	}
}
