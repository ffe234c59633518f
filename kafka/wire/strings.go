package wire

import (
	"fmt"
	"math"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The flexible versions of the protocol can encode a string of any length, but Kafka's brokers and Java's clients give up the whole message at one
// above StringMax. One long name in a list of ACLs would therefore hide all ACLs. So hawser accepts no such string, and sends none.

// StringMax is the length of the longest string that Kafka's clients can read, in bytes.
const StringMax = math.MaxInt16

// HoldsPEM reports whether a config has certificates or a key as its value. Such a value can have any length, because no response shows it.
func HoldsPEM(config string) bool {
	return strings.HasSuffix(config, "ssl.truststore.certificates") || strings.HasSuffix(config, "ssl.keystore.certificate.chain") ||
		strings.HasSuffix(config, "ssl.keystore.key")
}

// checkStrings refuses a decoded request that has a string above StringMax. Records are bytes, so they do not count.
func checkStrings(rq kmsg.Request) error {
	if kmsg.RequestForKey(rq.Key()) == nil { // only other hawser brokers read a private request
		return nil
	}
	if size := longString(reflect.ValueOf(rq)); size > 0 {
		return fmt.Errorf("%w: %s version %d has a string of %d bytes, and the maximum is %d", ErrMalformed, kmsg.NameForKey(rq.Key()), rq.GetVersion(),
			size, StringMax)
	}
	return nil
}

// longString returns the length of the first string above StringMax in a part of a message, or 0.
func longString(v reflect.Value) (size int) {
	switch v.Kind() {
	case reflect.String:
		if v.Len() > StringMax {
			return v.Len()
		}
	case reflect.Pointer:
		return longString(v.Elem())
	case reflect.Slice:
		if kind := v.Type().Elem().Kind(); kind != reflect.Struct && kind != reflect.String {
			return 0
		}
		for i := 0; i < v.Len() && size == 0; i++ {
			size = longString(v.Index(i))
		}
	case reflect.Struct:
		for i := 0; i < v.NumField() && size == 0; i++ {
			size = longString(v.Field(i))
			if size > 0 && isPEM(v, i) {
				size = 0
			}
		}
	default:
	}
	return size
}

// isPEM reports whether a field is the value in a change of a config that HoldsPEM.
func isPEM(entry reflect.Value, field int) bool {
	switch entry.Type() {
	case reflect.TypeFor[kmsg.AlterConfigsRequestResourceConfig](), reflect.TypeFor[kmsg.IncrementalAlterConfigsRequestResourceConfig]():
		return entry.Type().Field(field).Name == "Value" && HoldsPEM(entry.FieldByName("Name").String())
	}
	return false
}

// readable returns a copy of a part of a response without strings above StringMax. An error message can be that long if it quotes a name, and is
// shortened. Any other such string was stored by an earlier version. A shortened name would mean something else, so the list that has it loses
// that entry. isWhole is false if the caller must leave out v itself. v is not changed, because it can share its lists with stored state.
func readable(v reflect.Value, isMessage bool) (_ reflect.Value, isWhole bool) {
	if longString(v) == 0 {
		return v, true
	}
	out := reflect.New(v.Type()).Elem()
	isWhole = true
	switch v.Kind() {
	case reflect.String:
		out.SetString(strings.ToValidUTF8(v.String()[:StringMax], ""))
		isWhole = isMessage
	case reflect.Pointer:
		var inner reflect.Value
		inner, isWhole = readable(v.Elem(), isMessage)
		out.Set(inner.Addr())
	case reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), 0, v.Len()))
		for i := range v.Len() {
			if entry, stays := readable(v.Index(i), false); stays {
				out.Set(reflect.Append(out, entry))
			}
		}
	default:
		out.Set(v)
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				value, stays := readable(v.Field(i), strings.HasSuffix(field.Name, "Message"))
				out.Field(i).Set(value)
				isWhole = isWhole && stays
			}
		}
	}
	return out, isWhole
}

// appendReadable appends the body of a response that every client can read.
func appendReadable(dst []byte, resp kmsg.Response) []byte {
	out := resp.AppendTo(dst)
	size := len(out) - len(dst)
	isShort := size >= 0 && size <= StringMax
	// These responses are often large, and their only strings are addresses and the names of topics.
	hasOnlyNames := resp.Key() == kmsg.Fetch.Int16() || resp.Key() == kmsg.Metadata.Int16()
	if isShort || hasOnlyNames || kmsg.ResponseForKey(resp.Key()) == nil || longString(reflect.ValueOf(resp)) == 0 {
		return out
	}
	fitted, _ := readable(reflect.ValueOf(resp), false) // outside a list, a long string can only be shortened
	return fitted.Interface().(kmsg.Response).AppendTo(dst)
}
