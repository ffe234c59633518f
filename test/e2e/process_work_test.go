//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// cpuTicks returns the user and system time of a process, in units of 10 ms.
func cpuTicks(pid int) (ticks int, _ error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	for _, field := range fields[11:13] { // utime and stime, the 14th and 15th of all
		n, err := strconv.Atoi(field)
		if err != nil {
			return 0, err
		}
		ticks += n
	}
	return ticks, nil
}

// work is the progress of a process that starts: it rises with each 100 ms of CPU time. One that only waits uses hardly any.
func (p *process) work() int {
	ticks, _ := cpuTicks(p.cmd.Process.Pid) // one that has ended makes no progress
	return ticks / 10
}
