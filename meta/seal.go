package meta

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
)

// keyFile holds the key that seals secrets: 32 bytes in hex. Every broker of a
// cluster has the same.
const keyFile = "secret.key"

const keySize = 32

// sealVersion precedes each encrypted value.
const sealVersion = "1"

// sealer seals secrets before they are stored.
type sealer struct {
	aead, notes cipher.AEAD
	keyID       string // names the key without telling it
	signing     ed25519.PrivateKey
	tokens      Tokens
	log         *slog.Logger
	forget      bool                   // a secret sealed with another key is dropped instead of refused
	forgot      map[kafka.TopicID]bool // links that lost secrets so; only written while the store is read first
	forgotUsers map[ScramKey]bool      // and users
}

func newSealer(key []byte, log *slog.Logger) (*sealer, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	signing, err := signingKey(key)
	if err != nil {
		return nil, err
	}
	notes, err := noteCipher(key)
	if err != nil {
		return nil, err
	}
	tokens, err := tokensOf(key)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(append([]byte("hawser key id\n"), key...))
	return &sealer{aead: aead, notes: notes, signing: signing, tokens: tokens, keyID: hex.EncodeToString(sum[:6]), log: log, forgot: map[kafka.TopicID]bool{},
		forgotUsers: map[ScramKey]bool{}}, nil
}

// readKey reads the key file; nil without error if there is none.
func readKey(dir string) ([]byte, error) {
	path := filepath.Join(dir, keyFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read key file: %w", err)
	}
	if err := keepPrivate(path); err != nil {
		return nil, err
	}
	key, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(key) != keySize {
		return nil, fmt.Errorf("key file %s is damaged. It must have %d bytes in hex. Restore it from a backup", path, keySize)
	}
	return key, nil
}

// KeyIn returns the key for secrets in the metadata directory of a broker, in hex. It is "" if there is none.
func KeyIn(dir string) (string, error) {
	key, err := readKey(dir)
	return hex.EncodeToString(key), err
}

// makeKey creates a key and writes the key file, which must not exist. The file appears only when it is complete and synced.
func makeKey(dir string) ([]byte, error) {
	key := make([]byte, keySize)
	if _, err := rand.Read(key); err != nil {
		return nil, fmt.Errorf("draw key: %w", err)
	}
	return key, writeKey(dir, key)
}

// fetchKey puts the key file back from its copy; nil without error if there is none.
func (m *Meta) fetchKey(cluster string) ([]byte, error) {
	text, err := m.cfg.KeyCopy.Load(cluster)
	if err != nil || text == "" {
		return nil, err
	}
	key, err := hex.DecodeString(text)
	if err != nil || len(key) != keySize {
		return nil, fmt.Errorf("the copy of %s is damaged. It must have %d bytes in hex", keyFile, keySize)
	}
	return key, writeKey(m.cfg.Dir, key)
}

