package auth

import (
	"context"
	"crypto/pbkdf2"
	"crypto/subtle"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/auth/userfiles"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// importIterations is for passwords. It is also the default of 'hawser user add'.
	importIterations = 8192
	// importedNameMax and importedSaltMax limit what is stored, in bytes.
	importedNameMax, importedSaltMax = 1000, 1024
	// restampMs is how old Scram.ImportedMs can get, so that a frequent import without changes writes nothing.
	restampMs = 86_400_000
)

var scramMechanisms = []string{ScramSHA256, ScramSHA512}

// Importing is what an import needs beside its request.
type Importing struct {
	ValidateOnly bool
	// Reserved has the names of this cluster's own users. A user of another cluster with such a name would get their permissions.
	Reserved map[string]bool
	NowMs    int64 // 0 if the cluster cannot store it
}

// Import stores the credentials of users of another cluster. It checks all of them first, and changes each user in one transaction. Credentials
// that are the same keep their salts. After an error, the results say what was changed before.
func (k *Keeper) Import(ctx context.Context, rq api.ImportUsersRequest, how Importing) (results []api.ImportResult, _ error) {
	if err := checkImport(rq); err != nil {
		return nil, err
	}
	users := slices.Clone(rq.Data)
	for _, name := range rq.Delete {
		users = append(users, api.ImportedUser{UserName: name})
	}
	for some := range slices.Chunk(users, updateMax/len(scramMechanisms)) {
		var done []api.ImportResult
		decide := func(img *meta.Image) (all []meta.Change, _ error) {
			done = nil
			for _, u := range some {
				changes, result, err := how.user(img, rq, u)
				if err != nil {
					return nil, err
				}
				all, done = append(all, changes...), append(done, api.ImportResult{UserName: u.UserName, Result: result})
			}
			if how.ValidateOnly {
				return nil, nil
			}
			return all, nil
		}
		if err := k.records.Update(ctx, decide); err != nil {
			return results, err
		}
		results = append(results, done...)
	}
	return results, nil
}

func checkImport(rq api.ImportUsersRequest) error {
	bad := func(name, format string, args ...any) error {
		return kafka.Errorf(kafka.InvalidRequest, "User %.100q %s. Nothing was changed.", name, fmt.Sprintf(format, args...))
	}
	names := slices.Clone(rq.Delete)
	for _, u := range rq.Data {
		names = append(names, u.UserName)
		if (u.Password == "") == (len(u.Credentials) == 0) {
			return bad(u.UserName, "needs either a password or credentials")
		}
		if userfiles.IsPlaceholder(u.Password) {
			return bad(u.UserName, "has a placeholder instead of a password")
		}
		for i, c := range u.Credentials {
			switch size := digest(c.Mechanism)().Size(); {
			case !slices.Contains(scramMechanisms, c.Mechanism):
				return bad(u.UserName, "has the mechanism %.50q. Use SCRAM-SHA-256 or SCRAM-SHA-512", c.Mechanism)
			case slices.ContainsFunc(u.Credentials[:i], func(other api.ScramKeys) bool { return other.Mechanism == c.Mechanism }):
				return bad(u.UserName, "has %s twice", c.Mechanism)
			case c.Iterations < iterationsMin || c.Iterations > iterationsMax:
				return bad(u.UserName, "has %d iterations. They must be %d to %d", c.Iterations, iterationsMin, iterationsMax)
			case len(c.Salt) == 0 || len(c.Salt) > importedSaltMax || len(c.StoredKey) != size || len(c.ServerKey) != size:
				return bad(u.UserName, "needs a salt of 1 to %d bytes, and two keys of %d bytes for %s", importedSaltMax, size, c.Mechanism)
			}
		}
	}
	slices.Sort(names)
	for i, name := range names {
		if name == "" || len(name) > importedNameMax {
			return bad(name, "needs a name of 1 to %d bytes", importedNameMax)
		}
		if i > 0 && names[i-1] == name {
			return bad(name, "is in the request twice")
		}
	}
	return nil
}

// OriginReturned is the origin of credentials that were set here during an outage, and on the source for the failback. Any import replaces them.
const OriginReturned = "failback"

// owns reports whether an import may replace a credential. A migration to KRaft keeps the users of ZooKeeper.
func owns(origin string, s *meta.Scram) bool {
	return s.Origin == origin || s.Origin == OriginReturned || s.Origin == api.OriginZooKeeper && origin == api.OriginKRaft
}

// refuses reports whether a user would take a reserved name. One that was imported before still gets its new password.
func (how Importing) refuses(img *meta.Image, rq api.ImportUsersRequest, name string) bool {
	imported := func(mechanism string) bool {
		have := img.Scrams[meta.ScramKey{User: name, Mechanism: mechanism}]
		return have != nil && have.Origin != OriginReturned && owns(rq.Origin, have)
	}
	return how.Reserved[name] && !slices.Contains(rq.AllowReserved, name) && !slices.Contains(rq.Delete, name) &&
		!slices.ContainsFunc(scramMechanisms, imported)
}

