package auth

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Mechanism names.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
)

// iterationsMin and iterationsMax are Kafka's bounds (ScramMechanism).
const (
	iterationsMin = 4096
	iterationsMax = 16384
)

// scramNumber has the protocol numbers of the mechanisms (KIP-554).
var scramNumber = map[string]int8{ScramSHA256: 1, ScramSHA512: 2}

// ScramName returns the mechanism with this protocol number.
func ScramName(number int8) (string, error) {
	for name, n := range scramNumber {
		if n == number {
			return name, nil
		}
	}
	return "", kafka.Errorf(kafka.UnsupportedSaslMechanism, "Unknown SCRAM mechanism %d. Use 1 for SCRAM-SHA-256 or 2 for SCRAM-SHA-512.", number)
}

// ScramNumber returns the number of a mechanism in the protocol.
func ScramNumber(mechanism string) (int8, error) {
	number, known := scramNumber[mechanism]
	if !known {
		return 0, kafka.Errorf(kafka.UnsupportedSaslMechanism,
			"Mechanism %.50q has no stored credentials. Use SCRAM-SHA-256 or SCRAM-SHA-512.", mechanism)
	}
	return number, nil
}

// saltBytes is the size of a new salt.
const saltBytes = 24

// NewCredential computes the content of an AlterUserScramCredentials request from a password, with a new salt. As in Kafka, it uses
// the UTF-8 bytes of the password.
func NewCredential(user, mechanism, password string, iterations int32) (kmsg.AlterUserSCRAMCredentialsRequestUpsertion, error) {
	made := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	number, err := ScramNumber(mechanism)
	if err != nil {
		return made, err
	}
	if iterations < iterationsMin || iterations > iterationsMax {
		return made, kafka.Errorf(kafka.UnacceptableCredential, "Iterations must be %d to %d, not %d.", iterationsMin, iterationsMax, iterations)
	}
	salt := make([]byte, saltBytes)
	if _, err := rand.Read(salt); err != nil {
		return made, fmt.Errorf("draw a salt: %w", err)
	}
	salted, err := pbkdf2.Key(digest(mechanism), password, salt, int(iterations), digest(mechanism)().Size())
	if err != nil {
		return made, fmt.Errorf("salt the password: %w", err)
	}
	made.Name, made.Mechanism, made.Iterations, made.Salt, made.SaltedPassword = user, number, iterations, salt, salted
	return made, nil
}

func digest(mechanism string) func() hash.Hash {
	if mechanism == ScramSHA512 {
		return sha512.New
	}
	return sha256.New
}

// credentials computes what the server stores from a salted password (RFC 5802, section 3).
func credentials(user, mechanism string, salt, salted []byte, iterations int32) *meta.Scram {
	sum := func(key []byte, word string) []byte {
		mac := hmac.New(digest(mechanism), key)
		mac.Write([]byte(word)) // a hash never fails
		return mac.Sum(nil)
	}
	stored := digest(mechanism)()
	stored.Write(sum(salted, "Client Key"))
	return &meta.Scram{
		User: user, Mechanism: mechanism, Iterations: iterations, Salt: meta.NewSecret(string(salt)),
		StoredKey: meta.NewSecret(string(stored.Sum(nil))), ServerKey: meta.NewSecret(string(sum(salted, "Server Key"))),
	}
}

// AlterUserSCRAMCredentials implements handler.Security (KIP-554). If the change of one user fails, the others are still changed.
// Unlike in Kafka, one request can change both mechanisms of a user.
func (k *Keeper) AlterUserSCRAMCredentials(ctx context.Context,
	rq *kmsg.AlterUserSCRAMCredentialsRequest) *kmsg.AlterUserSCRAMCredentialsResponse {
	resp := rq.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	changes := map[string][]func(*meta.Image) (meta.Change, error){}
	var users []string
	type credential struct {
		user      string
		mechanism int8
	}
	seen := map[credential]bool{}
	twice := map[string]error{}
	add := func(user string, mechanism int8, change func(*meta.Image) (meta.Change, error)) {
		if seen[credential{user, mechanism}] {
			twice[user] = kafka.Errorf(kafka.DuplicateResource, "A user credential cannot be altered twice in the same request: %s", user)
		}
		seen[credential{user, mechanism}] = true
		if changes[user] == nil {
			users = append(users, user)
		}
		changes[user] = append(changes[user], change)
	}
	for _, in := range rq.Deletions {
		add(in.Name, in.Mechanism, func(img *meta.Image) (meta.Change, error) { return deletion(img, in.Name, in.Mechanism) })
	}
	for _, in := range rq.Upsertions {
		add(in.Name, in.Mechanism, func(img *meta.Image) (meta.Change, error) { return upsertion(img, in) })
	}
	for _, user := range users {
		err := twice[user]
		if err == nil {
			err = k.alterUser(ctx, changes[user])
		}
		result := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		result.User, result.ErrorCode, result.ErrorMessage = user, int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		resp.Results = append(resp.Results, result)
	}
	return resp
}

