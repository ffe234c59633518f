package object_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

// Some callers do not know the length of an object, and would take a part for all of it.
func TestAnInterruptedDownloadIsAnError(t *testing.T) {
	const text = "0123456789"
	bucket := storetest.StartS3(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Range") == "" {
			bucket.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		if strings.Contains(r.URL.Path, "/sized/") {
			w.Header().Set("Content-Length", "10")
		}
		w.WriteHeader(http.StatusPartialContent)
		_, _ = io.WriteString(w, text[:5])
		w.(http.Flusher).Flush()
		if path.Base(r.URL.Path) == "interrupted" {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, text[5:])
	}))
	defer server.Close()
	at, err := object.ParseLocation(bucket.URL + "&endpoint=" + server.URL)
	check(t, err)
	s3, err := object.Connect(t.Context(), at)
	check(t, err)
	for _, kind := range []string{"sized", "chunked"} {
		if got, err := s3.Get(t.Context(), kind+"/complete", 0, 1000); err != nil || string(got) != text {
			t.Errorf("a complete %s response returns %q, %v", kind, got, err)
		}
		if got, err := s3.Get(t.Context(), kind+"/interrupted", 0, 1000); err == nil {
			t.Errorf("an interrupted %s response returns %q and no error", kind, got)
		}
	}
}