// user decides about one user. Without a password and credentials, it is deleted.
func (how Importing) user(img *meta.Image, rq api.ImportUsersRequest, u api.ImportedUser) (changes []meta.Change, result string, _ error) {
	if how.refuses(img, rq, u.UserName) {
		return nil, api.UserReserved, nil
	}
	exists, foreign, differs, remains := false, false, false, false
	var wanted []*meta.Scram
	for _, mechanism := range scramMechanisms {
		key := meta.ScramKey{User: u.UserName, Mechanism: mechanism}
		have := img.Scrams[key]
		want, err := wantedCredential(u, mechanism, have)
		if err != nil {
			return nil, "", err
		}
		exists, foreign = exists || have != nil, foreign || have != nil && !owns(rq.Origin, have)
		switch {
		case want != nil:
			differs = differs || have != nil && !sameKeys(have, want)
			want.Origin, want.Plain = rq.Origin, have != nil && have.Plain || rq.Origin == api.OriginJAAS || rq.Origin == api.OriginList
			wanted, remains = append(wanted, want), true
		case have != nil:
			changes, differs = append(changes, meta.DeleteScram(key)), true
		}
	}
	// Without an overwrite, a user of another origin stays as it is, unless the import proves that it has the same password.
	shared := foreign && !(rq.Overwrite && remains)
	if shared && (differs || u.Password == "" && hasNew(img, wanted)) {
		return nil, api.UserKept, nil
	}
	changed := len(changes) > 0
	for _, want := range wanted {
		have := img.Scrams[meta.ScramKey{User: want.User, Mechanism: want.Mechanism}]
		if shared && have == nil {
			continue
		}
		if shared {
			want.Origin = have.Origin
		}
		if have != nil {
			want.ImportedMs = have.ImportedMs
			want.Link = have.Link
			want.Disabled = have.Disabled && sameKeys(have, want) && !rq.Overwrite // an old file must not bring a deleted user back
			if have.Disabled && !want.Disabled {
				want.Link = kafka.TopicID{} // it may now be the user of another source
			}
		}
		changed = changed || have == nil || *have != *want
		if want.Origin != "" && how.NowMs-want.ImportedMs >= restampMs {
			want.ImportedMs = how.NowMs
		}
		if have == nil || *have != *want {
			changes = append(changes, meta.PutScram(want))
		}
	}
	switch {
	case !changed:
		return changes, api.UserUnchanged, nil
	case !exists:
		return changes, api.UserCreated, nil
	case !remains:
		return changes, api.UserDeleted, nil
	}
	return changes, api.UserUpdated, nil
}

func hasNew(img *meta.Image, wanted []*meta.Scram) bool {
	return slices.ContainsFunc(wanted, func(s *meta.Scram) bool {
		return img.Scrams[meta.ScramKey{User: s.User, Mechanism: s.Mechanism}] == nil
	})
}

func sameKeys(a, b *meta.Scram) bool {
	return a.Iterations == b.Iterations && a.Salt == b.Salt && a.StoredKey == b.StoredKey && a.ServerKey == b.ServerKey
}

// wantedCredential returns nil if the user has none for the mechanism. A password that has not changed keeps its salt, because a failback
// finds changed passwords by their salts.
func wantedCredential(u api.ImportedUser, mechanism string, have *meta.Scram) (*meta.Scram, error) {
	for _, c := range u.Credentials {
		if c.Mechanism == mechanism {
			return &meta.Scram{User: u.UserName, Mechanism: mechanism, Iterations: c.Iterations, Salt: meta.NewSecret(string(c.Salt)),
				StoredKey: meta.NewSecret(string(c.StoredKey)), ServerKey: meta.NewSecret(string(c.ServerKey))}, nil
		}
	}
	switch {
	case u.Password == "":
		return nil, nil
	case have != nil && hasPassword(have, u.Password):
		return new(*have), nil
	}
	made, err := NewCredential(u.UserName, mechanism, u.Password, importIterations)
	if err != nil {
		return nil, err
	}
	return credentials(u.UserName, mechanism, made.Salt, made.SaltedPassword, made.Iterations), nil
}

func hasPassword(kept *meta.Scram, password string) bool {
	salt := []byte(kept.Salt.Reveal())
	salted, err := pbkdf2.Key(digest(kept.Mechanism), password, salt, int(kept.Iterations), digest(kept.Mechanism)().Size())
	made := credentials(kept.User, kept.Mechanism, salt, salted, kept.Iterations)
	return err == nil && subtle.ConstantTimeCompare([]byte(made.StoredKey.Reveal()), []byte(kept.StoredKey.Reveal())) == 1
}
