package object

import (
	"context"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/hawserio/hawser/auth/awskeys"
)

// role gets the credentials of a profile with role_arn, which the S3 library cannot read.
type role struct {
	credentials.Expiry
	search awskeys.Search
}

func (r *role) Retrieve() (credentials.Value, error) { return r.RetrieveWithCredContext(nil) }

func (r *role) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	found, err := awskeys.Find(ctx, r.search)
	if err != nil {
		return credentials.Value{}, err
	}
	r.SetExpiration(found.Expires, time.Until(found.Expires)/5)
	return credentials.Value{AccessKeyID: found.AccessKeyID, SecretAccessKey: found.SecretAccessKey, SessionToken: found.SessionToken,
		Expiration: found.Expires, SignerType: credentials.SignatureV4}, nil
}
