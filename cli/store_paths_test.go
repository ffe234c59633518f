package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/api"
)

// brokerWith refuses the first path that is not among its files, in the words of link/remote/settings.
type brokerWith struct {
	files    []string
	accepted []string
}

func (b *brokerWith) RoundTrip(rq *http.Request) (*http.Response, error) {
	var body api.CreateLinkRequest
	if err := json.NewDecoder(rq.Body).Decode(&body); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	var paths []string
	for _, one := range body.Configs {
		if !slices.Contains(b.files, *one.Value) {
			w.WriteHeader(http.StatusBadRequest)
			err := json.NewEncoder(w).Encode(api.Error{Message: "the broker cannot open the file " + *one.Value + " (no such file or directory)."})
			return w.Result(), err
		}
		paths = append(paths, *one.Value)
	}
	b.accepted = paths
	return w.Result(), nil
}

func TestARelativeStorePathIsAlsoTriedInTheFolderOfTheCommand(t *testing.T) {
	here, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	keys, ca := filepath.Join(here, "keys.pem"), filepath.Join(here, "ca.pem")
	typed, err := json.Marshal(api.CreateLinkRequest{Configs: configData(map[string]string{"ssl.keystore.location": "keys.pem", "ssl.truststore.location": "ca.pem"})})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		files, want []string
		says        string
	}{
		"the broker's folder comes first": {files: []string{"keys.pem", "ca.pem", keys, ca}, want: []string{"keys.pem", "ca.pem"}},
		"both are beside the command":     {files: []string{keys, ca}, want: []string{keys, ca}},
		"one is in each folder":           {files: []string{"keys.pem", keys, ca}, want: []string{"keys.pem", ca}},
		"one is missing":                  {files: []string{keys}, says: "the file ca.pem (no such file or directory). The broker has also tried " + ca + ","},
	} {
		broker := &brokerWith{files: c.files}
		rq, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "/links", strings.NewReader(string(typed)))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := storePaths{broker}.RoundTrip(rq)
		if err != nil {
			t.Fatal(err)
		}
		said, _ := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if !slices.Equal(broker.accepted, c.want) || !strings.Contains(string(said), c.says) {
			t.Errorf("%s: the broker accepts %q, and says %s", name, broker.accepted, said)
		}
	}
}
