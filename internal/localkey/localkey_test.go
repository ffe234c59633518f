package localkey_test

import (
	"testing"

	"github.com/hawserio/hawser/internal/localkey"
)

func TestAKeyGoesOnlyToTheAddressOfItsBroker(t *testing.T) {
	dir := t.TempDir()
	for bound, key := range map[string]string{"127.0.0.1:8090": "first", "[::]:8190": "second", "192.0.2.1:8090": "third"} {
		if _, err := localkey.Write(dir, bound, key); err != nil {
			t.Fatal(err)
		}
	}
	for url, want := range map[string][2]string{
		"http://127.0.0.1:8090":             {"first", "http://127.0.0.1:8090"},
		"127.0.0.1:8190":                    {"second", "http://127.0.0.1:8190"},
		"http://localhost:8090/kafka/v3":    {"first", "http://127.0.0.1:8090/kafka/v3"},
		"https://localhost:8090":            {"first", "https://localhost:8090"},
		"http://192.0.2.1:8090":             {"third", "http://192.0.2.1:8090"},
		"http://127.0.0.1:8091":             {"", "http://127.0.0.1:8091"},
		"http://[::1]:8090":                 {"", "http://[::1]:8090"},
		"http://192.0.2.2:8190":             {"", "http://192.0.2.2:8190"},
		"http://127.0.0.1:8090@other.test/": {"", "http://127.0.0.1:8090@other.test/"},
	} {
		if key, sendTo := localkey.Find(dir, url); [2]string{key, sendTo} != want {
			t.Errorf("%s: the key %q goes to %s", url, key, sendTo)
		}
	}
}
