package auth

import (
	"crypto/tls"
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// PrincipalOf returns "User:" and the mapped subject of the client certificate, or "" if the connection has none.
func (m *Mapping) PrincipalOf(state *tls.ConnectionState) (string, error) {
	if state == nil || len(state.VerifiedChains) == 0 {
		return "", nil
	}
	name, err := distinguishedName(state.VerifiedChains[0][0].RawSubject)
	if err != nil {
		return "", fmt.Errorf("read the certificate's subject: %w", err)
	}
	mapped, err := m.Apply(name)
	if err != nil {
		return "", fmt.Errorf("map the certificate's subject %.200q by ssl.principal.mapping.rules: %w", name, err)
	}
	return "User:" + mapped, nil
}

// keywords has the attributes that Java writes by name (RFC 2253, section 2.3). Others are written as numbers.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.6": "C", "2.5.4.9": "STREET",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// attribute is a part of a name in a certificate.
type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// attributeSET is a SET of attributes. encoding/asn1 requires this suffix.
type attributeSET []attribute

// distinguishedName returns a subject in the format of Java's X500Principal.getName: RFC 2253, last part first.
func distinguishedName(raw []byte) (string, error) {
	var parts []attributeSET
	if rest, err := asn1.Unmarshal(raw, &parts); err != nil {
		return "", err
	} else if len(rest) > 0 {
		return "", errors.New("bytes after it")
	}
	var b strings.Builder
	for i := len(parts) - 1; i >= 0; i-- {
		for n, one := range parts[i] {
			switch {
			case n > 0:
				b.WriteByte('+')
			case b.Len() > 0:
				b.WriteByte(',')
			}
			b.WriteString(one.String())
		}
	}
	return b.String(), nil
}

// String returns TYPE=value, or 1.2.3=#hex if the type or value has no text form.
func (a attribute) String() string {
	name, known := keywords[a.Type.String()]
	text, isText := textOf(a.Value)
	if !known || !isText {
		if !known {
			name = a.Type.String()
		}
		return name + "=#" + hex.EncodeToString(a.Value.FullBytes)
	}
	return name + "=" + escaped(text)
}

// textOf returns the text of any string type as UTF-8, as Java does for RFC 2253. Values of other types are written in hex.
func textOf(value asn1.RawValue) (string, bool) {
	const generalString = 27
	switch value.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagT61String, asn1.TagBMPString, generalString:
		return javaUTF8(value.Bytes), true
	}
	return "", false
}

// javaUTF8 replaces each damaged character by one U+FFFD, even if several of its bytes are present.
func javaUTF8(raw []byte) string {
	var b strings.Builder
	for len(raw) > 0 {
		c, size := utf8.DecodeRune(raw)
		if c == utf8.RuneError && size == 1 {
			for size < len(raw) && size < utf8.UTFMax && !utf8.FullRune(raw[:size+1]) {
				size++
			}
		}
		b.WriteRune(c)
		raw = raw[size:]
	}
	return b.String()
}

// escaped escapes separators, quotes and # anywhere, and blanks and carriage returns at both ends, as Java does.
func escaped(text string) string {
	const blanks = " \r"
	start := len(text) - len(strings.TrimLeft(text, blanks))
	end := len(strings.TrimRight(text, blanks))
	var b strings.Builder
	for i, c := range text {
		switch {
		case c == 0:
			b.WriteString(`\00`)
			continue
		case strings.ContainsRune(`,=+<>#;"\`, c), i < start || i >= end:
			b.WriteByte('\\')
		}
		b.WriteRune(c)
	}
	return b.String()
}
