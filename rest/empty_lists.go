package rest

import (
	"reflect"
	"strings"
)

// Go encodes a nil slice or map as null, but the OpenAPI document promises an array or an object, and clients loop over those without a check.
// Many ordinary operations return nil for an empty result, so no handler has to remember this: each response passes withEmptyLists.

// withEmptyLists returns a body in which each list or map that would be null is empty. It does not change body, which others may share.
func withEmptyLists(body any) any {
	if filled, isCopy := fillLists(reflect.ValueOf(body)); isCopy {
		return filled.Interface()
	}
	return body
}

// fillLists copies only the parts that change.
func fillLists(v reflect.Value) (filled reflect.Value, isCopy bool) {
	switch v.Kind() {
	case reflect.Interface:
		return fillLists(v.Elem())
	case reflect.Pointer:
		if inner, changed := fillLists(v.Elem()); changed {
			return copyOf(inner).Addr(), true
		}
	case reflect.Struct:
		return fillFields(v)
	case reflect.Slice:
		return fillElements(v)
	case reflect.Map:
		return fillEntries(v), true
	}
	return v, false
}

func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

func fillFields(v reflect.Value) (filled reflect.Value, isCopy bool) {
	for i := range v.NumField() {
		field := v.Field(i)
		if !field.CanInterface() {
			continue
		}
		inner, changed := fillLists(field)
		if !changed || field.IsZero() && strings.Contains(v.Type().Field(i).Tag.Get("json"), ",omit") {
			continue
		}
		if !isCopy {
			v, isCopy = copyOf(v), true
		}
		v.Field(i).Set(inner)
	}
	return v, isCopy
}

func fillElements(v reflect.Value) (filled reflect.Value, isCopy bool) {
	if v.Type().Elem().Kind() == reflect.Uint8 { // bytes are a string in JSON, and a null value differs from an empty one
		return v, false
	}
	if v.IsNil() {
		return reflect.MakeSlice(v.Type(), 0, 0), true
	}
	for i := range v.Len() {
		inner, changed := fillLists(v.Index(i))
		if !changed {
			continue
		}
		if !isCopy {
			v, isCopy = reflect.AppendSlice(reflect.Zero(v.Type()), v), true
		}
		v.Index(i).Set(inner)
	}
	return v, isCopy
}

func fillEntries(v reflect.Value) reflect.Value {
	filled := reflect.MakeMapWithSize(v.Type(), v.Len())
	for key, value := range v.Seq2() {
		if inner, changed := fillLists(value); changed {
			value = inner
		}
		filled.SetMapIndex(key, value)
	}
	return filled
}
