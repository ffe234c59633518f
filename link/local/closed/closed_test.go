package closed_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const stamp = ".20270101T000000.000Z"

// image has a link of each kind. Each has a mirror topic with its own name, a live topic, and quarantine topics.
func image(t *testing.T) *meta.Image {
	img := &meta.Image{Topics: map[kafka.TopicID]*meta.Topic{}, TopicIDs: map[string]kafka.TopicID{}, Links: map[kafka.TopicID]*meta.Link{},
		LinkIDs: map[string]kafka.TopicID{}, Mirrors: map[kafka.TopicID]*meta.Mirror{}}
	addTopic := func(name string, aside *meta.Aside, rec *meta.Mirror) {
		id := kafka.NewTopicID()
		img.Topics[id], img.TopicIDs[name] = &meta.Topic{ID: id, Name: name, Aside: aside}, id
		if rec != nil {
			img.Mirrors[id] = rec
		}
	}
	sasl := map[string]string{"security.protocol": " sasl_ssl"}
	for name, configs := range map[string]map[string]string{
		"open": {"security.protocol": "SSL", "ssl.truststore.location": "/ca.pem"}, "sasl": sasl, "mtls": {"ssl.keystore.location": "/key.pem"},
		"admin": nil, "registry": {"schema.sync.source.url": "https://user:secret@registry"}, "move": {config.TargetLink: "target"}, "target": sasl,
	} {
		link := &meta.Link{ID: kafka.NewTopicID(), Name: name, Configs: configs}
		if name == "admin" {
			var err error
			if link, err = settings.WithAdmin(link, sasl); err != nil {
				t.Fatal(err)
			}
		}
		img.Links[link.ID], img.LinkIDs[name] = link, link.ID
		addTopic(name, nil, &meta.Mirror{Link: link.ID, State: "ACTIVE"})
		addTopic(name+"-live", nil, &meta.Mirror{Link: link.ID, State: "STOPPED"})
		addTopic(name+"-moved", nil, &meta.Mirror{Link: link.ID, State: "STOPPED", Move: &meta.Move{}})
		addTopic(meta.QuarantinePrefix+name+"-deleted"+stamp, &meta.Aside{Link: link.ID}, nil)
		addTopic(meta.QuarantinePrefix+name+"-live"+stamp, nil, nil)
	}
	return img
}

func TestWhatIsClosed(t *testing.T) {
	img := image(t)
	groups := map[string][]string{"of copies": {"sasl", "mtls"}, "failed over in part": {"sasl", "sasl-live"}, "of an open link": {"open"}}
	const open, readable, hidden = "open", "readable", "hidden"
	offsetsOf := func(link string) string { return stored.OwnTopic(stored.Offsets, img.LinkIDs[link]) }
	for _, row := range []struct{ opened, topic, want string }{
		{"", "open", open}, {"", "open-moved", open}, {"", "hawser.cut.open-deleted" + stamp, open}, {"", offsetsOf("open"), open}, {"", "unknown", open},
		{"", "sasl", hidden}, {"", "mtls", hidden}, {"", "move", hidden}, {"", "move-moved", hidden}, {"", "sasl-live", open},
		{"", "hawser.cut.sasl-deleted" + stamp, hidden}, {"", "hawser.cut.sasl-live" + stamp, hidden}, {"", offsetsOf("sasl"), hidden},
		{"", "admin", readable}, {"", "registry", readable}, {"", "admin-live", open},
		{"sasl", "sasl", readable}, {"sa*", "sasl", readable}, {"sas", "sasl", hidden}, {"sasl/*", "sasl", readable}, {"sasl/*", "mtls", hidden},
		{"*", "hawser.cut.sasl-deleted" + stamp, hidden}, {"*", offsetsOf("sasl"), hidden}, {"hawser.cut.*", "hawser.cut.sasl-deleted" + stamp, readable},
	} {
		set, got := closed.Of(img, config.AnonymousTopics{row.opened}, nil), open
		if set.Denies(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, row.topic) {
			got = hidden
		} else if set.Denies(kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, row.topic) {
			got = readable
		}
		if got != row.want {
			t.Errorf("with %q opened, %s is %s, and not %s", row.opened, row.topic, got, row.want)
		}
	}
	set := closed.Of(img, nil, func(group string) []string { return groups[group] })
	for name := range img.LinkIDs {
		if set.Link(name) == (name == "open") {
			t.Errorf("link %s is closed: %v", name, set.Link(name))
		}
	}
	for group, want := range map[string]bool{"of copies": true, "failed over in part": false, "of an open link": false, "new": false} {
		if got := set.Denies(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, group); got != want {
			t.Errorf("the group %q is closed: %v", group, got)
		}
	}
}
