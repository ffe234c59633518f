//go:build e2e

package e2e

import (
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	krbclient "github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/auth/krb5conf"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// startKDC runs MIT's KDC for the realm EXAMPLE.COM, with its krb5.conf in dir. It returns a function that runs a command of kadmin.
func startKDC(t *testing.T, dir string, port int) (kadmin func(query string)) {
	t.Helper()
	home := os.Getenv("HAWSER_KRB5")
	if home == "" {
		tier.CannotRun(t, "HAWSER_KRB5 is not set. scripts/tools installs the KDC if micromamba is there")
	}
	address := fmt.Sprint("127.0.0.1:", port)
	conf := saved(t, dir, "krb5.conf", "[libdefaults]\n default_realm = EXAMPLE.COM\n dns_lookup_kdc = false\n dns_lookup_realm = false\n"+
		"[realms]\n EXAMPLE.COM = {\n  kdc = "+address+"\n }\n")
	profile := saved(t, dir, "kdc.conf", fmt.Sprintf("[kdcdefaults]\n kdc_listen = %s\n kdc_tcp_listen = %[1]s\n[realms]\n EXAMPLE.COM = {\n"+
		"  database_name = %s/principal\n  key_stash_file = %[2]s/stash\n }\n[logging]\n kdc = STDERR\n", address, dir))
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(home, "sbin", name), args...)
		cmd.Env = append(os.Environ(), "KRB5_CONFIG="+conf, "KRB5_KDC_PROFILE="+profile)
		return cmd
	}
	run := func(name string, args ...string) {
		if out, err := command(name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
	}
	run("kdb5_util", "create", "-s", "-P", "master-secret")
	kdc, err := startProcess(command("krb5kdc", "-n"), filepath.Join(dir, "kdc.log"))
	fatal(t, err)
	t.Cleanup(func() { _ = kdc.end(syscall.SIGKILL, time.Minute) })
	eventually.Within(t, time.Minute, "the KDC listens", func() (bool, error) {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err == nil, err
	})
	return func(query string) { run("kadmin.local", "-p", "admin", "-q", query) }
}

// A link logs in at Apache Kafka with the file of the docs. It continues when its key is replaced.
func TestLogins_Kerberos(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ports, err := freePorts(1)
	fatal(t, err)
	kadmin := startKDC(t, dir, ports[0])
	for name, principal := range map[string]string{"kafka": "kafka/127.0.0.1", "link": "link"} {
		kadmin("addprinc +requires_preauth -randkey " + principal)
		kadmin("ktadd -k " + filepath.Join(dir, name+".keytab") + " " + principal)
	}
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{}, Java: []string{"-Djava.security.krb5.conf=" + filepath.Join(dir, "krb5.conf")},
		Properties: []string{"sasl.enabled.mechanisms=GSSAPI", "sasl.kerberos.service.name=kafka",
			"listener.name.sasl_plaintext.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true " +
				`isInitiator=false keyTab="` + filepath.Join(dir, "kafka.keytab") + `" principal="kafka/127.0.0.1@EXAMPLE.COM";`}})
	source := Client(t, k.Bootstrap())
	CreateTopic(t, source, "orders", 1, 1, nil)
	produce(t, source, texts("orders", "v", 0, 3)...)
	allowOn(t, source, kadm.NewACLs().Topics("orders"), "link", kadm.OpRead, kadm.OpDescribeConfigs)
	h := StartHawser(t)
	create := func(replace ...string) string {
		return "link create east --allow-anonymous * --config " + documentedLogin(t, dir, "kerberos.properties", k.Logins(), replace...)
	}
	h.says(1, create("name=kafka", "name=other"), "ticket of link@EXAMPLE.COM for other/127.0.0.1", "PRINCIPAL_UNKNOWN")
	h.says(1, create("link.keytab", "krb5.conf"), "krb5.conf is not a keytab")
	h.says(1, create("link.keytab", "kafka.keytab"), "Check keyTab and principal")
	h.says(0, create())
	h.says(0, "mirror create orders --link east --wait")

	fatal(t, os.Remove(filepath.Join(dir, "link.keytab")))
	kadmin("ktadd -k " + filepath.Join(dir, "link.keytab") + " link")
	h.Stop()
	h.Start()
	produce(t, source, texts("orders", "w", 0, 3)...)
	mirror := Client(t, h.Kafka)
	WaitCaughtUp(t, source, mirror, "orders", 1, time.Minute)
	SameAll(t, source, mirror, "orders", 1)
}

func TestLogins_KerberosFilesOfKinit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ports, err := freePorts(1)
	fatal(t, err)
	kadmin, keyFile := startKDC(t, dir, ports[0]), filepath.Join(dir, "keytab")
	kadmin("addprinc +requires_preauth -randkey link")
	kadmin("addprinc -randkey kafka/broker")
	kadmin("ktadd -k " + keyFile + " link")
	keys, err := keytab.Load(keyFile)
	fatal(t, err)
	files := os.DirFS("../../auth/krb5conf/testdata")
	configs, _ := fs.Glob(files, "*.conf") // the patterns are valid
	included, _ := fs.Glob(files, "conf.d/*")
	fatal(t, os.CopyFS(dir, files))
	for _, name := range slices.Concat(configs, included) {
		text, err := fs.ReadFile(files, name)
		fatal(t, err)
		saved(t, dir, name, strings.NewReplacer("@DIR@", dir, "@KDC@", fmt.Sprint("127.0.0.1:", ports[0])).Replace(string(text)))
	}
	for _, name := range configs {
		kinit := exec.Command(filepath.Join(os.Getenv("HAWSER_KRB5"), "bin", "kinit"), "-kt", keyFile, "link")
		kinit.Env = []string{"KRB5_CONFIG=" + filepath.Join(dir, name), "KRB5CCNAME=MEMORY:x"}
		if out, err := kinit.CombinedOutput(); err != nil {
			t.Errorf("kinit refuses %s: %v\n%s", name, err, out)
		}
		cfg, err := krb5conf.Read(filepath.Join(dir, name), "")
		fatal(t, err)
		user := krbclient.NewWithKeytab("link", cfg.LibDefaults.DefaultRealm, keys, cfg, krbclient.DisablePAFXFAST(true))
		if _, _, err := user.GetServiceTicket("kafka/broker"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		user.Destroy()
	}
}