// alterUser makes all changes for a user. If one is not valid, it changes nothing.
func (k *Keeper) alterUser(ctx context.Context, changes []func(*meta.Image) (meta.Change, error)) error {
	return k.records.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		var list []meta.Change
		for _, change := range changes {
			c, err := change(img)
			if err != nil {
				return nil, err
			}
			list = append(list, c)
		}
		return list, nil
	})
}

func deletion(img *meta.Image, user string, number int8) (meta.Change, error) {
	mechanism, err := ScramName(number)
	if err != nil {
		return meta.Change{}, err
	}
	key := meta.ScramKey{User: user, Mechanism: mechanism}
	if img.Scrams[key] == nil {
		return meta.Change{}, kafka.Errorf(kafka.ResourceNotFound,
			"Attempt to delete a user credential that does not exist: %s has no credential for %s.", user, mechanism)
	}
	return meta.DeleteScram(key), nil
}

func upsertion(img *meta.Image, in kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (meta.Change, error) {
	mechanism, err := ScramName(in.Mechanism)
	switch {
	case err != nil:
		return meta.Change{}, err
	case in.Name == "":
		return meta.Change{}, kafka.Errorf(kafka.UnacceptableCredential, "Username must not be empty.")
	case in.Iterations < iterationsMin:
		return meta.Change{}, kafka.Errorf(kafka.UnacceptableCredential, "Too few iterations: %d. The minimum is %d.", in.Iterations,
			iterationsMin)
	case in.Iterations > iterationsMax:
		return meta.Change{}, kafka.Errorf(kafka.UnacceptableCredential, "Too many iterations: %d. The maximum is %d.",
			in.Iterations, iterationsMax)
	case len(in.Salt) == 0:
		return meta.Change{}, kafka.Errorf(kafka.UnacceptableCredential, "The salt must not be empty.")
	}
	made := credentials(in.Name, mechanism, in.Salt, in.SaltedPassword, in.Iterations)
	if old := img.Scrams[meta.ScramKey{User: in.Name, Mechanism: mechanism}]; old != nil {
		made.Plain = old.Plain
	}
	return meta.PutScram(made), nil
}

// DescribeUserSCRAMCredentials implements handler.Security. It returns only mechanisms and iterations.
func (k *Keeper) DescribeUserSCRAMCredentials(_ context.Context,
	rq *kmsg.DescribeUserSCRAMCredentialsRequest) *kmsg.DescribeUserSCRAMCredentialsResponse {
	resp := rq.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	known := map[string][]*meta.Scram{}
	for key, scram := range k.records.Image().Scrams {
		known[key.User] = append(known[key.User], scram)
	}
	var users []string
	for _, u := range rq.Users {
		users = append(users, u.Name)
	}
	if len(users) == 0 {
		users = slices.Sorted(maps.Keys(known))
	}
	asked := map[string]int{}
	for _, user := range users {
		asked[user]++
	}
	done := map[string]bool{}
	for _, user := range users {
		if done[user] {
			continue
		}
		done[user] = true
		result := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
		result.User = user
		var err error
		switch {
		case asked[user] > 1:
			err = kafka.Errorf(kafka.DuplicateResource, "Cannot describe SCRAM credentials for the same user twice in a single request: %s", user)
		case known[user] == nil:
			err = kafka.Errorf(kafka.ResourceNotFound, "Attempt to describe a user credential that does not exist: %s", user)
		}
		result.ErrorCode, result.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		if err == nil {
			slices.SortFunc(known[user], func(a, b *meta.Scram) int { return strings.Compare(a.Mechanism, b.Mechanism) })
			for _, scram := range known[user] {
				info := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
				info.Mechanism, info.Iterations = scramNumber[scram.Mechanism], scram.Iterations
				result.CredentialInfos = append(result.CredentialInfos, info)
			}
		}
		resp.Results = append(resp.Results, result)
	}
	return resp
}
