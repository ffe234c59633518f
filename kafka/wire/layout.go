package wire

import (
	"bytes"
	"reflect"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// kmsg allocates each list before it reads it, has no limit for that, and does not export which fields a version has. So this file asks its
// encoder: it changes one field at a time, and looks at how the bytes change.

// field is how one field of a request is encoded.
type field struct {
	kind  fieldKind
	size  int     // bytes of a fixedField
	inner []field // the fields of a struct, or the one kind of element of a list
}

type fieldKind int8

const (
	fixedField fieldKind = iota
	stringField
	bytesField
	listField
	structField
	nullableStructField
)

// layouts has the field of a whole request, by key and version.
var layouts sync.Map

// layoutOf returns false for a key that Kafka does not have.
func layoutOf(key, version int16) (field, bool) {
	if known, is := layouts.Load([2]int16{key, version}); is {
		return known.(field), true
	}
	rq := kmsg.RequestForKey(key)
	if rq == nil {
		return field{}, false
	}
	rq.SetVersion(version)
	layout, _ := probe(rq, reflect.ValueOf(rq).Elem())
	layouts.Store([2]int16{key, version}, layout)
	return layout, true
}

// probe finds the encoding of v, which is a part of rq with its default value. It returns false if the version lacks it, or has it among
// the tagged fields, where a value takes more bytes than its default.
func probe(rq kmsg.Request, v reflect.Value) (f field, inline bool) {
	before := rq.AppendTo(nil)
	old := reflect.ValueOf(v.Interface())
	defer v.Set(old)
	growth := 0
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		return probeStruct(rq, v)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		if v.Elem().Kind() == reflect.Struct {
			f, inline = probe(rq, v.Elem())
			f.kind = nullableStructField
			return f, inline
		}
		v = v.Elem()
		fallthrough
	case kind == reflect.String:
		v.SetString(v.String() + "x")
		f.kind = stringField
		growth = 1
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		v.SetBytes([]byte{1})
		f.kind = bytesField
		growth = 1
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		if element, is := v.Index(0).Addr().Interface().(interface{ Default() }); is {
			element.Default()
		}
		f, inline = probe(rq, v.Index(0))
		return field{kind: listField, inner: []field{f}}, inline
	default:
		change(v)
		f.size = int(v.Type().Size())
	}
	after := rq.AppendTo(nil)
	return f, len(after) == len(before)+growth && !bytes.Equal(before, after)
}

func probeStruct(rq kmsg.Request, v reflect.Value) (field, bool) {
	f := field{kind: structField}
	isRequest := v.Addr().Type() == reflect.TypeOf(rq)
	for i := range v.NumField() {
		if name := v.Type().Field(i).Name; name == "UnknownTags" || name == "Version" && isRequest {
			continue
		}
		if one, inline := probe(rq, v.Field(i)); inline {
			f.inner = append(f.inner, one)
		}
	}
	return f, len(f.inner) > 0
}

// change gives a field of a fixed size another value.
func change(v reflect.Value) {
	switch {
	case v.CanInt():
		v.SetInt(v.Int() ^ 1)
	case v.CanUint():
		v.SetUint(v.Uint() ^ 1)
	case v.CanFloat():
		v.SetFloat(v.Float() + 1)
	case v.Kind() == reflect.Array:
		change(v.Index(0))
	default:
		v.SetBool(!v.Bool())
	}
}
