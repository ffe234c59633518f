package main

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestMarksAreFoundThroughHelpers(t *testing.T) {
	tree := fstest.MapFS{
		"a/one_test.go": {Data: []byte(`package a
			func TestPlain(t *testing.T)    { list.Size() }
			func TestDirect(t *testing.T)   { tier.Nightly(t, "why") }
			func TestByMethod(t *testing.T) { newRig().kill() }
			func TestMeasured(t *testing.T) { check(t) }`)},
		"a/two_test.go": {Data: []byte(`package a
			var kills = tier.Size("HAWSER_KILLS", 1, 2)
			func (r *rig) kill()     { use(kills) }
			func check(t *testing.T) { tier.TooSlow(t, "slow"); check(t) }`)},
		"b/one_test.go":          {Data: []byte(`package b; func TestOtherPackage(t *testing.T) { check(t) }`)},
		"b/testdata/bad_test.go": {Data: []byte(`no Go`)},
	}
	for run, want := range map[string][]string{"nightly": {"a TestByMethod", "a TestDirect"}, "bench": {"a TestMeasured"}} {
		if got, err := marked(tree, marks[run]); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v; want %v", run, got, err, want)
		}
	}
}
