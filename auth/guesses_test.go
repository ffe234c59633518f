package auth

import (
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/meta"
)

func TestFailedLoginsAreSlowedDown(t *testing.T) {
	now := time.Unix(1000, 0)
	var g Guesses
	guesser, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	tried := 0
	for range 3300 { // in one second, over many connections
		if _, allowed := g.Begin(guesser, now); allowed {
			tried++
		}
	}
	if tried > guessesAtOnce+6 {
		t.Errorf("%d passwords are tried in a second", tried)
	}
	if wait, allowed := g.Begin(other, now); wait != 0 || !allowed {
		t.Errorf("another address waits %v, %v", wait, allowed)
	}
	if wait, allowed := g.Begin(guesser, now.Add(time.Minute)); wait != 0 || !allowed {
		t.Errorf("after a minute a login waits %v, %v", wait, allowed)
	}
	for range 10000 {
		wait, allowed := g.Begin(other, now)
		if wait != 0 || !allowed {
			t.Fatalf("a user who logs in correctly waits %v, %v", wait, allowed)
		}
		g.Succeeded(other)
	}
}

func TestAddressesOfOneNetworkShareTheirGuesses(t *testing.T) {
	now := time.Unix(1000, 0)
	var g Guesses
	tried := 0
	for i := range 100 {
		address := netip.MustParseAddr("2001:db8::").As16()
		address[15] = byte(i)
		if _, allowed := g.Begin(netip.AddrFrom16(address), now); allowed {
			tried++
		}
	}
	if tried > guessesAtOnce+6 {
		t.Errorf("%d passwords are tried from one network", tried)
	}
	for i := range 3 * guessersMax {
		g.Begin(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), now)
	}
	if len(g.free) > guessersMax+1 {
		t.Errorf("%d addresses are remembered", len(g.free))
	}
}

// TestCorrectPasswordsDoNotWait: a user can authenticate while many connections or failed attempts come from the same address.
func TestCorrectPasswordsDoNotWait(t *testing.T) { synctest.Test(t, goodPasswordsDoNotWait) }

func goodPasswordsDoNotWait(t *testing.T) {
	var p Passwords
	client := netip.MustParseAddr("192.0.2.1")
	login := func(password string) bool {
		ok, err := p.Check(t.Context(), client, "bob", password, func() bool { return password == "right" })
		return ok && err == nil
	}
	results := make(chan bool)
	for range 200 {
		go func() { results <- login("right") }()
	}
	for range 200 {
		if !<-results {
			t.Fatal("a correct login is refused")
		}
	}
	refused := 0
	for i := range 200 {
		go func() {
			_, err := p.Check(t.Context(), client, "bob", strconv.Itoa(i), func() bool { return false })
			results <- err != nil
		}()
	}
	for range 180 {
		if <-results {
			refused++
		}
	}
	if refused < 150 {
		t.Errorf("only %d of 200 guesses are refused", refused)
	}
	if !login("right") {
		t.Error("a guesser keeps the user out")
	}
	for range 20 {
		<-results
	}
}

// TestUnknownUsersLookLikeOthers: the first response of SCRAM, and the time for a wrong password, do not show which users exist.
func TestUnknownUsersLookLikeOthers(t *testing.T) {
	image := &meta.Image{Scrams: map[meta.ScramKey]*meta.Scram{}}
	salted := []byte("0123456789abcdef")
	image.Scrams[meta.ScramKey{User: "bob", Mechanism: ScramSHA256}] = credentials("bob", ScramSHA256, salted, salted, 8192)
	s, err := NewSASL(SASLConfig{Mechanisms: []string{Plain, ScramSHA256}, Image: func() *meta.Image { return image }})
	if err != nil {
		t.Fatal(err)
	}
	first := func(user string) string {
		e, err := s.Begin(ScramSHA256)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := e.Step([]byte("n,,n=" + user + ",r=nonce"))
		if err != nil {
			t.Fatalf("%s: %v", user, err)
		}
		_, rest, _ := strings.Cut(string(answer), ",s=")
		return rest
	}
	again := first("nobody")
	if first("nobody") != again || again == first("other") || !strings.HasSuffix(first("nobody"), ",i=8192") {
		t.Errorf("%s, %s, %s", first("nobody"), first("nobody"), first("other"))
	}
	spent := map[string]time.Duration{}
	for range 15 {
		for _, user := range []string{"bob", "nobody"} {
			begun := time.Now()
			if s.CheckPassword(user, "wrong") {
				t.Fatal("a wrong password is accepted")
			}
			if took := time.Since(begun); spent[user] == 0 || took < spent[user] {
				spent[user] = took
			}
		}
	}
	if spent["nobody"] < spent["bob"]/2 || spent["nobody"] > spent["bob"]*2 {
		tier.TooSlow(t, "a wrong password takes %v for a user that exists, and %v for one that does not", spent["bob"], spent["nobody"])
	}
}
