package auth_test

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/auth/userfiles"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/rest/api"
)

func scramKeys(salt string) api.ScramKeys {
	key := bytes.Repeat([]byte{1}, 32)
	return api.ScramKeys{Mechanism: auth.ScramSHA256, Iterations: 4096, Salt: []byte(salt), StoredKey: key, ServerKey: key}
}

func TestAnImportChangesOnlyWhatDiffersAndWhatItOwns(t *testing.T) {
	m := metatest.New(t)
	k := auth.NewKeeper(m)
	logins, err := auth.NewSASL(auth.SASLConfig{Mechanisms: []string{auth.Plain}, Image: m.Image})
	if err != nil {
		t.Fatal(err)
	}
	plain := func(user, password string) bool {
		e, _ := logins.Begin(auth.Plain)
		_, err := e.Step([]byte("\x00" + user + "\x00" + password))
		return err == nil
	}
	setHere := func(user, password string) {
		rq := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		for _, mechanism := range []string{auth.ScramSHA256, auth.ScramSHA512} {
			made, _ := auth.NewCredential(user, mechanism, password, 4096)
			rq.Upsertions = append(rq.Upsertions, made)
		}
		k.AlterUserSCRAMCredentials(t.Context(), rq)
	}
	run := func(want string, rq api.ImportUsersRequest) {
		t.Helper()
		for _, dry := range []bool{true, false} {
			before := m.Image().Scrams
			results, err := k.Import(t.Context(), rq, auth.Importing{ValidateOnly: dry, Reserved: map[string]bool{"admin": true}, NowMs: 1 << 40})
			if err != nil || len(results) != 1 || results[0].Result != want {
				t.Fatalf("got %v, %v, want %s", results, err, want)
			}
			same := maps.EqualFunc(before, m.Image().Scrams, func(a, b *meta.Scram) bool { return *a == *b })
			if same != (dry || want == api.UserUnchanged || want == api.UserKept || want == api.UserReserved) {
				t.Fatalf("%s, dry run %v: the credentials are the same: %v", want, dry, same)
			}
		}
	}
	jaas := func(user, password string) api.ImportUsersRequest {
		return api.ImportUsersRequest{Origin: api.OriginJAAS, Data: []api.ImportedUser{{UserName: user, Password: password}}}
	}
	kraft := func(user, salt string) api.ImportUsersRequest {
		return api.ImportUsersRequest{Origin: api.OriginKRaft, Data: []api.ImportedUser{{UserName: user, Credentials: []api.ScramKeys{scramKeys(salt)}}}}
	}
	run(api.UserCreated, jaas("a", "one"))
	run(api.UserUnchanged, jaas("a", "one"))
	run(api.UserUpdated, jaas("a", "two"))
	setHere("local", "own")
	if !plain("a", "two") || plain("a", "one") || plain("local", "own") || plain("nobody", "two") {
		t.Error("PLAIN must accept only the present password of the imported user")
	}
	run(api.UserKept, kraft("a", "s"))
	run(api.UserKept, jaas("local", "other"))
	run(api.UserKept, api.ImportUsersRequest{Origin: api.OriginJAAS, Delete: []string{"local"}, Overwrite: true})
	run(api.UserUpdated, jaas("local", "own")) // it gains PLAIN, but stays local
	run(api.UserKept, api.ImportUsersRequest{Origin: api.OriginJAAS, Delete: []string{"local"}})

	setHere("a", "rotated")
	run(api.UserKept, jaas("a", "two"))
	if !plain("a", "rotated") || !plain("local", "own") {
		t.Error("a user of PLAIN must stay one")
	}
	replace := kraft("a", "s")
	replace.Overwrite = true
	run(api.UserUpdated, replace)
	run(api.UserUnchanged, kraft("a", "s"))
	run(api.UserUpdated, kraft("a", "new"))
	if m.Image().Scrams[meta.ScramKey{User: "a", Mechanism: auth.ScramSHA512}] != nil {
		t.Error("the old password still works with the other mechanism")
	}
	run(api.UserDeleted, api.ImportUsersRequest{Origin: api.OriginKRaft, Delete: []string{"a"}})

	admin := kraft("admin", "s")
	admin.Overwrite = true
	run(api.UserReserved, admin)
	admin.AllowReserved = []string{"admin"}
	run(api.UserCreated, admin)
	run(api.UserUpdated, kraft("admin", "rotated"))

	gone := jaas("gone", "one")
	run(api.UserCreated, gone)
	m.Update(t.Context(), func(img *meta.Image) (changes []meta.Change, _ error) {
		for _, s := range img.Scrams {
			next := *s
			next.Disabled = true
			changes = append(changes, meta.PutScram(&next))
		}
		return changes, nil
	})
	run(api.UserUnchanged, gone)
	if plain("gone", "one") {
		t.Error("an old file has enabled a deleted user")
	}
	gone.Overwrite = true
	run(api.UserUpdated, gone)
	if !plain("gone", "one") {
		t.Error("the user is still disabled")
	}
}

func TestAWrongUserRefusesTheWholeImport(t *testing.T) {
	m := metatest.New(t)
	with := func(change func(*api.ScramKeys)) api.ImportedUser {
		c := scramKeys("s")
		change(&c)
		return api.ImportedUser{UserName: "b", Credentials: []api.ScramKeys{c}}
	}
	for want, user := range map[string]api.ImportedUser{
		"either a password": {UserName: "b"},
		"placeholder":       {UserName: "b", Password: "${B}"},
		"needs a name":      {Password: "p"},
		"request twice":     {UserName: "a", Password: "q"},
		"SHA-256 twice":     {UserName: "b", Credentials: []api.ScramKeys{scramKeys("s"), scramKeys("t")}},
		"the mechanism":     with(func(c *api.ScramKeys) { c.Mechanism = "PLAIN" }),
		"1 iterations":      with(func(c *api.ScramKeys) { c.Iterations = 1 }),
		"keys of 64 bytes":  with(func(c *api.ScramKeys) { c.Mechanism = auth.ScramSHA512 }),
		"needs a salt":      with(func(c *api.ScramKeys) { c.Salt = nil }),
	} {
		rq := api.ImportUsersRequest{Origin: api.OriginList, Data: []api.ImportedUser{{UserName: "a", Password: "p"}, user}}
		_, err := auth.NewKeeper(m).Import(t.Context(), rq, auth.Importing{})
		if kafka.CodeOf(err) != kafka.InvalidRequest || !strings.Contains(err.Error(), want) || len(m.Image().Scrams) > 0 {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestAUserOfZooKeeperLogsIn(t *testing.T) {
	found, err := userfiles.Read([]string{"userfiles/testdata/describe.txt"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	m := metatest.New(t)
	rq := api.ImportUsersRequest{Origin: api.OriginZooKeeper, Data: found.Users[api.OriginZooKeeper]}
	_, err = auth.NewKeeper(m).Import(t.Context(), rq, auth.Importing{})
	logins, _ := auth.NewSASL(auth.SASLConfig{Mechanisms: []string{auth.ScramSHA512}, Image: m.Image})
	if err != nil || !logins.CheckPassword("svc=a,b@corp", "x-secret") {
		t.Errorf("the user cannot log in: %v", err)
	}
}
