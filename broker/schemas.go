package broker

import (
	"fmt"

	"github.com/hawserio/hawser/auth/stores"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/schema"
)

// schemaDecoder returns nil if no schema registry is configured.
func schemaDecoder(v config.Values) (_ *schema.Decoder, err error) {
	const prefix = "hawser.schema.registry."
	registry := schema.Registry{URLs: v.List(prefix + "url"), UserInfo: v.Text(prefix + "basic.auth.user.info")}
	if len(registry.URLs) == 0 {
		return nil, nil
	}
	if trust := (stores.Store{Location: v.Text(prefix + "ssl.truststore.location")}); trust.Given() {
		if registry.Roots, err = trust.Roots(); err != nil {
			return nil, fmt.Errorf("read %sssl.truststore.location: %w", prefix, err)
		}
	}
	decoder, err := schema.NewDecoder(registry)
	if err != nil {
		return nil, fmt.Errorf("%surl: %w", prefix, err)
	}
	return decoder, nil
}
