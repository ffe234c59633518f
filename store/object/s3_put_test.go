package object_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

func TestAnUploadCountsOnlyWithAChecksumThatTheServerKnows(t *testing.T) {
	const header = "X-Amz-Checksum-Crc32c"
	for behavior, want := range map[string][]string{
		"confirms": {"crc", "crc"},
		"ignores":  {"crc", "md5", "md5"},
		"rejects":  {"crc", "md5", "md5"},
	} {
		t.Run(behavior, func(t *testing.T) {
			bucket, uploads := storetest.StartS3(t), make(chan string, 10)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get("Content-Md5") != "" {
					uploads <- "md5"
				}
				if sum := r.Header.Get(header); sum != "" {
					uploads <- "crc"
					switch behavior {
					case "confirms":
						w.Header().Set(header, sum)
					case "rejects":
						_, _ = io.Copy(io.Discard, r.Body)
						w.WriteHeader(http.StatusNotImplemented)
						return
					}
				}
				bucket.ServeHTTP(w, r)
			}))
			defer server.Close()
			at, err := object.ParseLocation(bucket.URL + "&endpoint=" + server.URL)
			if err != nil {
				t.Fatal(err)
			}
			s3, err := object.Connect(t.Context(), at)
			if err != nil {
				t.Fatal(err)
			}
			for _, key := range []string{"a", "b"} {
				body := bytes.Repeat([]byte(key), 1<<20)
				if err := s3.Put(t.Context(), key, body); err != nil {
					t.Fatal(err)
				}
				if got, err := s3.Get(t.Context(), key, 0, 1<<20); err != nil || !bytes.Equal(got, body) {
					t.Fatalf("object %s has %d other bytes: %v", key, len(got), err)
				}
			}
			var got []string
			for len(uploads) > 0 {
				got = append(got, <-uploads)
			}
			if !slices.Equal(got, want) {
				t.Errorf("uploads with %v, want %v", got, want)
			}
		})
	}
}
