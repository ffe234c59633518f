package userfiles

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// shown has each user with its password or its salts.
func shown(found Found) string {
	var words []string
	for origin, users := range found.Users {
		for _, u := range users {
			word := origin + ":" + u.UserName + "=" + u.Password
			for _, c := range u.Credentials {
				word += string(c.Salt)
			}
			words = append(words, word)
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	strimzi     = `apiVersion: v1
kind: List
items:
- kind: Secret
  metadata: {name: kafka-shop, labels: {strimzi.io/kind: KafkaUser, app.kubernetes.io/instance: shop}}
  data: {password: U0VDUkVU}
- kind: Secret
  metadata: {name: tls, labels: {strimzi.io/kind: KafkaUser}}
  data: {user.crt: eA==, user.password: eA==}
- kind: Secret
  metadata: {name: postgres}
  data: {password: eA==}
`
	dumped = `Dumping 00000000000000000000.log
baseOffset: 0 lastOffset: 4 count: 1
| offset: 0 payload: {"type":"USER_SCRAM_CREDENTIAL_RECORD","version":0,"data":{"name":"old","mechanism":1,"salt":"MQ=="}}
baseOffset: 5 lastOffset: 5 count: 1
| offset: 5 payload: {"type":"REMOVE_USER_SCRAM_CREDENTIAL_RECORD","version":0,"data":{"name":"b","mechanism":2}}
Dumping 00000000000000000005-0000000001.checkpoint
Snapshot end offset: 5, epoch: 1
baseOffset: 0 lastOffset: 1 count: 2
| offset: 0 payload: {"type":"USER_SCRAM_CREDENTIAL_RECORD","version":0,"data":{"name":"a","mechanism":1,"salt":"Mg=="}}
| offset: 1 payload: {"type":"USER_SCRAM_CREDENTIAL_RECORD","version":0,"data":{"name":"b","mechanism":2,"salt":"Mw=="}}
`
)

// texts has the users of each text, or a part of its error after "!".
var texts = map[string]string{
	"user,password\na,SECRET\n\nb,\"x,\"\"y\"\n":                          `list:a=SECRET list:b=x,"y`,
	"\ufeffOur users\r\nPassword;Team;User Name\r\n0123;red; a \r\n;;":    "list:a=0123",
	`[{"username": "a", "password": "SECRET"}]`:                           "list:a=SECRET",
	"- name: a\n  password: 0123\n- name: b\n  password: no":              "list:a=0123 list:b=no",
	"user, password\na, SECRET\nb, \"x,y\"":                               "list:a=SECRET list:b=x,y",
	"node.id=1\rsasl.jaas.config=" + plainModule + "user_a=\"SECRET\";\r": "jaas:a=SECRET",
	"user,password\na,SECRET,1":                                           "!line 2: it has 3 fields",
	"user,password\na, SECRET":                                            "!begins or ends with a space",
	"user,password\na,SECRET\"1":                                          "!line 2",
	"user,password\na,SECRET\na,other":                                    "!two different passwords",
	"user,password\na,SECRET\xe4":                                         "!UTF-8",
	"user,password\na,":                                                   "!has no password",
	"broker.id=1\nssl.key.password=SECRET":                                "!format is unknown",
	"- {user: a, password: *SECRET}":                                      "!format is unknown",
	" \n":                                                                 "!empty",

	"KafkaServer{\n  " + plainModule + "\n  username=\"x\" password=\"y\" // a comment\n  user_a=\"SECRET\" user_b=\"};\";\n};\n" +
		"Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_zk=\"z\"; };": "jaas:a=SECRET jaas:b=};",
	"node.id=1\nlistener.name.in.plain.sasl.jaas.config=" + plainModule + "\\\n  user_a=\"SECRET\";\n": "jaas:a=SECRET",
	plainModule + `user_a="SECRET"`:               "!semicolon",
	plainModule + `user_a="${file:/f:SECRET}";`:   "!placeholder",
	plainModule + `username="a" password=SECRET;`: "!has an option user_NAME",

	strimzi: "strimzi:shop=SECRET",
	`{"kind":"Secret","metadata":{"name":"p-a","labels":{"strimzi.io/kind":"KafkaUser"}},"stringData":{"password":"SECRET",` +
		`"sasl.jaas.config":"ScramLoginModule required username=\"a\" password=\"SECRET\";"}}`: "strimzi:a=SECRET",
	strings.Replace(strimzi, "U0VDUkVU", "SECRET!", 1): "!not in base64",
	"kind: Secret\ndata: SECRET":                       "!near line 2",

	dumped: "kraft:a=2",
	strings.Replace(dumped, "baseOffset: 5 lastOffset: 5", "baseOffset: 7 lastOffset: 7", 1): "!lacks the offsets 5 to 6",
	strings.Replace(dumped, "Mg==", "SECRET!", 1):                                            "!line 9: the credential is cut off or hidden",
	"Dumping 0.log\nbaseOffset: 0 lastOffset: 0 count: 1":                                    "!--cluster-metadata-decoder",
}

func check(t *testing.T, path, text, want string) {
	t.Helper()
	found, err := Read([]string{path}, strings.NewReader(text))
	if part, fails := strings.CutPrefix(want, "!"); fails != (err != nil) || !fails && shown(found) != want ||
		fails && (!strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "SECRET")) {
		t.Errorf("%s %.1000s\ngot %s, %v\nwant %s", path, text, shown(found), err, want)
	}
}

func TestTexts(t *testing.T) {
	for text, want := range texts {
		check(t, "-", text, want)
	}
}

func record(kind byte, user, salt string) []byte {
	value := []byte{1, kind, 0}
	compact := func(text string) { value = append(append(value, byte(len(text)+1)), text...) }
	if kind == setCredential || kind == removeCredential {
		compact(user)
		value = append(value, 1)
	}
	if kind == setCredential {
		compact(salt)
		compact("stored")
		compact("server")
		value = binary.BigEndian.AppendUint32(value, 4096)
	}
	return append(value, 0)
}

// batches has one batch for each value. nil is the footer of a snapshot.
func batches(first kafka.Offset, values ...[]byte) (file []byte) {
	for i, value := range values {
		one := batch.Record{Offset: first + kafka.Offset(i), Value: value}
		if value == nil {
			one.Key = []byte{0, 0, 0, snapshotFooter}
		}
		b, _ := batch.Build(batch.Spec{BaseOffset: one.Offset, Control: value == nil}, []batch.Record{one})
		file = append(file, b...)
	}
	return file
}

func TestKRaftFiles(t *testing.T) {
	set := func(user, salt string) []byte { return record(setCredential, user, salt) }
	const snapshotFile = "00000000000000000002-0000000001.checkpoint"
	segment := func(first int) string { return fmt.Sprintf("%020d.log", first) }
	snapshot := batches(0, set("a", "1"), set("b", "1"), nil)
	log := batches(1, set("stale", "0"), set("a", "2"), record(removeCredential, "b", ""), record(2, "", ""), set("c", "3"))
	damaged := bytes.Clone(log)
	damaged[len(log)/2+5] ^= 1
	for name, c := range map[string]struct {
		files map[string][]byte
		want  string
	}{
		"all":               {map[string][]byte{snapshotFile: snapshot, segment(1): log, "00000000000000000001-0000000001.checkpoint": {1}}, "kraft:a=2 kraft:c=3"},
		"a torn last batch": {map[string][]byte{snapshotFile: snapshot, segment(1): log[:len(log)-3]}, "kraft:a=2"},
		"reserved space":    {map[string][]byte{snapshotFile: snapshot, segment(1): append(bytes.Clone(log), make([]byte, 100)...)}, "kraft:a=2 kraft:c=3"},
		"transactions": {map[string][]byte{segment(0): batches(0, record(beginTransaction, "", ""), set("a", "1"), record(endTransaction, "", ""),
			record(beginTransaction, "", ""), set("b", "1"), record(abortTransaction, "", ""), record(beginTransaction, "", ""), set("c", "1"))}, "kraft:a=1"},
		"no snapshot":          {map[string][]byte{segment(1): log}, "lacks the offsets 0 to 0"},
		"a torn older segment": {map[string][]byte{snapshotFile: snapshot, segment(1): log[:len(log)-3], segment(6): nil}, "lacks the offsets 5 to 5"},
		"a torn snapshot":      {map[string][]byte{snapshotFile: snapshot[:len(snapshot)-3]}, "not complete"},
		"a damaged batch":      {map[string][]byte{snapshotFile: snapshot, segment(1): damaged}, "Copy the file again"},
		"another topic":        {map[string][]byte{segment(0): batches(0, []byte("order"))}, "not one of Kafka's metadata"},
		"nothing":              {nil, "ZooKeeper"},
	} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, metadataDir), 0o700); err != nil {
			t.Fatal(err)
		}
		for file, content := range c.files {
			if err := os.WriteFile(filepath.Join(dir, metadataDir, file), content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		found, err := Read([]string{dir}, nil)
		if err == nil && shown(found) != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %s, %v, want %s", name, shown(found), err, c.want)
		}
	}
}

// FuzzRead also puts the bytes into a batch, because few changes of a file pass its CRC.
func FuzzRead(f *testing.F) {
	for text := range texts {
		f.Add([]byte(text))
	}
	f.Add(record(setCredential, "a", "salt"))
	f.Add(batches(0, record(setCredential, "a", "salt"), nil))
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, read := range []func(*reader) error{
			func(r *reader) error { return r.stream("users.json", bytes.NewReader(raw)) },
			func(r *reader) error { return r.kraft.file("00000000000000000000.log", bytes.NewReader(raw)) },
			func(r *reader) error {
				return r.kraft.file("00000000000000000000.log", bytes.NewReader(batches(0, raw)))
			},
		} {
			r := newReader()
			if read(r) != nil {
				continue
			}
			found, _ := r.found()
			for _, users := range found.Users {
				for i, u := range users {
					if (u.Password == "") == (len(u.Credentials) == 0) || i > 0 && users[i-1].UserName >= u.UserName {
						t.Errorf("user %d of %+v is not valid", i, users)
					}
				}
			}
		}
	})
}
