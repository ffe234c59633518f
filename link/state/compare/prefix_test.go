package compare

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// logOfWords has a word and a page for each offset: _ is below the log start, . has no record, # is a filler, and a key alone is a tombstone.
func logOfWords(t *testing.T, text string) Range {
	words := strings.Fields(text)
	return Range{From: kafka.Offset(strings.Count(text, "_")), To: kafka.Offset(len(words)), Read: func(at kafka.Offset) (Page, error) {
		if words[at] == "_" || words[at] == "." {
			return Page{Next: at + 1}, nil
		}
		r := batch.Record{Offset: at}
		key, value, hasValue := strings.Cut(words[at], "=")
		if key != "#" {
			r.Key = []byte(key)
		}
		if hasValue {
			r.Value = []byte(value)
		}
		b, err := batch.Filled(at, []batch.Record{r}, batch.CodecNone)
		if err != nil {
			t.Fatal(err)
		}
		return Page{Batches: []batch.Batch{b}, Next: at + 1}, nil
	}}
}

func TestPrefix(t *testing.T) {
	for _, c := range []struct {
		name, ours, theirs string
		table              bool
		flaw               Flaw
		at                 kafka.Offset
	}{
		{"a copy", "a=1 . b=1 c=1", "a=1 . b=1", false, 0, 0},
		{"retention here", "_ _ c=1", "a=1 b=1 c=1", false, 0, 0},
		{"retention there", "a=1 b=1 c=1", "_ _ c=1", false, 0, 0},
		{"a real record without key and value", "a=1 #", "a=1 #", false, 0, 0},
		{"another value", "a=1 b=1 c=1", "a=1 b=2 c=1", false, OwnRecord, 1},
		{"a record in a hole", "a=1 . b=1", "a=1 b=0 b=1", false, OwnRecord, 1},
		{"a missing record", "a=1 b=1 b=2", "a=1 . b=2", false, MissingRecord, 1},
		{"fillers below the start", "_ _ c=1", "_ # c=1", false, LeftFiller, 1},
		{"fillers in a table", "a=1 . c=1", "a=1 # c=1", true, LeftFiller, 1},
		{"compaction on both sides", ". b=1 a=2 b=2", "a=1 . a=2 b=2", true, 0, 0},
		{"replaced after their end", ". . . . a=2 b c=2 d=2", "a=1 b=1 c=1 d=1", true, 0, 0},
		{"one of many keys is gone", ". . . . a=2 b . d=2", "a=1 b=1 c=1 d=1", true, StaleValue, 2},
		{"a tombstone has expired here", ". . b=1", "a=1 a b=1", true, 0, 0},
		{"a tombstone has expired there", "a=1 a b=1", ". . b=1", true, 0, 0},
		{"a tombstone of their own", "a=1 . b=1", "a=1 a b=1", true, OwnRecord, 1},
		{"a tombstone that they have passed", "a=1 a b=1", "a=1 . b=1", true, MissingRecord, 1},
		{"a row that they lack", "a=1 b=1 c=1", "a=1 . c=1", true, MissingRecord, 1},
		{"older rows", "_ _ c=1", "a=1 b=1", true, 0, 0},
		{"older rows before deleted offsets", "_ _ _ a=2", "a=1 b=1", true, StaleValue, 1},
	} {
		for _, keysMax := range []int{0, 2} {
			p := Prefix{Table: c.table, keysMax: keysMax}
			logs := Logs{Ours: logOfWords(t, c.ours), Theirs: logOfWords(t, c.theirs), Enough: func() bool { return keysMax > 0 },
				IsFiller: func(_ batch.Batch, r batch.Record) bool { return r.Key == nil }}
			var done bool
			var err error
			for rounds := 0; !done && err == nil && rounds < 1000; rounds++ {
				done, err = p.Continue(logs)
			}
			if !done || p.Flaw != c.flaw || p.At != c.at {
				t.Errorf("%s, with room for %d keys: done %v, flaw %d at %d, %v", c.name, keysMax, done, p.Flaw, p.At, err)
			}
		}
	}
}
