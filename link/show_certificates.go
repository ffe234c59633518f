package link

import (
	"crypto/x509"
	"time"

	"github.com/hawserio/hawser/link/remote/settings"
)

// Certificates returns when the client certificate of each link expires, by link name. Links without one, or with one
// that cannot be read, are left out. Their state shows the error.
func (ls *Links) Certificates() map[string]time.Time {
	ends := map[string]time.Time{}
	for _, rec := range sortedLinks(ls.env.Metadata.Image(), nil) {
		set := settings.All(rec)
		if set["ssl.keystore.location"] == "" && set["ssl.keystore.certificate.chain"] == "" && set["ssl.keystore.key"] == "" {
			continue
		}
		store, err := settings.ReadKeyStore(set)
		if err != nil {
			continue
		}
		pair, err := store.KeyPair()
		if err != nil || len(pair.Certificate) == 0 {
			continue
		}
		if leaf, err := x509.ParseCertificate(pair.Certificate[0]); err == nil {
			ends[rec.Name] = leaf.NotAfter
		}
	}
	return ends
}
