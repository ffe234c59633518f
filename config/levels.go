package config

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"
)

//go:embed levels.txt
var levelsText string

// releasedLevels returns the level of each config in levels.txt, by kind and name, and the highest level there.
var releasedLevels = sync.OnceValues(func() (levels map[[2]string]int, highest int) {
	levels = map[[2]string]int{}
	for line := range strings.Lines(levelsText) {
		words := strings.Fields(line)
		level, err := strconv.Atoi(words[0])
		if err != nil { // a comment
			continue
		}
		highest = max(highest, level)
		for _, name := range words[2:] {
			levels[[2]string{words[1], name}] = level
		}
	}
	return levels, highest
})

// NewestLevel returns the feature level of configs that no release has yet.
func NewestLevel() int {
	_, highest := releasedLevels()
	return highest + 1
}

// Level returns the lowest feature level whose brokers accept a config with this value. It is 0 for a name that is not in the table.
func (t *Table) Level(name, value string) int {
	k, known := t.Key(name)
	if !known {
		return 0
	}
	levels, _ := releasedLevels()
	level, released := levels[[2]string{t.kind, k.Name}]
	switch {
	case !released:
		return NewestLevel()
	case k.ValueLevel != nil:
		return max(level, k.ValueLevel(strings.TrimSpace(value)))
	}
	return level
}
