package demo

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheLedgerNoticesEachFaultOfAPayment(t *testing.T) {
	read := func(taken, given []int) entries {
		all := entries{}
		for topic, payments := range map[string][]int{debits: taken, credits: given} {
			for _, payment := range payments {
				all[entry{topic, payment}]++
			}
		}
		return all
	}
	for want, all := range map[string]entries{
		"{once:2 twice:0 missing:0} <nil>": read([]int{1, 2}, []int{2, 1}),
		"{once:1 twice:0 missing:1} <nil>": read([]int{2}, []int{2}),
		"{once:1 twice:1 missing:0} <nil>": read([]int{1, 2, 2}, []int{1, 2, 2}),
		"payment 2 is torn":                read([]int{1, 2}, []int{1}),
		"payment 1 is torn":                read([]int{1, 2}, []int{1, 1, 2}),
		"payment 1 is there 3 times":       read([]int{1, 1, 1}, []int{1, 1, 1}),
		"payment 3, which nobody has made": read([]int{1, 2, 3}, []int{1, 2, 3}),
	} {
		found, err := (&ledger{paid: 2}).tally(all)
		if got := fmt.Sprintf("%+v %v", found, err); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
