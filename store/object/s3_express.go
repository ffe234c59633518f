package object

import (
	"errors"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// isExpress reports whether the location is a directory bucket of S3 Express, at a public endpoint of AWS.
func (l Location) isExpress() bool {
	public := l.onAWS() && !s3utils.IsAmazonPrivateLinkEndpoint(url.URL{Host: l.host()})
	return public && s3utils.IsS3ExpressBucket(l.Bucket)
}

// forExpress names the control endpoint. Only then does the S3 library use the host of the bucket's zone, and sign for the service s3express.
func (l Location) forExpress() (_ Location, dualStack bool, _ error) {
	if l.Region == "" {
		return l, false, errors.New("a directory bucket needs its region. Add region=NAME to the URL")
	}
	dualStack = strings.Contains(l.host(), "dualstack")
	l.Endpoint = "s3express-control." + l.Region + ".amazonaws.com"
	l.PathStyle = false
	return l, dualStack, nil
}
