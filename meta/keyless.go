package meta

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// ImageWithoutSecrets reads stored records without their key. The image has no users and no passwords.
func ImageWithoutSecrets(records map[string][]byte) (*Image, error) {
	plain := map[string][]byte{}
	for path, value := range records {
		value, _, err := ReplaceSecrets(path, value, func(string) string { return "" })
		if err != nil {
			return nil, err
		}
		if value != nil {
			plain[path] = value
		}
	}
	return imageOfCopy(newSchema(nil), plain)
}

// Links returns an image that has only the links, without their secrets, and the restore. It is empty during a recovery or a migration.
func (t *Transfer) Links(ctx context.Context) (*Image, error) {
	resp, err := t.m.client.Txn(ctx).If(clientv3.Compare(clientv3.Version(migrationKey), "=", 0)).
		Then(clientv3.OpGet(prefix+kindLink+"/", clientv3.WithPrefix()), clientv3.OpGet(restoreKey.path())).Commit()
	if err != nil {
		return nil, fmt.Errorf("read the links: %w", err)
	}
	records := map[string][]byte{}
	for _, part := range resp.Responses {
		for _, kv := range part.GetResponseRange().Kvs {
			records[string(kv.Key)] = kv.Value
		}
	}
	return ImageWithoutSecrets(records)
}
