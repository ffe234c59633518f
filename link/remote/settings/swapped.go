package settings

import (
	"maps"
	"strings"

	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// While the standby that the user has typed for a pair is live, the two links have each other's connections. Everything that runs reads the
// records as they are. Only users still see the configs where they have typed them, so that a new password for a Kafka reaches that Kafka.

// isOfCluster reports whether a config or secret says which Kafka a link reaches, and how it logs in. The others say what the link does there.
func isOfCluster(name string) bool {
	switch name {
	case KeyConnection, KeyAgents, KeySetupTimeout, "client.dns.lookup", "remote.cluster.name", "remote.link.connection.mode":
		return true
	}
	return isOfConnection(name) || name == AdminLogin || strings.HasPrefix(name, "login.") || strings.HasPrefix(name, "local.")
}

// WithConnectionOf returns a copy of a link that reaches the Kafka of another one, in the same way.
func WithConnectionOf(link, other *meta.Link) *meta.Link {
	next := *link
	next.RemoteClusterID = other.RemoteClusterID
	next.Configs, next.Secrets = withClusterOf(link.Configs, other.Configs), withClusterOf(link.Secrets, other.Secrets)
	return &next
}

func withClusterOf[V any](own, other map[string]V) map[string]V {
	all := map[string]V{}
	maps.Copy(all, own)
	maps.DeleteFunc(all, func(name string, _ V) bool { return isOfCluster(name) })
	for name, value := range other {
		if isOfCluster(name) {
			all[name] = value
		}
	}
	return all
}

// Connecting returns the link that has the connection which the user has typed for a link. That is the link itself, unless its pair is swapped.
func Connecting(img *meta.Image, link *meta.Link) *meta.Link {
	if other := stored.OtherOfPair(img, link); other != nil && (link.Swapped || other.Swapped) {
		return other
	}
	return link
}

// AsTyped returns a link with the configs and the cluster ID that its user knows. Never store the result.
func AsTyped(img *meta.Image, link *meta.Link) *meta.Link {
	if other := Connecting(img, link); other != link {
		return WithConnectionOf(link, other)
	}
	return link
}

// PutTyped returns the changes that store a changed result of AsTyped.
func PutTyped(img *meta.Image, typed *meta.Link) []meta.Change {
	own := img.Links[typed.ID]
	other := Connecting(img, own)
	if other == own {
		return []meta.Change{meta.PutLink(typed)}
	}
	next, nextOther := WithConnectionOf(typed, own), WithConnectionOf(other, typed)
	if next.Swapped && stored.TargetName(next) != stored.TargetName(own) {
		// Without that target, the link simply mirrors the live Kafka. The other link keeps a connection that nobody has typed for it, so it must not
		// outlive this one.
		next.Swapped, nextOther.CreatedWith = false, next.ID
	}
	return []meta.Change{meta.PutLink(next), meta.PutLink(nextOther)}
}
