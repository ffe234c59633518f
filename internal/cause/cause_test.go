package cause

import (
	"fmt"
	"testing"
)

func TestMessagesWithOneCauseShareAGroup(t *testing.T) {
	messages := [][2]string{{"a", "Topic 'a' lacks 5 records."}, {"a", "Topic 'a' lacks 6 records."}, {"a", "Run 'pause a'."},
		{"b", "Topic 'b' lacks 70 records."}, {"b", "Run 'pause b'."}, {"c", "Run 'pause c-1'."}}
	for want, key := range map[string]func(text, topic string) string{
		"{[a b] [0 1 3]}{[a b] [2 4]}{[c] [5]}":      Key,
		"{[a b] [0 1 3]}{[a] [2]}{[b] [4]}{[c] [5]}": QuotedKey,
	} {
		var groups Groups[int]
		for i, m := range messages {
			groups.Add(key(m[1], m[0]), m[0], i)
		}
		got := ""
		for _, g := range groups.List {
			got += fmt.Sprint(*g)
		}
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
