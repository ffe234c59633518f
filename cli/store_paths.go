package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// A client properties file often names its key store by a relative path, which Kafka's tools look up in the folder of the command. But the stores
// of a link are opened by the broker, which runs in another folder. So if the broker refuses a request because of such a path, the command sends
// the request again with the full path. The path as it was typed comes first, because it can be meant for the broker's folder.

// storePaths is the transport that repeats those requests. A refused request has changed nothing.
type storePaths struct{ next http.RoundTripper }

func withStorePaths(next http.RoundTripper) http.RoundTripper {
	if next == nil {
		next = http.DefaultTransport
	}
	return storePaths{next}
}

// storeConfig matches the config of a store in the JSON of api.ConfigData or api.AlterConfig, with its path in the second group.
var storeConfig = regexp.MustCompile(`("name":"[a-z.]*ssl\.[a-z]+\.location","value":)("(?:[^"\\]|\\.)+")`)

// refusalMax limits how much of an error response is read, in bytes.
const refusalMax = 1 << 20

// RoundTrip implements http.RoundTripper.
func (s storePaths) RoundTrip(rq *http.Request) (*http.Response, error) {
	resp, err := s.next.RoundTrip(rq)
	if err != nil || resp.StatusCode != http.StatusBadRequest || rq.GetBody == nil {
		return resp, err
	}
	sent, err := rq.GetBody()
	if err != nil {
		return resp, nil //nolint:nilerr // the refusal says more
	}
	body, err := io.ReadAll(sent)
	if err != nil || !storeConfig.Match(body) {
		return resp, nil //nolint:nilerr // the refusal says more
	}
	refusal := readRefusal(resp)
	body, full := withFullPath(body, refusal.Message)
	if full == "" {
		return resp, nil
	}
	again := rq.Clone(rq.Context())
	again.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	again.Body, again.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	resp, err = s.RoundTrip(again) // another store may need its full path too. Each round leaves one relative path less
	if err != nil || resp.StatusCode != http.StatusBadRequest || !refusesFile(readRefusal(resp).Message, full) {
		return resp, err
	}
	refusal.Message += fmt.Sprintf(" The broker has also tried %s, in the folder of this command, and cannot use that either.", full)
	both, err := json.Marshal(refusal)
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(both)), int64(len(both))
	return resp, err
}

// readRefusal decodes an error response, whose body can then be read again.
func readRefusal(resp *http.Response) (refusal api.Error) {
	raw, _ := io.ReadAll(io.LimitReader(resp.Body, refusalMax)) // the client reports a body that is incomplete, or no JSON
	_ = resp.Body.Close()
	_ = json.Unmarshal(raw, &refusal)
	resp.Body = io.NopCloser(bytes.NewReader(raw))
	return refusal
}

// refusesFile reports whether a message says that the broker cannot or may not open a path.
func refusesFile(message, path string) bool {
	return strings.Contains(message, "cannot open the file "+path+" (") || strings.Contains(message, "may not use the file "+path+". ")
}

// withFullPath replaces the relative path that a message refuses. full is empty if there is none.
func withFullPath(body []byte, message string) (changed []byte, full string) {
	changed = storeConfig.ReplaceAllFunc(body, func(entry []byte) []byte {
		found := storeConfig.FindSubmatch(entry)
		var typed string
		if json.Unmarshal(found[2], &typed) != nil || filepath.IsAbs(typed) || !refusesFile(message, typed) {
			return entry
		}
		path, err := filepath.Abs(typed)
		if err != nil {
			return entry
		}
		quoted, err := json.Marshal(path)
		if err != nil {
			return entry
		}
		full = path
		return append(bytes.Clone(found[1]), quoted...)
	})
	return changed, full
}
