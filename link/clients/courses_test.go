package clients

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// courses returns those of a broker that starts now.
func (b *bed) courses() *Courses {
	c := &Courses{Broker: b.broker, Listeners: func() []apps.Listener { return []apps.Listener{{Name: "APPS", Protocol: "PLAINTEXT"}} }}
	c.Follow(b.broker.Metadata.Image())
	return c
}

func (b *bed) move(side apps.Side, s meta.Switchover, brokers ...*Courses) {
	link := *b.broker.Metadata.Image().Links[b.link]
	link.Clients = string(side)
	s.Link = b.link
	b.store(meta.PutLink(&link), meta.PutSwitchover(s))
	for _, c := range brokers {
		c.Follow(b.broker.Metadata.Image())
	}
}

func at(step pushplan.Step) meta.Switchover { return meta.Switchover{Step: string(step)} }

func withAddress(t *testing.T) *bed {
	return newBed(t, map[string]string{settings.KeyClientListener: "127.0.0.1:9099", settings.KeyBootstrap: "127.0.0.1:9092"})
}

func TestOnlyGuestsReturn(t *testing.T) {
	b, now := withAddress(t), time.Now()
	b.broker.Now = func() time.Time { return now }
	c := b.courses()
	of := func(c *Courses, id string) Course { return c.Of("APPS", "User:a", id, Course{}) }
	b.move(apps.SideHere, at(pushplan.StepHere), c)
	c.Enter(b.link, "User:a", "guest")
	guest := of(c, "guest")
	if guest != (Course{Link: b.link, OneWay: true, Guest: true}) || of(c, "resident") != (Course{}) || c.Of("ADMIN", "User:a", "guest", Course{}) != (Course{}) {
		t.Fatalf("in the outage: %+v, %+v", guest, of(c, "resident"))
	}
	restarted := b.courses()
	if !of(restarted, "guest").Guest {
		t.Error("a restart strands the guests")
	}
	restarted.merge(c.guestsOf(b.link))
	if !of(restarted, "guest").Guest || of(restarted, "resident").Guest {
		t.Error("a broker has not learned the guests from another one")
	}
	b.move(apps.SideSource, at(pushplan.StepEnded), c)
	if !of(c, "guest").Away || of(c, "resident").Away {
		t.Errorf("after the failback: %+v, %+v", of(c, "guest"), of(c, "resident"))
	}
	now = now.Add(returnTime + time.Second)
	if of(c, "guest").Away || !c.Of("APPS", "User:a", "guest", guest).Away {
		t.Error("later, only the connections of the outage must be redirected")
	}
}

func TestMembersLeaveOnlyIfTheyWillMove(t *testing.T) {
	b, now := withAddress(t), time.Now()
	b.broker.Now = func() time.Time { return now }
	c := b.courses()
	c.Enter(b.link, "User:a", "guest")
	expect := func(what string, s meta.Switchover, leaves bool) {
		t.Helper()
		b.move(apps.SideHere, s, c)
		if got := c.Of("APPS", "User:a", "guest", Course{}); got.Leaving != leaves {
			t.Errorf("%s: %+v", what, got)
		}
	}
	expect("the switch", at(pushplan.StepSwitching), true)
	expect("it was given up", at(pushplan.StepCopying), false)
	expect("a topic stays", meta.Switchover{Step: string(pushplan.StepSwitching), Return: &meta.Return{Leave: []string{"t"}}}, false)
	expect("the source opens", at(pushplan.StepOpening), true)
	expect("the side is not stored yet", at(pushplan.StepEnded), true)
	now = now.Add(time.Minute)
	expect("the side never changes", at(pushplan.StepEnded), false)
	b.configure(settings.KeyClientTarget, config.TargetHere)
	expect("clients are pinned", at(pushplan.StepSwitching), false)
}

func TestEpochsAreHiddenOnlyWhereClientsReturn(t *testing.T) {
	b := withAddress(t)
	hidden := func(id kafka.TopicID) bool { return EpochsHiddenSince(b.broker.Metadata.Image(), id) != 0 }
	if hidden(b.topic) {
		t.Error("a mirror topic hides its epochs")
	}
	older, newer := kafka.NewTopicID(), kafka.NewTopicID()
	b.enter(mirror.Stopped)
	b.move(apps.SideHere, at(pushplan.StepHere))
	b.store(meta.PutOutage(meta.Outage{Link: b.link, SinceMs: 5}), meta.PutTopic(&meta.Topic{ID: older, Name: "older", Partitions: 1, CreatedMs: 4}),
		meta.PutTopic(&meta.Topic{ID: newer, Name: "newer", Partitions: 1, CreatedMs: 6}))
	if !hidden(b.topic) || !hidden(newer) || hidden(older) {
		t.Errorf("failed over: %t, created in the outage: %t, before it: %t", hidden(b.topic), hidden(newer), hidden(older))
	}
	b.configure(settings.KeyClientListener, "")
	if hidden(b.topic) || hidden(newer) {
		t.Error("a link that moves no clients hides epochs")
	}
}
