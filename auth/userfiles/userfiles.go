// Package userfiles reads the users of a Kafka from the files of its operator: KRaft metadata, the output of Kafka's tools, Kubernetes
// objects, broker configs and lists. 'hawser user import' calls it, and sends only the credentials, because these files hold other secrets
// too. Its errors never contain a password or a key.
package userfiles

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// headBytes is how much of a file decides its format.
	headBytes = 64 << 10
	// textMax limits a file that is read as a whole, in bytes. Metadata logs and their dumps are not.
	textMax = 16 << 20
)

// Found is the users of all files.
type Found struct {
	Users map[string][]api.ImportedUser // by origin, sorted by name
	Notes []string                      // what was left out, or may be missing
}

// reader collects the content of several files.
type reader struct {
	kraft     metadata
	passwords map[string]map[string]string // by origin and user
	zookeeper map[string][]api.ScramKeys   // by user
	added     int                          // calls of addPassword
	cluster   string                       // its ID, if a file has one
	notes     []string

	secrets, kafkaUsers []object
}

func newReader() *reader {
	return &reader{passwords: map[string]map[string]string{}, zookeeper: map[string][]api.ScramKeys{}}
}

// Read reads files and directories. The path "-" stands for stdin.
func Read(paths []string, stdin io.Reader) (Found, error) {
	r := newReader()
	for _, path := range paths {
		if err := r.path(path, stdin); err != nil {
			return Found{}, fmt.Errorf("read %s: %w", path, err)
		}
	}
	return r.found()
}

func (r *reader) path(path string, stdin io.Reader) error {
	if path == "-" {
		return r.stream("", stdin)
	}
	file, err := os.Open(path)
	if err != nil {
		return errors.Unwrap(err) // the caller names the path
	}
	defer file.Close()
	info, err := file.Stat()
	switch name := filepath.Base(path); {
	case err != nil:
		return err
	case info.IsDir():
		return cmp.Or(r.ofCluster(clusterOf(path)), r.directory(path))
	case snapshotName.MatchString(name) || segmentName.MatchString(name):
		return r.kraft.file(name, file)
	}
	return r.stream(filepath.Base(path), file)
}

var (
	looksDumped = regexp.MustCompile(`(?m)^Dumping \S|^baseOffset: \d|payload: \{"type":`)
	looksJAAS   = regexp.MustCompile(`LoginModule[\s\\]+(?i:required|requisite|sufficient|optional)`)
	looksEnv    = regexp.MustCompile(`(?m)^[ \t]*(export[ \t]+)?KAFKA_\w+[ \t]*=`)
	looksYAML   = regexp.MustCompile(`(?m)^(services|kind):`)
)

func isJAAS(text []byte) bool {
	return looksJAAS.Match(text) || bytes.Contains(text, []byte("sasl.jaas.config")) && jaasProperty.Match(text)
}

