package meta

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// Process says which process a broker is, so that another one on the same machine can tell that it has ended.
type Process struct {
	NodeID  int32  `json:"node_id"`
	Host    string `json:"host"`
	Dir     string `json:"dir"`
	PID     int    `json:"pid"`
	Started string `json:"started,omitempty"` // by the system's clock ticks, so that a process id that was used again is told apart
	// Boot names the system since it was started, and Space the process ids that PID is one of. They are empty where that is not known.
	Boot  string `json:"boot,omitempty"`
	Space string `json:"space,omitempty"`
	// Lock names the file that the process holds a lock on.
	Lock string `json:"lock,omitempty"`
	// Token tells two registrations of one process apart.
	Token string `json:"token"`
}

// ThisProcess describes this process, which holds a lock on a file of its data directory.
func ThisProcess(node int32, dir string, lock *os.File, token string) Process {
	p := Process{NodeID: node, Dir: dir, PID: os.Getpid(), Token: token}
	p.Host, _ = os.Hostname() // for people only
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return p
	}
	p.Boot = string(bytes.TrimSpace(boot))
	p.Space, _ = os.Readlink("/proc/self/ns/pid")
	p.Started = startOf(p.PID)
	if info, err := lock.Stat(); err == nil {
		if s, ok := info.Sys().(*syscall.Stat_t); ok {
			p.Lock = fmt.Sprintf("%d:%d", s.Dev, s.Ino)
		}
	}
	return p
}

// NoBroker is the node id of a process that is no broker, such as a migration.
const NoBroker = -1

// String names the broker.
func (p Process) String() string {
	if p.NodeID == NoBroker {
		return fmt.Sprintf("'hawser migrate' or 'hawser recover' on %s (process %d)", p.Host, p.PID)
	}
	return fmt.Sprintf("broker %d on %s (process %d, directory %s)", p.NodeID, p.Host, p.PID, p.Dir)
}

// HasEnded reports whether this machine shows that the process does not run any more: self holds its lock, or its process id is free.
func (p Process) HasEnded(self Process) bool {
	switch {
	case p.Boot == "" || p.Boot != self.Boot:
		return false
	case p.Lock != "" && p.Lock == self.Lock:
		return true
	case p.Space == "" || p.Space != self.Space || p.Started == "":
		return false
	}
	return startOf(p.PID) != p.Started
}

// startOf is when a process was started, in the system's clock ticks; "" if there is no such process.
func startOf(pid int) string {
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return ""
	}
	_, rest, _ := strings.Cut(string(stat), ") ") // the name before it may hold blanks
	const state, startTime = 3, 22
	if fields := strings.Fields(rest); len(fields) > startTime-state && fields[0] != "Z" {
		return fields[startTime-state]
	}
	return ""
}