func writeKey(dir string, key []byte) error {
	tmp, err := os.CreateTemp(dir, keyFile+".*") // mode 0600
	if err != nil {
		return fmt.Errorf("write key file: %w", err)
	}
	defer func() { _ = os.Remove(tmp.Name()) }() // a left-over harms nobody: its key seals nothing
	_, err = tmp.WriteString(hex.EncodeToString(key) + "\n")
	err = errors.Join(err, tmp.Sync(), tmp.Close())
	if err == nil {
		err = os.Link(tmp.Name(), filepath.Join(dir, keyFile))
	}
	if err == nil {
		err = syncDir(dir)
	}
	if err != nil {
		return fmt.Errorf("write key file: %w", err)
	}
	return nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// seal encrypts text. It cannot be decrypted for another name or link.
func (s *sealer) seal(text, name string, link kafka.TopicID) (string, error) {
	nonce := make([]byte, s.aead.NonceSize())
	if _, err := rand.Read(nonce); err != nil {
		return "", fmt.Errorf("draw nonce: %w", err)
	}
	sealed := s.aead.Seal(nonce, nonce, []byte(text), boundTo(name, link))
	return sealVersion + ":" + s.keyID + ":" + base64.RawStdEncoding.EncodeToString(sealed), nil
}

var errOtherKey = errors.New("encrypted with another key than the one in secret.key. " +
	"Restore the key file, or start once with --forget-secrets and then set the passwords again")

func (s *sealer) open(sealed, name string, link kafka.TopicID) (string, error) {
	version, rest, _ := strings.Cut(sealed, ":")
	keyID, body, ok := strings.Cut(rest, ":")
	if version != sealVersion || !ok {
		return "", fmt.Errorf("encrypted in format %.8q, which this version cannot read. Start the newer hawser version that wrote it", version)
	}
	if keyID != s.keyID {
		return "", errOtherKey
	}
	raw, err := base64.RawStdEncoding.DecodeString(body)
	if err != nil || len(raw) < s.aead.NonceSize() {
		return "", errors.New("the encrypted value is damaged")
	}
	n := s.aead.NonceSize()
	text, err := s.aead.Open(nil, raw[:n], raw[n:], boundTo(name, link))
	if err != nil {
		return "", errors.New("the encrypted value is damaged, or was copied from another link")
	}
	return string(text), nil
}

func boundTo(name string, link kafka.TopicID) []byte {
	return append(link[:len(link):len(link)], name...)
}

// linkRecord is a Link as it is stored.
type linkRecord struct {
	Link
	Secrets map[string]string `json:"secrets"` // sealed; hides Link's field
}

func (s *sealer) sealLink(l *Link) (linkRecord, error) {
	r := linkRecord{Link: *l, Secrets: make(map[string]string, len(l.Secrets))}
	r.Link.Secrets = nil
	for name, secret := range l.Secrets {
		sealed, err := s.seal(secret.Reveal(), name, l.ID)
		if err != nil {
			return linkRecord{}, err
		}
		r.Secrets[name] = sealed
	}
	return r, nil
}

func (s *sealer) openLink(body []byte) (*Link, error) {
	var r linkRecord
	if err := unmarshal(body, &r); err != nil {
		return nil, err
	}
	l := r.Link
	l.Secrets = make(map[string]Secret, len(r.Secrets))
	for _, name := range slices.Sorted(maps.Keys(r.Secrets)) {
		text, err := s.open(r.Secrets[name], name, l.ID)
		if errors.Is(err, errOtherKey) && s.forget {
			s.forgot[l.ID] = true
			s.log.Warn("a secret of a link was removed because its encryption key is lost. Set the config again", "link", l.Name, "config", name)
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("decrypt %s of link %s: %w", name, l.Name, err)
		}
		l.Secrets[name] = NewSecret(text)
	}
	return &l, nil
}

// SealConfig seals a sensitive value among the dynamic configs of a broker, which are stored as they stand in the image.
func (m *Meta) SealConfig(entity, name, text string) (string, error) {
	return m.sealer.seal(text, name, configOwner(entity))
}

// OpenConfig is the text of what SealConfig sealed.
func (m *Meta) OpenConfig(entity, name, sealed string) (string, error) {
	text, err := m.sealer.open(sealed, name, configOwner(entity))
	if err != nil {
		return "", fmt.Errorf("decrypt %s of broker %s: %w", name, entity, err)
	}
	return text, nil
}

// sealedText matches an encrypted value, which has at least a nonce and a tag. Its group is the id of the key.
var sealedText = regexp.MustCompile(`^` + sealVersion + `:([0-9a-f]{12}):[A-Za-z0-9+/]{38,}$`)

// forgetConfigs returns the changes that remove all dynamic configs that were encrypted with another key.
func (s *sealer) forgetConfigs(img *Image) (changes []Change) {
	for entity, set := range img.Configs {
		kept := maps.Clone(set)
		for name, value := range set {
			if found := sealedText.FindStringSubmatch(value); found != nil && found[1] != s.keyID {
				s.log.Warn("a sensitive config of a listener was removed because its encryption key is lost. Set the config again",
					"broker", entity, "config", name)
				delete(kept, name)
			}
		}
		if len(kept) < len(set) {
			changes = append(changes, PutConfigs(entity, kept))
		}
	}
	return changes
}

// configOwner is what a broker's sealed configs are bound to, in place of a link's id.
func configOwner(entity string) kafka.TopicID {
	sum := sha256.Sum256([]byte("configs of broker " + entity))
	return kafka.TopicID(sum[:16])
}
