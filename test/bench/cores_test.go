//go:build bench

package bench

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"
)

// started has each *process of this run as a key.
var started sync.Map

// countCores returns a function that prints how many cores each running program has used since the call. On a small machine, this shows
// whether hawser or the services beside it limit a rate.
func countCores(t *testing.T) (report func()) {
	pids := map[string][]int{"benchmark": {os.Getpid()}}
	for key := range started.Range {
		if p, is := key.(*process); is && !p.ended() {
			name := filepath.Base(p.cmd.Path)
			pids[name] = append(pids[name], p.pid())
		}
	}
	seconds := func() map[string]float64 {
		used := map[string]float64{"all": busy(t)}
		for name, list := range pids {
			used[name] = cpuSeconds(t, list...)
		}
		return used
	}
	before := seconds()
	begun := time.Now()
	return func() {
		after := seconds()
		fmt.Printf("%s: cores of", t.Name())
		for _, name := range slices.Sorted(maps.Keys(after)) {
			fmt.Printf("  %s %.2f", name, (after[name]-before[name])/time.Since(begun).Seconds())
		}
		fmt.Println()
	}
}
