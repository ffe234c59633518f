package api

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// KindVerification is the kind of a verification.
const KindVerification = "KafkaMirrorVerification"

// Verification compares a mirror topic with its source (hawser only).
type Verification struct {
	Kind       string                  `json:"kind"`
	Metadata   Metadata                `json:"metadata"`
	LinkName   string                  `json:"link_name"`
	MirrorName string                  `json:"mirror_topic_name"`
	SourceName string                  `json:"source_topic_name"`
	Started    string                  `json:"started"`  // RFC 3339
	Finished   *string                 `json:"finished"` // null while it runs
	Verdict    string                  `json:"verdict"`  // INCOMPLETE while it runs
	Partitions []VerificationPartition `json:"partitions"`
	// SignedReport is the result as a JSON Web Signature in compact form (RFC 7515, EdDSA). CheckReport reads it. It is "" while the
	// verification runs.
	SignedReport string `json:"signed_report"`
	// StandbyClusterID is set if the source was compared with that Kafka, and not with the mirror topic.
	StandbyClusterID string `json:"standby_cluster_id,omitempty"`
}

// KindReportKey is the kind of a report key.
const KindReportKey = "KafkaReportKey"

// ReportKey is the public key that verifies the reports of a cluster.
type ReportKey struct {
	Kind      string   `json:"kind"`
	Metadata  Metadata `json:"metadata"`
	KeyID     string   `json:"key_id"` // thumbprint, RFC 7638
	Algorithm string   `json:"algorithm"`
	PublicKey string   `json:"public_key"` // base64url, RFC 8037
}

// VerificationPartition is one partition's part of a verification.
type VerificationPartition struct {
	PartitionID      int32                    `json:"partition_id"`
	From             int64                    `json:"from_offset"`                   // first compared offset
	To               int64                    `json:"to_offset"`                     // exclusive
	At               int64                    `json:"at_offset"`                     // progress, exclusive
	MirrorStart      *int64                   `json:"mirror_start_offset,omitempty"` // the source has deleted the records from here to From
	Verdict          string                   `json:"verdict"`
	IdenticalBatches int64                    `json:"identical_batches"`
	IdenticalBytes   int64                    `json:"identical_bytes"`
	SHA256           string                   `json:"sha256"` // of the identical batches, in order
	RecordsCompared  int64                    `json:"records_compared"`
	RecordsExplained int64                    `json:"records_explained"`
	Differences      int64                    `json:"differences"`
	FirstDifferences []VerificationDifference `json:"first_differences"`
	ErrorMessage     string                   `json:"error_message"`
	Uncompared       []VerificationRange      `json:"uncompared,omitempty"`
	Quota            string                   `json:"quota,omitempty"` // of the other cluster, while it slows the comparison down
}

// VerificationRange is a range of offsets that was not compared, because only one side has it.
type VerificationRange struct {
	Side string `json:"side"` // source or mirror
	From int64  `json:"from_offset"`
	To   int64  `json:"to_offset"` // exclusive
}

// VerificationDifference is a place where the mirror topic differs from its source.
type VerificationDifference struct {
	Offset int64  `json:"offset"`
	Why    string `json:"why"`
}

// Verdicts has all verdicts, best first.
var Verdicts = []string{"IDENTICAL", "EQUIVALENT", "INCOMPLETE", "DIFFERENT"}

type reportHeader struct {
	Algorithm string    `json:"alg"`
	Type      string    `json:"typ"`
	KeyID     string    `json:"kid"`
	Key       reportKey `json:"jwk"`
}

// reportKey is a public key as in RFC 8037, with its fields in the order of RFC 7638.
type reportKey struct {
	Curve string `json:"crv"`
	Type  string `json:"kty"`
	X     string `json:"x"`
}

const (
	reportAlgorithm = "EdDSA"
	reportType      = "hawser-verification+json"
	// reportMax bounds a report that is read, in bytes.
	reportMax = 64 << 20
)

var raw64 = base64.RawURLEncoding

func keyOf(public ed25519.PublicKey) (reportKey, string) {
	key := reportKey{"Ed25519", "OKP", raw64.EncodeToString(public)}
	return key, KeyID(public)
}

// KeyID returns the id of a public key: its thumbprint as in RFC 7638.
func KeyID(public ed25519.PublicKey) string {
	text, err := json.Marshal(reportKey{"Ed25519", "OKP", raw64.EncodeToString(public)})
	if err != nil {
		panic("BUG: three strings cannot fail to marshal: " + err.Error())
	}
	sum := sha256.Sum256(text)
	return raw64.EncodeToString(sum[:])
}

// SignReport signs a text as a JWS in compact form, with the public key in its header.
func SignReport(key ed25519.PrivateKey, text []byte) (string, error) {
	return sign(key, reportType, text)
}

func sign(key ed25519.PrivateKey, kind string, text []byte) (string, error) {
	public, ok := key.Public().(ed25519.PublicKey)
	if !ok {
		return "", errors.New("the key for reports is not an Ed25519 key")
	}
	jwk, id := keyOf(public)
	header, err := json.Marshal(reportHeader{reportAlgorithm, kind, id, jwk})
	if err != nil {
		return "", fmt.Errorf("sign a report: %w", err)
	}
	signed := raw64.EncodeToString(header) + "." + raw64.EncodeToString(text)
	return signed + "." + raw64.EncodeToString(ed25519.Sign(key, []byte(signed))), nil
}

// CheckReport returns the text of a signed report and the id of the key that signed it. The report has its own key, so the caller
// must compare this id with that of the cluster.
func CheckReport(report string) (text []byte, keyID string, err error) {
	if len(report) > reportMax {
		return nil, "", fmt.Errorf("the report has %d bytes, more than %d", len(report), reportMax)
	}
	parts := strings.Split(strings.TrimSpace(report), ".")
	if len(parts) != 3 {
		return nil, "", errors.New("this is not a signed report. It must have three parts separated by dots")
	}
	var decoded [3][]byte
	for i, part := range parts {
		if decoded[i], err = raw64.DecodeString(part); err != nil {
			return nil, "", fmt.Errorf("this is not a signed report: part %d is not valid base64url: %w", i+1, err)
		}
	}
	var header reportHeader
	if err := json.Unmarshal(decoded[0], &header); err != nil {
		return nil, "", fmt.Errorf("this is not a signed report: its header is not JSON: %w", err)
	}
	if header.Algorithm != reportAlgorithm || header.Type != reportType && header.Type != rehearsalType || header.Key.Curve != "Ed25519" || header.Key.Type != "OKP" {
		return nil, "", fmt.Errorf("this is not a report of hawser: its header has alg %q, typ %q, kty %q", header.Algorithm, header.Type,
			header.Key.Type)
	}
	public, err := raw64.DecodeString(header.Key.X)
	if err != nil || len(public) != ed25519.PublicKeySize {
		return nil, "", errors.New("the public key in the report is not valid")
	}
	if id := KeyID(public); id != header.KeyID {
		return nil, "", fmt.Errorf("the report names key %q as its signer, but contains key %q", header.KeyID, id)
	}
	if !ed25519.Verify(public, []byte(parts[0]+"."+parts[1]), decoded[2]) {
		return nil, "", errors.New("the signature is not valid: the report was changed after it was signed")
	}
	return decoded[1], header.KeyID, nil
}
