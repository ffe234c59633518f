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
	cert, key := certificateFiles(t, w.dir, "\xef\xbb\xbf")
	w.apply(`provider "hawser" {
  url = "` + livetest.Start(t).URL + `"
  ca_file = "` + cert + `"
  cert_file = "` + cert + `"
  key_file = "` + key + `"
}
resource "hawser_topic" "a" { name = "a" }
`)
}

// certificateFiles writes a certificate for 127.0.0.1 that signs itself, and its key. Both files begin with mark.
func certificateFiles(t *testing.T, dir, mark string) (certFile, keyFile string) {
	t.Helper()
	server := httptest.NewTLSServer(nil) // only for its certificate
	server.Close()
	pair := server.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	for name, block := range map[string]*pem.Block{"cert.pem": {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, "key.pem": {Type: "PRIVATE KEY", Bytes: key}} {
		if err := os.WriteFile(filepath.Join(dir, name), append([]byte(mark), pem.EncodeToMemory(block)...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
}
