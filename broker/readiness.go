package broker

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/state/mirror"
)

// forChecks describes this broker for the check of a link.
func (b *Broker) forChecks() readiness.Broker {
	return readiness.Broker{
		Authorizer:         b.values.Text("authorizer.class.name") != "",
		AllowsUnlisted:     b.values.Bool("allow.everyone.if.no.acl.found"),
		AnonymousIsSuper:   b.isAnonymousSuper(),
		ClientListeners:    b.clientListeners,
		Closed:             b.closed,
		AnonymousTopics:    b.anonymousTopics,
		HTTPTakesAnonymous: b.servesAnonymous,
		ReservedUsers:      b.reservedUsers,
		OneDisk:            b.bucket == nil,
		SlowAcks:           b.bucket != nil && !b.fastAcks(),
		FlushInterval:      b.values.Millis("hawser.store.flush.interval.ms"),
		FastAcksMax:        b.fastAcksMax,
		FastBucket:         b.values.Text(fastBucketConfig) != "",
		GroupValues:        b.groupValues,
		Configs:            b.standbyConfigs,
		StoreConfigs:       b.takeOver,
		CountBrokers:       func() int { return max(len(b.meta.Members()), 1) },
	}
}

// clientListeners includes the listener for brokers only if it is the only one.
func (b *Broker) clientListeners() (list []readiness.Listener) {
	open := b.openListeners()
	for _, l := range open {
		if l.ForBrokers && len(open) > 1 {
			continue
		}
		one := readiness.Listener{Listener: l, Advertised: b.advertisedBy(l.Name)}
		for _, g := range b.guards {
			if !strings.EqualFold(g.listener, l.Name) {
				continue
			}
			one.Leaf = g.certificate()
			if one.Leaf != nil {
				one.Expires = one.Leaf.NotAfter
			}
			if logins := g.logins.Load(); logins != nil {
				one.Mechanisms, one.PlainUsers = logins.Mechanisms(), logins.PlainUsers()
			}
		}
		list = append(list, one)
	}
	return list
}

// advertisedBy returns the addresses that clients of an open listener get, sorted.
func (b *Broker) advertisedBy(listener string) []string {
	list := []string{b.bound.Load().Advertised(listener)}
	if b.view != nil {
		for _, other := range b.view.Brokers() {
			for _, l := range other.Listeners {
				if l.Name == listener {
					list = append(list, net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))))
				}
			}
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// certificate returns the certificate of the listener, or nil if it has none.
func (g *guard) certificate() *x509.Certificate {
	made := g.tls.Load()
	if made == nil || made.GetCertificate == nil {
		return nil
	}
	pair, err := made.GetCertificate(&tls.ClientHelloInfo{})
	if err != nil || len(pair.Certificate) == 0 {
		return nil
	}
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return nil
	}
	return leaf
}

// tookOver reports whether this is the clone of a rehearsal, or has a topic that was failed over or promoted, also over a deleted link.
func (b *Broker) tookOver() bool {
	img := b.meta.Image()
	for id, t := range img.Topics {
		if rec := img.Mirrors[id]; t.Origin != nil || rec != nil && rec.State == mirror.Stopped.String() {
			return true
		}
	}
	return b.cfg.clone != nil
}

func (b *Broker) checkTopicConfigs(old, next map[string]string) error {
	return readiness.CheckTopicConfigs(b.meta.Image(), old, next)
}
