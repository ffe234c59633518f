package rest

import (
	"encoding/json"
	"testing"
)

func TestAResponseHasNoNullList(t *testing.T) {
	type part struct {
		Names   []string
		Counts  map[string]int
		Omitted []string `json:",omitzero"`
		Value   []byte
	}
	shared := &[]part{{}}
	text, _ := json.Marshal(withEmptyLists(map[string]any{"parts": shared, "unknown": (*part)(nil), "none": nil}))
	if want := `{"none":null,"parts":[{"Names":[],"Counts":{},"Value":null}],"unknown":null}`; string(text) != want {
		t.Errorf("got %s, want %s", text, want)
	}
	if (*shared)[0].Names != nil {
		t.Error("the original has changed")
	}
}
