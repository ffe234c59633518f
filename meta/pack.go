package meta

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
)

// packedHead is the start of a compressed record, which is a JSON string.
const packedHead = `"gzip:`

// unpackedMax limits the uncompressed size of a record in bytes.
const unpackedMax = 64 << 20

// pack compresses a record. Only large records are compressed, so that people can read the others.
func pack(value []byte) ([]byte, error) {
	at := bytes.Index(value, []byte(envelopeMid)) + len(envelopeMid)
	var packed bytes.Buffer
	packed.Write(value[:at])
	packed.WriteString(packedHead)
	text := base64.NewEncoder(base64.StdEncoding, &packed)
	z := gzip.NewWriter(text)
	if _, err := z.Write(value[at : len(value)-1]); err != nil {
		return nil, fmt.Errorf("compress a record: %w", err)
	}
	if err := z.Close(); err != nil {
		return nil, fmt.Errorf("compress a record: %w", err)
	}
	if err := text.Close(); err != nil {
		return nil, fmt.Errorf("compress a record: %w", err)
	}
	packed.WriteByte('"')
	packed.WriteByte(envelopeTail)
	return packed.Bytes(), nil
}

// unpack returns a record that may be compressed.
func unpack(body []byte) (json.RawMessage, error) {
	text, packed := bytes.CutPrefix(body, []byte(packedHead))
	if !packed {
		return body, nil
	}
	z, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(bytes.TrimSuffix(text, []byte(`"`)))))
	if err != nil {
		return nil, fmt.Errorf("decompress a record: %w", err)
	}
	plain, err := io.ReadAll(io.LimitReader(z, unpackedMax+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("decompress a record: %w", err)
	case len(plain) > unpackedMax:
		return nil, fmt.Errorf("%w: it has more than %d bytes", errNoRecord, unpackedMax)
	}
	return plain, nil
}
