package broker_test

import (
	"log/slog"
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
	raw, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	if text := string(raw); strings.Count(text, "login failed") != 1 || !strings.Contains(text, "user=bob client=127.0.0.1:") || strings.Contains(text, "mistyped") {
		t.Errorf("want one failed login with user and client, and without the password:\n%s", text)
	}
}
