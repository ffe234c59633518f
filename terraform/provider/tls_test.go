package provider_test

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/hawserio/hawser/manifest/livetest"
)

// TestPEMFilesWithAByteOrderMark gives the provider its TLS files as Windows programs save them.
func TestPEMFilesWithAByteOrderMark(t *testing.T) {
	w := newWorkspace(t)
	server := httptest.NewTLSServer(nil) // only for its certificate
	server.Close()
	pair := server.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	for name, block := range map[string]*pem.Block{"cert.pem": {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, "key.pem": {Type: "PRIVATE KEY", Bytes: key}} {
		if err := os.WriteFile(filepath.Join(w.dir, name), append([]byte("\xef\xbb\xbf"), pem.EncodeToMemory(block)...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	w.apply(`provider "hawser" {
  url = "` + livetest.Start(t).URL + `"
  ca_file = "` + filepath.Join(w.dir, "cert.pem") + `"
  cert_file = "` + filepath.Join(w.dir, "cert.pem") + `"
  key_file = "` + filepath.Join(w.dir, "key.pem") + `"
}
resource "hawser_topic" "a" { name = "a" }
`)
}
