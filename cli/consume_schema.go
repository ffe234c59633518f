package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/schema"
)

const registryLogin = "HAWSER_SCHEMA_REGISTRY_USER_INFO"

// schemaDecoder returns nil without URLs.
func schemaDecoder(urls string) (*schema.Decoder, error) {
	if urls == "" {
		return nil, nil
	}
	decoder, err := schema.NewDecoder(schema.Registry{URLs: strings.Split(urls, ","), UserInfo: os.Getenv(registryLogin)})
	if err != nil {
		return nil, fmt.Errorf("--schema-registry-url: %w", err)
	}
	return decoder, nil
}

// decoding lets print get JSON in place of keys and values that have a schema. A value that cannot be decoded is an error, so that a
// group does not commit it. A key that cannot be decoded stays as it is, because a number can look like the ID of a schema.
func decoding(ctx context.Context, schemas *schema.Decoder, print func(*kgo.Record) error) func(*kgo.Record) error {
	if schemas == nil {
		return print
	}
	return func(r *kgo.Record) error {
		key, failed := schemas.Decode(ctx, r.Key)
		value, err := schemas.Decode(ctx, r.Value)
		if errors.Is(failed, schema.ErrUnavailable) {
			err = failed
		}
		if err != nil {
			return fmt.Errorf("decode the record at offset %d of partition %d: %w. To see its bytes, leave out --schema-registry-url", r.Offset, r.Partition, err)
		}
		if key != nil {
			r.Key = key.JSON
		}
		if value != nil {
			r.Value = value.JSON
		}
		return print(r)
	}
}
