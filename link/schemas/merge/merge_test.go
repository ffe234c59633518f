package merge

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka/batch"
)

// catalog reads versions such as a/2=7 (subject, number and ID). A - before one deletes it, and >b/1 after it adds a reference.
func catalog(text string) Catalog {
	var list []Version
	for word := range strings.FieldsSeq(text) {
		var v Version
		word, v.Deleted = strings.CutPrefix(word, "-")
		parts := strings.Split(strings.NewReplacer("/", " ", "=", " ").Replace(word), ">")
		fmt.Sscan(parts[0], &v.Subject, &v.Number, &v.ID)
		for _, part := range parts[1:] {
			var r Reference
			fmt.Sscan(part, &r.Subject, &r.Version)
			v.References = append(v.References, r)
		}
		v.Text = fmt.Sprint("schema ", v.ID)
		list = append(list, v)
	}
	return NewCatalog(list)
}

func show(steps []Step) string {
	var words []string
	for _, s := range steps {
		word := fmt.Sprintf("%s/%d=%d", s.Subject, s.Number, s.ID)
		for _, r := range s.References {
			word += fmt.Sprintf(">%s/%d", r.Subject, r.Version)
		}
		switch {
		case IsReserved(s.Subject) && s.Delete:
		case IsReserved(s.Subject):
			words = append(words, fmt.Sprint("reserve", ContextOf(s.Subject), s.ID))
		case s.Delete:
			words = append(words, fmt.Sprintf("-%s/%d", s.Subject, s.Number))
		default:
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

func after(c Catalog, steps []Step) Catalog {
	all := map[Place]Version{}
	for _, versions := range c.subjects {
		for _, v := range versions {
			all[v.Place()] = v
		}
	}
	var list []Version
	for _, s := range steps {
		s.Deleted = s.Delete
		all[s.Place()] = s.Version
	}
	for _, v := range all {
		list = append(list, v)
	}
	return NewCatalog(list)
}

func TestSteps(t *testing.T) {
	const ahead = " -hawser.reserved.200000/1=200000"
	for name, c := range map[string]struct {
		flow           Flow
		from, to, want string
	}{
		"references first":       {Follow, "a/1=2>z/1 z/1=1", "", "reserve200000 z/1=1 a/1=2>z/1"},
		"contexts count alone":   {Follow, ":.x:a/1=100001>b/1 :.x:b/1=1 b/1=1", ahead, "reserve:.x:300000 :.x:b/1=1 :.x:a/1=100001>b/1 b/1=1"},
		"deleted in order":       {Follow, "-a/1=1 -z/1=2>a/1", ahead, "a/1=1 z/1=2>a/1 -z/1 -a/1"},
		"a deletion":             {Follow, "-a/1=1 a/2=2", "a/1=1 a/2=2" + ahead, "-a/1"},
		"the source is empty":    {Follow, "", "a/1=1" + ahead, ""},
		"registered again":       {Follow, "-a/1=1 a/2=2 a/3=1", "a/1=1 a/2=2" + ahead, "-a/1 a/3=1"},
		"once for two versions":  {Follow, "-a/1=1 a/2=2 a/3=1", ahead, "a/2=2 a/3=1"},
		"deleted for good":       {Follow, "a/1=5 b/1=6>a/1", "a/1=1" + ahead, "a/2=5 b/1=6>a/2"},
		"a reference was hidden": {Follow, "a/1=1 b/1=2>a/1", "-a/2=1" + ahead, "a/1=1 b/1=2>a/1"},
		"an older one is late":   {Follow, "a/1=1 a/2=2 a/3=3", "a/1=1 a/2=3" + ahead, "a/3=2 -a/3"},
		"a circle":               {Follow, "a/1=1>b/1 b/1=2>a/1", ahead, ""},
		"the source catches up":  {Follow, "a/1=100001", "a/1=100001" + ahead, "reserve400000"},

		"a late schema":            {Add, "a/1=1 a/2=2", "a/1=1 a/2=200001" + ahead, "a/3=2 -a/3"},
		"no deletion while open":   {Add, "-a/1=1", "a/1=1" + ahead, ""},
		"the source has passed it": {Add, "a/1=400001", ahead, "reserve600000 a/1=400001"},

		"both took a version": {Return, "a/1=1 a/2=200001 a/3=200002 b/1=200003>a/2" + ahead, "a/1=1 a/2=2",
			"reserve400000 a/3=200001 a/4=200002 b/1=200003>a/3"},
		"old IDs need no reservation": {Return, "a/1=1 b/1=1" + ahead, "a/1=1", "b/1=1"},
		"a late schema stays":         {Return, "a/1=1 a/2=200001 -a/3=2", "a/1=1 a/2=2 a/3=200001", ""},
		"deleted in the outage":       {Return, "-a/1=1" + ahead, "a/1=1", "-a/1"},
		"deleted on the source":       {Return, "a/1=1" + ahead, "-a/1=1", ""},
		"needed on the source":        {Return, "-a/1=1" + ahead, "a/1=1 b/1=2>a/1", ""},
	} {
		from, to := catalog(c.from), catalog(c.to)
		steps := Steps(from, to, c.flow, nil)
		if got := show(steps); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if again := Steps(from, after(to, steps), c.flow, nil); len(again) > 0 {
			t.Errorf("%s: the next run does %q", name, show(again))
		}
	}
	if got := show(Steps(catalog("a/1=1 b/1=2>a/1 c/1=3"), catalog("x/1=1"+ahead), Follow, map[ID]bool{{"", 1}: true})); got != "c/1=3" {
		t.Errorf("with a conflict: %q", got)
	}
}

// Both registries get new schemas in random outages, and also while a failback runs. No ID may be assigned twice, and all must arrive.
func TestOutagesNeverShareAnID(t *testing.T) {
	for seed := range uint64(100) {
		random, source, target, assigned := rand.New(rand.NewPCG(seed, 0)), catalog(""), catalog(""), map[int]bool{}
		register := func(c *Catalog) {
			for range random.IntN(3) {
				v := Version{Subject: fmt.Sprint("s", random.IntN(3)), ID: c.highest[""] + 1, Text: "x"}
				v.Number = lastNumber(c.subjects[v.Subject]) + 1
				if assigned[v.ID] {
					t.Fatalf("seed %d: ID %d is assigned twice", seed, v.ID)
				}
				assigned[v.ID], *c = true, after(*c, []Step{{Version: v}})
			}
		}
		for range 3 {
			register(&source)
			target = after(target, Steps(source, target, Follow, nil))
			for range 6 {
				register(&source)
				register(&target)
				if random.IntN(2) == 0 {
					target = after(target, Steps(source, target, Add, nil))
				} else {
					source = after(source, Steps(target, source, Return, nil))
				}
			}
			source = after(source, Steps(target, source, Return, nil))
			target = after(target, Steps(source, target, Follow, nil))
			if rest := Steps(source, target, Follow, nil); len(rest) > 0 {
				t.Fatalf("seed %d: the sync does not end: %s", seed, show(rest))
			}
		}
		for id := range assigned {
			if source.ids[ID{"", id}].ID == 0 || target.ids[ID{"", id}].ID == 0 {
				t.Fatalf("seed %d: a registry lacks ID %d", seed, id)
			}
		}
	}
}

func TestDoubts(t *testing.T) {
	with := func(kind, text string) Catalog {
		return NewCatalog([]Version{{Subject: "a", Number: 1, ID: 1, Type: kind, Text: text}})
	}
	for name, c := range map[string]struct {
		a, b Catalog
		want string
	}{
		"layout of JSON":     {with("", `{"a":1,"b":[2]}`), with("AVRO", `{ "b": [2], "a": 1 }`), ""},
		"layout of Protobuf": {with("PROTOBUF", "message A {\n}"), with("PROTOBUF", "message A { }"), ""},
		"another text":       {with("", `"int"`), with("", `"long"`), "false"},
		"another type":       {with("", `{}`), with("JSON", `{}`), "true"},
		"a moved reference":  {catalog("a/1=1 b/1=2>a/1"), catalog("a/2=1 b/1=2>a/2"), ""},
		"another reference":  {catalog("a/1=1 b/1=2>a/1"), catalog("a/1=3 b/1=2>a/1"), "true"},
	} {
		got := ""
		for _, d := range Doubts(c.a, c.b) {
			got += fmt.Sprint(d.Certain)
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestNext(t *testing.T) {
	for name, c := range map[string]struct {
		from   State
		topics Topics
		want   State
	}{
		"no topics yet":           {State{}, Topics{}, State{}},
		"one topic fails over":    {State{}, Topics{Here: true, Following: true}, State{Phase: Opening}},
		"all do":                  {State{}, Topics{Here: true}, State{Phase: Opening, Alone: true}},
		"all topics were deleted": {State{Phase: Open}, Topics{}, State{Phase: Open, Alone: true}},
		"a cancel":                {State{Open, true, true}, Topics{Here: true}, State{Phase: Open, Alone: true}},
		"the last step":           {State{Open, true, true}, Topics{Following: true, Left: true}, State{Open, true, true}},
		"all have returned":       {State{Open, true, true}, Topics{Following: true}, State{Closing, true, true}},
		"a test topic is deleted": {State{Phase: Open}, Topics{Following: true}, State{Phase: Closing}},
		"the next outage":         {State{Closing, true, true}, Topics{Here: true}, State{Phase: Opening, Alone: true}},
	} {
		if got := Next(c.from, c.topics); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestSample(t *testing.T) {
	const now = 1_790_000_000_000
	random := rand.NewChaCha8([32]byte{})
	noise := func(n int) []byte {
		b := make([]byte, n)
		random.Read(b)
		return b
	}
	framed := func(id int, payload []byte) []byte {
		return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), payload...)
	}
	long := func(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }
	for name, c := range map[string]struct {
		value func(i int) []byte
		want  string
	}{
		"two schemas":          {func(i int) []byte { return framed(7+i%2, noise(1+i%30)) }, "[7 8]"},
		"a hosted registry":    {func(int) []byte { return framed(100_001, noise(20)) }, "[100001]"},
		"after a failover":     {func(int) []byte { return framed(200_001, noise(900)) }, "[200001]"},
		"with tombstones":      {func(i int) []byte { return [][]byte{nil, framed(3, noise(9))}[i%2] }, "[3]"},
		"text":                 {func(int) []byte { return []byte(`{"a":1}`) }, "[]"},
		"noise":                {func(int) []byte { return noise(40) }, "[]"},
		"noise after a zero":   {func(int) []byte { return append([]byte{0}, noise(40)...) }, "[]"},
		"zeros":                {func(int) []byte { return make([]byte, 100) }, "[]"},
		"counters":             {func(i int) []byte { return long(50_000_000 + i) }, "[]"},
		"two numbers":          {func(i int) []byte { return append(long(50_000_000), long(i)...) }, "[]"},
		"a time and more":      {func(i int) []byte { return append(long(now-i*1000), noise(13)...) }, "[]"},
		"MirrorMaker's beats":  {func(i int) []byte { return append([]byte{0, 0}, long(now-i*1000)...) }, "[]"},
		"a window of an int":   {func(i int) []byte { return append([]byte{0, 0, 0, byte(20 + i%3)}, long(now-i*1000)...) }, "[]"},
		"a session of a long":  {func(i int) []byte { return slices.Concat(long(900_000_000+i), long(now), long(now-i)) }, "[]"},
		"a length and text":    {func(int) []byte { return append([]byte{0, 0, 0, 5}, "hello"...) }, "[]"},
		"a counter and more":   {func(i int) []byte { return append(binary.BigEndian.AppendUint32(nil, uint32(1000+i)), "items"...) }, "[]"},
		"two names":            {func(i int) []byte { return fmt.Appendf(nil, "\x00\x00\x00\x05shop1order%d", i) }, "[]"},
		"a length and numbers": {func(i int) []byte { return slices.Concat([]byte{0, 0, 0, 8}, long(i), long(i)) }, "[]"},
		"JSON":                 {func(int) []byte { return framed(0x341, []byte(`{"a":"text"}`)) }, "[833]"},
		"UTF-16":               {func(int) []byte { return []byte("\x00h\x00e\x00l\x00l\x00o") }, "[]"},
		"a short and a name":   {func(int) []byte { return []byte("\x00\x05hello") }, "[]"},
		"a few with a zero":    {func(i int) []byte { return [][]byte{framed(3, noise(9)), noise(9), noise(9)}[i%3] }, "[]"},
	} {
		var s Sample
		for i := range 100 {
			s.Add(batch.Record{Value: c.value(i), Key: long(i), Timestamp: now})
		}
		var got []string
		for _, one := range slices.DeleteFunc(s.Sightings(), func(one Sighting) bool { return !one.Likely }) {
			got = append(got, one.Name())
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: %v, want %s", name, got, c.want)
		}
	}
	var s Sample
	s.Add(batch.Record{Value: noise(9), Headers: []batch.Header{{Key: []byte("__value_schema_id"), Value: []byte("\x010123456789abcdef")}}})
	if got := fmt.Sprint(s.Sightings()); got != "[{0 30313233-3435-3637-3839-616263646566 true}]" {
		t.Errorf("a header: %s", got)
	}
}
