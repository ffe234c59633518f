package archive

import (
	"slices"
	"testing"
)

func TestTheLongestChainCanChangeBrokersButNotSkipChanges(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		parts []part
		want  []int64
	}{
		"one broker":                {[]part{{to: 2}, {from: 2, to: 5}, {from: 5, to: 6}}, []int64{2, 5, 6}},
		"a later complete object":   {[]part{{to: 2}, {to: 5}, {from: 2, to: 5}, {from: 5, to: 6}}, []int64{5, 6}},
		"a gap":                     {[]part{{to: 2}, {from: 5, to: 6}}, []int64{2}},
		"another broker bridges it": {[]part{{to: 2}, {to: 3, life: 2}, {from: 3, to: 5, life: 2}, {from: 5, to: 6}}, []int64{3, 5, 6}},
		// The changes from 2 to 6 lack a record that was created before 4 and deleted after it.
		"changes that begin earlier": {[]part{{to: 4}, {from: 2, to: 6}}, []int64{4}},
		"nothing complete":           {[]part{{from: 2, to: 6}}, nil},
	} {
		var got []int64
		for _, p := range longestChain(c.parts) {
			got = append(got, p.to)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the chain ends at %v, want %v", name, got, c.want)
		}
	}
}
