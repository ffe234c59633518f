// Package schematest has records that Confluent's Python serializers have written, and a schema registry with their schemas.
package schematest

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// UserInfo is the login that the registry requires.
const UserInfo = "reader:secret"

//go:embed records.json
var recorded []byte // written by records.py

// Record is a value and the JSON that it stands for.
type Record struct {
	Type  string
	Value []byte
	JSON  json.RawMessage
}

// Registry answers the two requests that read a schema.
type Registry struct {
	URL      string
	Records  []Record
	Requests atomic.Int64
}

// Start runs a registry until the test ends.
func Start(tb testing.TB) *Registry {
	tb.Helper()
	var file struct {
		Responses map[string]json.RawMessage // by path
		Records   []Record
	}
	if err := json.Unmarshal(recorded, &file); err != nil {
		tb.Fatal(err)
	}
	r := &Registry{Records: file.Records}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, rq *http.Request) {
		r.Requests.Add(1)
		w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
		user, password, _ := rq.BasicAuth()
		switch body := file.Responses[rq.URL.Path]; {
		case user+":"+password != UserInfo:
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error_code":401,"message":"Unauthorized"}`)
		case body == nil || rq.Method != http.MethodGet:
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"error_code":40403,"message":"Schema not found"}`)
		default:
			_, _ = w.Write(body) // the client reports a short response
		}
	}))
	tb.Cleanup(server.Close)
	r.URL = server.URL
	return r
}
