package object

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"

	"github.com/hawserio/hawser/auth/awskeys"
)

// s3 is a bucket on an S3-compatible server.
type s3 struct {
	client *minio.Client
	at     Location
	crc    atomic.Int32 // whether the server checks CRC-32C
}

func newS3(at Location, transport *http.Transport) (_ *s3, err error) {
	at = at.withRegion()
	dualStack := true // the library's default
	if at.isExpress() {
		if at, dualStack, err = at.forExpress(); err != nil {
			return nil, err
		}
	}
	options := &minio.Options{Creds: at.credentials(), Secure: !at.Plain, Transport: transport, Region: at.Region,
		MaxRetries: 1, BucketLookup: minio.BucketLookupDNS} // the callers repeat requests
	if at.PathStyle || at.AnyStyle && strings.Contains(at.Bucket, ".") {
		options.BucketLookup = minio.BucketLookupPath
	}
	if at.Region == "" && !at.onAWS() { // on AWS, the client takes the region from the endpoint, or asks for it
		options.Region = "us-east-1"
	}
	client, err := minio.New(cmp.Or(at.Endpoint, "s3.amazonaws.com"), options)
	if err == nil && !dualStack {
		client.SetS3EnableDualstack(false)
	}
	return &s3{client: client, at: at}, err
}

// withRegion takes a missing region from an endpoint of AWS, and names the endpoint in the European Sovereign Cloud.
func (l Location) withRegion() Location {
	l.Region = cmp.Or(l.Region, awskeys.RegionOf(l.host()))
	if l.Endpoint == "" && l.sovereign() {
		l.Endpoint = "s3." + l.Region + ".amazonaws.eu"
	}
	return l
}

// sovereign reports whether the region is in AWS's European Sovereign Cloud, whose domain the S3 library does not know.
func (l Location) sovereign() bool { return strings.HasPrefix(l.Region, "eusc-") }

func (l Location) host() string { return strings.ToLower((&url.URL{Host: l.Endpoint}).Hostname()) }

// onAWS reports whether the bucket is on AWS, which includes regional, FIPS and VPC endpoints.
func (l Location) onAWS() bool {
	host := l.host()
	return host == "" || strings.HasSuffix(host, ".amazonaws.com") || strings.HasSuffix(host, ".amazonaws.com.cn") || strings.HasSuffix(host, ".amazonaws.eu")
}

func (s *s3) check(ctx context.Context, prefix string) error {
	found, err := s.client.GetCreds()
	if err != nil {
		return fmt.Errorf("the credentials for %s are missing. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or correct this: %w", s.at, err)
	}
	if found.AccessKeyID == "" {
		return fmt.Errorf("the credentials for %s are missing. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a credentials-file in the "+
			"URL", s.at)
	}
	o, some := <-s.client.ListObjects(ctx, s.at.Bucket, minio.ListObjectsOptions{Prefix: prefix, MaxKeys: 1, Recursive: true})
	if !some {
		o.Err = ctx.Err() // an interrupted listing must not look like an empty bucket
	}
	if o.Err == nil {
		return nil
	}
	switch code := minio.ToErrorResponse(o.Err).Code; code {
	case "PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidRegion":
		if region := minio.ToErrorResponse(o.Err).Region; region != "" {
			return fmt.Errorf("bucket %q is in another region. Set region=%s in the URL, and the endpoint of that region or none", s.at.Bucket, region)
		}
	case "NoSuchBucket":
		return fmt.Errorf("bucket %q does not exist at %s. Create it, or correct the URL", s.at.Bucket, cmp.Or(s.at.Endpoint, "AWS"))
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "AccessDenied", "InvalidToken", "ExpiredToken":
		return fmt.Errorf("the credentials for %s were rejected (%s). Check the access key and the secret key. They need permission to list, read, write and "+
			"delete objects", s.at, code)
	}
	return fmt.Errorf("list %s: %w", s.at, classify(o.Err))
}

func (s *s3) get(ctx context.Context, name string, from, n int64) ([]byte, error) {
	var options minio.GetObjectOptions
	if err := options.SetRange(from, from+n-1); err != nil {
		return nil, err
	}
	body, head, _, err := (&minio.Core{Client: s.client}).GetObject(ctx, s.at.Bucket, name, options)
	if err == nil {
		return readBody(body, head.Size, n)
	}
	if minio.ToErrorResponse(err).Code == "NoSuchKey" {
		return nil, ErrNoObject
	}
	return nil, err
}

func (s *s3) list(ctx context.Context, prefix, from string, n int, more func(Info) bool) error {
	for o := range s.client.ListObjectsIter(ctx, s.at.Bucket, minio.ListObjectsOptions{Prefix: prefix, StartAfter: from, Recursive: true, MaxKeys: n}) {
		if o.Err != nil || !more(Info{Key: o.Key, Size: o.Size, Modified: o.LastModified}) {
			return o.Err
		}
	}
	return ctx.Err() // an interrupted listing must not look complete
}

func (s *s3) delete(ctx context.Context, name string) error {
	err := s.client.RemoveObject(ctx, s.at.Bucket, name, minio.RemoveObjectOptions{})
	if minio.ToErrorResponse(err).Code == "NoSuchKey" { // Garage returns this error
		return ErrNoObject
	}
	return err
}
