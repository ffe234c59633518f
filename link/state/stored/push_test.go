package stored

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
)

// A link that synced the lock of another link's push would close the live topic on this cluster.
func TestEachLinkToAClusterKnowsItsLocks(t *testing.T) {
	pushing, beside, elsewhere := kafka.TopicID{1}, kafka.TopicID{2}, kafka.TopicID{3}
	deny := aclplan.ACL{ResourceType: "TOPIC", Resource: "t", PatternType: "LITERAL", Principal: "User:a", Host: "*", Operation: "READ", Permission: "DENY"}
	rec := &meta.Push{Link: pushing, Target: meta.PushTarget{Lock: []meta.ACL{*MetaACL(deny, kafka.TopicID{})}}}
	img := &meta.Image{Pushes: map[kafka.TopicID]*meta.Push{{9}: rec}, Links: map[kafka.TopicID]*meta.Link{pushing: {Name: "pushing", RemoteClusterID: "east"},
		beside: {Name: "beside", RemoteClusterID: "east"}, elsewhere: {Name: "elsewhere", RemoteClusterID: "west"}}}
	for link, want := range map[kafka.TopicID]bool{pushing: true, beside: true, elsewhere: false} {
		if got := Locks(img, link)[deny]; got != want {
			t.Errorf("link %s knows the lock: %v, want %v", img.Links[link].Name, got, want)
		}
	}
}