func (r *reader) stream(name string, in io.Reader) error {
	buffered := bufio.NewReaderSize(in, headBytes)
	head, _ := buffered.Peek(headBytes) // the reads below return the error again
	if looksDumped.Match(head) && !bytes.Contains(head, []byte{0}) {
		return r.kraft.dump(buffered)
	}
	raw, err := io.ReadAll(io.LimitReader(buffered, textMax+1))
	if err != nil {
		return err
	}
	if len(raw) > textMax {
		return fmt.Errorf("it is longer than %d MiB, and is not the output of kafka-dump-log", textMax>>20)
	}
	text, err := textfile.Text(raw)
	switch {
	case err != nil:
		return err
	case len(bytes.TrimSpace(text)) == 0:
		return errors.New("it is empty")
	case bytes.Contains(text, []byte{0}):
		return errors.New("it is not a text. For Kafka's metadata, name the directory " + metadataDir + ", whose files must keep their names")
	case looksDumped.Match(text[:min(len(text), headBytes)]):
		return r.kraft.dump(bytes.NewReader(text))
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return r.text(name, text)
}

// text finds the format. YAML comes before the configs of a broker, because it can contain them.
func (r *reader) text(name string, text []byte) error {
	if bytes.Contains(text, []byte("onfigs for user-principal '")) {
		return r.described(text)
	}
	if is, err := r.table(text); is {
		return err
	}
	if !utf8.Valid(text) && !isJAAS(text) {
		return errEncoding
	}
	tops, err := documents(text)
	isObject := func(top *yaml.Node) bool {
		return hasKey(top, "kind") && (hasKey(top, "metadata") || hasKey(top, "items") || hasKey(top, "data")) && !hasKey(top, "password")
	}
	switch {
	case errors.Is(err, errTooLarge), err != nil && looksYAML.Match(text):
		return err
	case slices.ContainsFunc(tops, isObject):
		return r.kubernetes(tops)
	case isPairs(name, tops):
		return r.pairs(tops[0])
	case len(tops) == 1 && hasKey(tops[0], "services") && !hasKey(tops[0], "password"):
		return r.needUsers("this Compose file", func() error { return r.compose(tops[0]) })
	case bytes.Contains(text, []byte("KAFKA_")) && looksEnv.Match(text):
		return r.needUsers("this env file", func() error { return r.envFile(text) })
	case isJAAS(text):
		return r.needUsers("it", func() error { return r.jaas(text) })
	case err != nil && bytes.Contains(text, []byte(`"password"`)):
		return err
	case err != nil:
		return fmt.Errorf("%w. As YAML or JSON: %w", errUnknownFormat, err)
	}
	return r.objects(tops)
}

// needUsers reads configs of a broker, and explains it if they have no users.
func (r *reader) needUsers(file string, read func() error) error {
	added := r.added
	notes := len(r.notes)
	if err := read(); err != nil || r.added > added {
		return err
	}
	if len(r.notes) > notes {
		return fmt.Errorf("%s has no users that Kafka's clients can use. %s", file, strings.TrimSuffix(r.notes[notes], "."))
	}
	return fmt.Errorf("no PlainLoginModule in %s has an option user_NAME. Look for the JAAS file that the broker's java.security.auth.login.config "+
		"names. The users of SCRAM are in Kafka's directory %s, or in the output of '%s'", file, metadataDir, describeZooKeeper)
}

// clusterOf returns the cluster ID in or beside a directory of Kafka, or "".
func clusterOf(dir string) string {
	if filepath.Base(dir) == metadataDir {
		dir = filepath.Join(dir, "..")
	}
	raw, _ := textfile.Read(filepath.Join(dir, "meta.properties")) // a copy need not have it
	set, _ := textfile.Properties(raw)
	return set["cluster.id"]
}

// ofCluster refuses a second cluster ID.
func (r *reader) ofCluster(id string) error {
	r.cluster = cmp.Or(r.cluster, id)
	if id != "" && id != r.cluster {
		return fmt.Errorf("the users belong to several Kafka clusters: %.50q and %.50q. Import only those of the source", r.cluster, id)
	}
	return nil
}

func (r *reader) addPassword(origin, user, password string) error {
	if r.passwords[origin] == nil {
		r.passwords[origin] = map[string]string{}
	}
	switch other, twice := r.passwords[origin][user]; {
	case user == "":
		return errors.New("a user has no name")
	case password == "":
		return fmt.Errorf("user %q has no password", user)
	case !utf8.ValidString(user + password):
		return errEncoding
	case strings.ContainsFunc(user, unicode.IsControl):
		return fmt.Errorf("the name %.100q has a control character, such as a color code. Remove it", user)
	case IsPlaceholder(password):
		return placeholderError(user, password)
	case strings.Contains(user, "${"):
		return errors.New("the name of a user is a placeholder. Use the file of the running broker")
	case twice && other != password:
		return fmt.Errorf("user %q has two different passwords, but can have only one on this cluster. Remove one from a copy of the file", user)
	}
	r.passwords[origin][user] = password
	r.added++
	return nil
}

func (r *reader) found() (Found, error) {
	if err := r.strimzi(); err != nil {
		return Found{}, err
	}
	found := Found{Users: map[string][]api.ImportedUser{}, Notes: r.notes}
	for origin, passwords := range r.passwords {
		for _, name := range slices.Sorted(maps.Keys(passwords)) {
			found.Users[origin] = append(found.Users[origin], api.ImportedUser{UserName: name, Password: passwords[name]})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.zookeeper)) {
		found.Users[api.OriginZooKeeper] = append(found.Users[api.OriginZooKeeper], api.ImportedUser{UserName: name, Credentials: r.zookeeper[name]})
	}
	if !r.kraft.used {
		return found, nil
	}
	users, err := r.kraft.users()
	found.Users[api.OriginKRaft], found.Notes = users, append(found.Notes, r.kraft.notes...)
	return found, err
}
