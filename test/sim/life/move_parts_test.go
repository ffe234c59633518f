package life

import (
	"hash/crc32"
	"math/rand/v2"
	"os"
	"slices"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// movePart is one subject of TestTwinsOfAMove. Only the twin that moves has parts. Each function can be nil.
type movePart struct {
	// furnish runs when both clusters have their defaults, before the judge looks at them. It returns further flags for 'link create'.
	furnish func() (flags []string)
	// created gets the plan. That is an error instead if hawser has crashed after it stored the link.
	created func(screen string)
	// pause runs before each look of the operator, after the accidents.
	pause func()
	// status sees each status before the operator, who does nothing in this turn if a part is busy.
	status func(s api.LinkStatus) (busy bool)
	// typing and typed run before and after each command of the operator.
	typing func(command string)
	typed  func(command, screen string)
	// atTheEnd runs when the link is deleted and hawser is off. The source still answers.
	atTheEnd func()
}

// moveParts has the parts in the order in which they run. Each gets dice of its own, so that a change of one leaves the others as they are.
var moveParts = []struct {
	name string
	make func(m *moveTwin, dice *rand.Rand) movePart
}{
	{"owner", ownerPart},
	{"slow", slowBrokersPart},
}

// hasPart is false for the parts in HAWSER_MOVES_SKIP, which helps to find the cause of a failure.
func hasPart(name string) bool {
	return !slices.Contains(strings.Split(os.Getenv("HAWSER_MOVES_SKIP"), ","), name)
}

type movePartList []movePart

func newMoveParts(m *moveTwin) (list movePartList) {
	for _, p := range moveParts {
		if hasPart(p.name) {
			list = append(list, p.make(m, rand.New(rand.NewPCG(m.seed, uint64(crc32.ChecksumIEEE([]byte(p.name)))))))
		}
	}
	return list
}

func (l movePartList) furnish() (flags []string) {
	for _, p := range l {
		if p.furnish != nil {
			flags = append(flags, p.furnish()...)
		}
	}
	return flags
}

func (l movePartList) created(screen string) {
	for _, p := range l {
		if p.created != nil {
			p.created(screen)
		}
	}
}

func (l movePartList) pause() {
	for _, p := range l {
		if p.pause != nil {
			p.pause()
		}
	}
}

func (l movePartList) status(s api.LinkStatus) (busy bool) {
	for _, p := range l {
		if p.status != nil {
			busy = p.status(s) || busy
		}
	}
	return busy
}

func (l movePartList) typing(command string) {
	for _, p := range l {
		if p.typing != nil {
			p.typing(command)
		}
	}
}

func (l movePartList) typed(command, screen string) {
	for _, p := range l {
		if p.typed != nil {
			p.typed(command, screen)
		}
	}
}

func (l movePartList) atTheEnd() {
	for _, p := range l {
		if p.atTheEnd != nil {
			p.atTheEnd()
		}
	}
}
