package share

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// The end of an old connection and the first fetch on a new one can arrive in any order.
func TestAFetchWaitsForAFreeSession(t *testing.T) {
	img := new(meta.Image)
	l := NewLeader(nil, LeaderEnv{SessionsMost: 1, Image: func() *meta.Image { return img },
		Configs: func(string) config.Values { return config.GroupValues(nil) }})
	defer l.Close()
	open := func(member string, wait time.Duration, meanwhile func()) error {
		_, err := l.Serve(t.Context(), &Request{Group: "workers", Member: member, Connection: member, Fetch: &Fetch{MaxWait: wait,
			Waiting: func(func()) func() {
				go meanwhile()
				return func() {}
			}}})
		return err
	}
	if err := open("ann", 0, nil); err != nil {
		t.Fatal(err)
	}
	if err := open("bob", time.Millisecond, func() {}); kafka.CodeOf(err) != kafka.ShareSessionLimitReached {
		t.Errorf("a session above the limit: %v", err)
	}
	if err := open("bob", time.Hour, func() { l.Disconnected("ann") }); err != nil {
		t.Errorf("a session after the end of the other: %v", err)
	}
}
