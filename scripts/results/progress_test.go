package main

import (
	"strings"
	"testing"
)

func TestProgressShowsAFailureBeforeItsPackageEnds(t *testing.T) {
	events := `{"Action":"run","Package":"github.com/hawserio/hawser/txn","Test":"TestA"}
{"Action":"output","Package":"github.com/hawserio/hawser/txn","Test":"TestA","Output":"    a_test.go:3: wrong\n"}
{"Action":"fail","Package":"github.com/hawserio/hawser/txn","Test":"TestA"}
not an event
{"Action":"pass","Package":"github.com/hawserio/hawser/meta","Test":"TestB"}
{"Action":"pass","Package":"github.com/hawserio/hawser/meta","Elapsed":2.2}
{"Action":"skip","Package":"github.com/hawserio/hawser/cmd"}
`
	var out strings.Builder
	if err := follow(strings.NewReader(events), &out, nil); err != nil {
		t.Fatal(err)
	}
	if want := "  failed: txn TestA\n    a_test.go:3: wrong\n  passed: meta, 2 s\n"; out.String() != want {
		t.Errorf("it shows:\n%s", out.String())
	}
}
