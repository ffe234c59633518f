// Package textfile reads files that people write: properties files exactly as Java does, with Kafka's config providers, and any text with the
// byte order marks that Windows programs put in front. It does not know which configs there are.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// SizeMax bounds a file, in bytes.
const SizeMax = 4 << 20

// Read returns the text of a file as UTF-8 without a byte order mark.
func Read(path string) ([]byte, error) {
	raw, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	text, err := Text(raw)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return text, nil
}

func readRaw(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	raw, err := io.ReadAll(io.LimitReader(file, SizeMax+1))
	if err == nil && len(raw) > SizeMax {
		err = fmt.Errorf("read %s: it is longer than %d bytes", path, SizeMax)
	}
	return raw, err
}

// marked reports whether a text begins with a byte order mark, which says how it is encoded.
func marked(raw []byte) bool { return bytes.HasPrefix(raw, []byte("\ufeff")) || isUTF16(raw) }

func isUTF16(raw []byte) bool {
	return bytes.HasPrefix(raw, []byte("\xff\xfe")) || bytes.HasPrefix(raw, []byte("\xfe\xff"))
}

// Text turns UTF-16 into UTF-8 and removes the byte order mark. Text without one is returned as it is.
func Text(raw []byte) ([]byte, error) {
	if !marked(raw) {
		return raw, nil // the library would copy it, and each body of a REST request comes here
	}
	return decode(raw, transform.Nop)
}

// decode returns UTF-8. unmarked decodes a text without a byte order mark.
func decode(raw []byte, unmarked transform.Transformer) ([]byte, error) {
	if isUTF16(raw) && len(raw)%2 != 0 { // the library would silently change the last character, which may belong to a password
		return nil, errors.New("the UTF-16 text ends within a character. Save the file as UTF-8")
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(unmarked), raw)
	return text, err
}
