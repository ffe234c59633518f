package object

import (
	"context"
	"net/http"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// crcLeast is the size from which an upload is protected by CRC-32C, if the server checks it. MD5 takes much more CPU time on both sides.
const crcLeast = 256 << 10

// What is known about the server's support for CRC-32C.
const (
	crcUnknown int32 = iota
	crcChecked
	crcUnsupported
)

func (s *s3) put(ctx context.Context, name string, body *loan) error {
	if s3utils.IsS3ExpressBucket(s.at.Bucket) { // it checks CRC-32C, but not MD5
		_, err := s.putWithCRC(ctx, name, body)
		return err
	}
	support := s.crc.Load()
	if body.size() < crcLeast || support == crcUnsupported {
		return s.putWithMD5(ctx, name, body)
	}
	confirmed, err := s.putWithCRC(ctx, name, body)
	if confirmed {
		s.crc.Store(crcChecked)
		return nil
	}
	if err != nil && support == crcChecked {
		return err
	}
	if err == nil {
		s.crc.Store(crcUnsupported) // some services refuse the second write of a key within a second, so the next attempt must need only one
	}
	// Servers without this checksum ignore it, or reject it with various errors.
	if err = s.putWithMD5(ctx, name, body); err == nil {
		s.crc.Store(crcUnsupported)
	}
	return err
}

// putWithCRC reports whether the server has stored the object and confirmed its checksum.
func (s *s3) putWithCRC(ctx context.Context, name string, body *loan) (confirmed bool, err error) {
	sum := minio.ChecksumCRC32C.ChecksumBytes(body.bytes).Encoded()
	options := s.putOptions()
	options.UserMetadata = map[string]string{minio.ChecksumCRC32C.Key(): sum}
	info, err := minio.Core{Client: s.client}.PutObject(ctx, s.at.Bucket, name, body.reader(), body.size(), "", "", options)
	return err == nil && info.ChecksumCRC32C == sum, err
}

func (s *s3) putWithMD5(ctx context.Context, name string, body *loan) error {
	_, err := s.client.PutObject(ctx, s.at.Bucket, name, body.reader(), body.size(), s.putOptions())
	return err
}

// putOptions sends an object in one request. An upload in parts would lose its condition. A signed checksum protects the content, so it
// is not hashed a second time without TLS.
func (s *s3) putOptions() minio.PutObjectOptions {
	return minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, DisableContentSha256: true, ContentType: "application/octet-stream",
		ServerSideEncryption: s.at.Encryption}
}

func (s *s3) create(ctx context.Context, name string, body *loan) error {
	options := s.putOptions()
	options.SetMatchETagExcept("*")
	_, err := s.client.PutObject(ctx, s.at.Bucket, name, body.reader(), body.size(), options)
	switch statusOf(err) {
	case http.StatusPreconditionFailed:
		err = ErrObjectExists
	case http.StatusNotImplemented:
		err = ErrNoConditions
	}
	return err
}
