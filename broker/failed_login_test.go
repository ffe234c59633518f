package broker_test

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/broker"
)

func TestFailedRESTLoginsAreLogged(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	b, err := broker.Start(t.Context(), broker.Config{Dir: t.TempDir(), HTTP: "127.0.0.1:0", NodeID: 1, Logger: slog.New(slog.NewTextHandler(log, nil)),
		Settings: map[string]string{"listeners": saslListener, "sasl.jaas.config": plainUsers}})
	if err != nil {
		t.Fatal(err)
	}
	defer stop(t, b)
	ask(t, b, "/kafka/v3/clusters", "bob", "bob-secret")
	ask(t, b, "/kafka/v3/clusters", "bob", "mistyped")
	rq, err := http.NewRequestWithContext(within(t), http.MethodGet, "http://"+b.HTTPAddress()+"/kafka/v3/clusters", nil)
	if err != nil {
		t.Fatal(err)
	}
	rq.Header.Set("Authorization", "Bearer mistyped")
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	rs.Body.Close()
	raw, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	if text := string(raw); strings.Count(text, "login failed") != 2 || !strings.Contains(text, "user=bob client=127.0.0.1:") || strings.Contains(text, "mistyped") {
		t.Errorf("want two failed logins with user and client, and without password and token:\n%s", text)
	}
}
