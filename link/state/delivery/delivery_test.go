package delivery

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func ExampleDecide() {
	p := Partition{Kept: true, Groups: []Group{{Name: "mail", Read: 15}, {Name: "billing", Read: 12}}}
	for _, offset := range []kafka.Offset{11, 12, 15} {
		action := Decide(p, Record{Offset: offset}).Action()
		fmt.Println(offset, []string{"write", "skip", "ask"}[action], p.ReadersOf(offset).Lack)
	}
	// Output:
	// 11 skip []
	// 12 ask [billing]
	// 15 write [mail billing]
}

// each calls check with every combination of facts.
func each(check func(Partition, Record)) {
	has, lacks, unsure := Group{Name: "has", Read: 6}, Group{Name: "lacks", Read: 5}, Group{Name: "unsure", Read: 5, Unsure: true}
	for bits := range 1 << 10 {
		is := func(n int) bool { return bits>>n&1 == 1 }
		p := Partition{Chosen: is(0), Table: is(1), Kept: is(2), Unseen: is(3), Rereading: is(4)}
		for i, g := range []Group{has, lacks, unsure} {
			if is(5 + i) {
				p.Groups = append(p.Groups, g)
			}
		}
		for _, p.Own = range []Reason{Lacking, Derived, OwnTopic} {
			for _, harm := range []Reason{Lacking, Derived, Outdated, Unproven, Output, Processed, Schema, Rewound} {
				check(p, Record{Offset: 5, Keyed: is(8), Transactional: is(9), Harm: harm})
			}
		}
	}
}

func TestTheInvariantsHoldForAllFacts(t *testing.T) {
	each(func(p Partition, r Record) {
		action, readers := Decide(p, r).Action(), p.ReadersOf(r.Offset)
		derived := r.Harm == Derived || p.Own == Derived && !r.Transactional
		value := p.Table && r.Keyed
		doubted := len(readers.Have)+len(readers.Unsure) > 0 || p.Unseen || p.Rereading && !r.Transactional
		for what, broken := range map[string]bool{
			"skips a record that nothing keeps, or that is unread": action == Skip && !derived && (!p.Kept || readers.Unread()),
			"writes in spite of a harm":                            action == Write && r.Harm != Lacking,
			"writes an own topic beside its input":                 action == Write && p.Own != Lacking && !r.Transactional,
			"may repeat a record":                                  action == Write && !p.Chosen && !value && doubted,
			"does not write what all lack":                         action != Write && r.Harm == Lacking && p.Own == Lacking && (value || !doubted),
			"asks again about the readers":                         p.Chosen && p.Own == Lacking && Decide(p, r) != r.Harm,
		} {
			if broken {
				t.Fatalf("%+v, %+v: it %s", p, r, what)
			}
		}
	})
}

func TestATableGetsOnlyTheLastOfTheValuesThatWereRead(t *testing.T) {
	p := Partition{Table: true, Groups: []Group{{Name: "cache", Read: 6}}}
	for r, want := range map[Record]Reason{{Offset: 4, Replaced: true}: Replaced, {Offset: 5}: Lacking, {Offset: 6, Replaced: true}: Lacking} {
		r.Keyed = true
		if Decide(p, r) != want {
			t.Errorf("%+v: got %d, want %d", r, Decide(p, r), want)
		}
	}
}

func TestStateFromBeforeTheRepeatedInputIsNotSkipped(t *testing.T) {
	p := Partition{Table: true, Own: Derived, DerivedFromMs: 100}
	if early, late := Decide(p, Record{AtMs: 99}), Decide(p, Record{AtMs: 100}); early != OwnTopic || late != Derived {
		t.Errorf("got %d and %d", early, late)
	}
}
