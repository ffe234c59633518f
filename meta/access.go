package meta

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/hawserio/hawser/kafka"
)

// ACL allows or denies an operation. It uses Kafka's names in upper case, for example TOPIC, PREFIXED, READ and ALLOW.
type ACL struct {
	ResourceType string `json:"resource_type"`
	Resource     string `json:"resource"`
	PatternType  string `json:"pattern_type"`
	Principal    string `json:"principal"` // for example User:alice
	Host         string `json:"host"`      // "*" means any
	Operation    string `json:"operation"`
	Permission   string `json:"permission"`
	// Link is the link that copied the ACL. It is zero for an ACL that was created on this cluster.
	Link kafka.TopicID `json:"link"`
}

// Key is the same for two ACLs with the same content, whoever created them. It is the id of the record, so each ACL exists only
// once.
func (a *ACL) Key() kafka.TopicID {
	sum := sha256.Sum256([]byte(strings.Join([]string{
		a.ResourceType, a.Resource, a.PatternType, a.Principal, a.Host, a.Operation, a.Permission,
	}, "\x00")))
	return kafka.TopicID(sum[:16])
}

// Scram has a user's credentials for a SCRAM mechanism (RFC 5802), which a server stores instead of the password. They are
// encrypted.
type Scram struct {
	User       string `json:"user"`
	Mechanism  string `json:"mechanism"` // SCRAM-SHA-256 or SCRAM-SHA-512
	Salt       Secret `json:"-"`
	StoredKey  Secret `json:"-"`
	ServerKey  Secret `json:"-"`
	Iterations int32  `json:"iterations"`
	// Origin names where an import got the credentials. It is empty for those that were set on this cluster.
	Origin string `json:"origin,omitempty"`
	// Plain says that the user can also log in with PLAIN, as on the cluster that it was imported from. It outlives a change of the password.
	Plain bool `json:"plain,omitempty"`
	// ImportedMs is when an import last had these credentials, to within a day. It is 0 if that is unknown.
	ImportedMs int64 `json:"imported_ms,omitempty"`
	// Link is a link whose source has listed the imported user. Disabled says that it has deleted the user since, who then cannot log in.
	Link     kafka.TopicID `json:"link,omitzero"`
	Disabled bool          `json:"disabled,omitempty"`
}

// ScramKey identifies the credentials of a user.
type ScramKey struct{ User, Mechanism string }

// Quota has the client quotas of an entity, with Kafka's names, for example consumer_byte_rate.
type Quota struct {
	Entity QuotaEntity        `json:"entity"`
	Values map[string]float64 `json:"values"`
	// Link is the link that copied the quota. It is zero for one that was set on this cluster.
	Link kafka.TopicID `json:"link,omitzero"`
}

// QuotaEntity identifies whom a quota applies to. Missing parts are ignored. DefaultEntity means all clients without their own
// quota.
type QuotaEntity struct {
	User     string `json:"user,omitempty"`
	ClientID string `json:"client_id,omitempty"`
	IP       string `json:"ip,omitempty"`
}

// DefaultEntity is Kafka's name for all clients without their own quota.
const DefaultEntity = "<default>"

// PutACL writes an ACL.
func PutACL(a *ACL) Change { return Change{key: idKey(kindACL, a.Key()), value: a} }

// DeleteACL deletes the ACL with the same content.
func DeleteACL(a *ACL) Change { return Change{key: idKey(kindACL, a.Key())} }

// PutScram writes a user's credentials.
func PutScram(s *Scram) Change {
	return Change{key: recordKey{kindScram, scramID(ScramKey{s.User, s.Mechanism})}, value: s}
}

// DeleteScram removes a user's credentials.
func DeleteScram(k ScramKey) Change { return Change{key: recordKey{kindScram, scramID(k)}} }

// PutQuota writes the quotas of an entity, or deletes them if there are no values.
func PutQuota(q *Quota) Change {
	c := Change{key: recordKey{kindQuota, q.Entity.id()}}
	if len(q.Values) > 0 {
		c.value = q
	}
	return c
}

func scramID(k ScramKey) string { return k.Mechanism + "/" + k.User }

func scramOfID(id string) (ScramKey, error) {
	mechanism, user, ok := strings.Cut(id, "/")
	if !ok {
		return ScramKey{}, fmt.Errorf("%q names no credentials", id)
	}
	return ScramKey{user, mechanism}, nil
}

func (e QuotaEntity) id() string {
	text, err := json.Marshal(e)
	if err != nil {
		panic("BUG: three texts are no JSON: " + err.Error())
	}
	return string(text)
}

// Key names the entity to other clusters, beside the keys of ACLs.
func (e QuotaEntity) Key() kafka.TopicID {
	sum := sha256.Sum256([]byte(e.id()))
	return kafka.TopicID(sum[:16])
}

func quotaOfID(id string) (QuotaEntity, error) {
	var e QuotaEntity
	return e, json.Unmarshal([]byte(id), &e)
}

// scramRecord is the stored form of Scram.
type scramRecord struct {
	Scram
	Sealed map[string]string `json:"sealed"`
}

// scramOwner returns the id that the encryption of a credential is bound to. For link secrets, this is the id of the link.
func scramOwner(s *Scram) kafka.TopicID {
	sum := sha256.Sum256([]byte(scramID(ScramKey{s.User, s.Mechanism})))
	return kafka.TopicID(sum[:16])
}

func (s *Scram) parts() map[string]*Secret {
	return map[string]*Secret{"salt": &s.Salt, "stored_key": &s.StoredKey, "server_key": &s.ServerKey}
}

func (s *sealer) sealScram(c *Scram) (scramRecord, error) {
	r := scramRecord{Scram: *c, Sealed: map[string]string{}}
	for name, part := range c.parts() {
		sealed, err := s.seal(part.Reveal(), name, scramOwner(c))
		if err != nil {
			return scramRecord{}, err
		}
		r.Sealed[name] = sealed
	}
	return r, nil
}

func (s *sealer) openScram(body []byte) (*Scram, error) {
	var r scramRecord
	if err := unmarshal(body, &r); err != nil {
		return nil, err
	}
	c := r.Scram
	for name, part := range c.parts() {
		text, err := s.open(r.Sealed[name], name, scramOwner(&c))
		if errors.Is(err, errOtherKey) && s.forget {
			s.log.Warn("the credentials of a user were removed because their encryption key is lost. Set the password again", "user", c.User, "mechanism", c.Mechanism)
			s.forgotUsers[ScramKey{c.User, c.Mechanism}] = true
			return &Scram{User: c.User, Mechanism: c.Mechanism}, nil
		}
		if err != nil {
			return nil, fmt.Errorf("open credentials of user %s: %w", c.User, err)
		}
		*part = NewSecret(text)
	}
	return &c, nil
}
