package cli_test

import (
	"bytes"
	"context"
	"encoding/pem"
	"maps"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/rest/resttest"
)

func fileOfBytes(t *testing.T, text []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestTheEnvironmentNamesTheCertificateOfItsURL(t *testing.T) {
	plain, err := url.Parse(resttest.New(t).Serve(t))
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(plain))
	defer server.Close()
	t.Setenv("HAWSER_REST_CA_PATH", fileOfBytes(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	t.Setenv("HAWSER_REST_SERVER_NAME", "other.invalid")
	if r := hawser(t, server.URL, "link", "list"); r.code == 0 || !strings.Contains(r.err, "other.invalid") {
		t.Errorf("with a name that the certificate lacks: %+v", r)
	}
	t.Setenv("HAWSER_REST_SERVER_NAME", server.Certificate().DNSNames[0])
	ok(t, server.URL, "link", "list")
	if r := hawser(t, server.URL, "link", "list", "--url", server.URL); r.code == 0 {
		t.Error("the server of --url was trusted because of the variables")
	}
}

// askedBackups remembers the options of the last backup.
type askedBackups struct {
	cli.Backups
	got cli.BackupOptions
}

func (b *askedBackups) Create(_ context.Context, o cli.BackupOptions) (cli.Backup, error) {
	b.got = o
	return cli.Backup{}, nil
}

func TestTheEnvironmentNamesTheBrokerUnlessAFlagDoes(t *testing.T) {
	t.Setenv("HAWSER_BROKER_CONFIG", fileOfBytes(t, []byte("a=file\nb=file\nc=file\n")))
	t.Setenv("HAWSER_BROKER_SET", `{"b": "env", "c": "env", "hawser.backup.url": "s3://own"}`)
	for _, row := range []struct {
		flags, backups string
		settings       map[string]string
	}{
		{"--set c=flag", "s3://own", map[string]string{"a": "file", "b": "env", "c": "flag", "hawser.backup.url": "s3://own"}},
		{"--store s3://other --backups s3://b", "s3://b", map[string]string{"hawser.store.url": "s3://other"}},
		{"--data /other --backups s3://b", "s3://b", map[string]string{"log.dirs": "/other"}},
		{"--data /other", "", nil}, // --keep must not delete the backups of the pod's cluster
	} {
		var out bytes.Buffer
		backups := &askedBackups{}
		cli.Main(t.Context(), strings.Fields("backup create "+row.flags), &out, &out, cli.Hooks{Backups: backups})
		if backups.got.Backups != row.backups || !maps.Equal(backups.got.Settings, row.settings) {
			t.Errorf("%s: %+v\n%s", row.flags, backups.got, &out)
		}
	}
}
