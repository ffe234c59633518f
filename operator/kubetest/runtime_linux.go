package kubetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

// role tells a copy of the test program what it was started for.
const role = "KUBETEST_ROLE"

// Isolate must be called first in TestMain. It runs prepare, and then the tests again in a network of their own, which reaches no other
// machine. All their processes end with them. It returns false at once if the tests do not run as root.
func Isolate(prepare func() error) bool {
	switch {
	case os.Getenv(role) == "container":
		exit(enter())
	case os.Getenv(role) == "tests":
		if err := makeNetwork(); err != nil {
			exit(err)
		}
		return true
	case os.Geteuid() == 0 && exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "ip", "link", "add", "name", "pods", "type", "bridge").Run() == nil:
		if err := prepare(); err != nil {
			exit(err)
		}
		runtime.LockOSThread() // Pdeathsig belongs to the thread
		cmd := self("tests", syscall.CLONE_NEWNET|syscall.CLONE_NEWPID, os.Args[1:]...)
		cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.Contains(strings.ToLower(v), "_proxy=") })
		cmd.Stdout, cmd.Stderr, cmd.SysProcAttr.Pdeathsig = os.Stdout, os.Stderr, syscall.SIGKILL
		exit(cmd.Run())
	}
	return false
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "kubetest:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// self is this program in new namespaces. Its mounts are private.
func self(as string, namespaces uintptr, args ...string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Env = append(os.Environ(), role+"="+as)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: namespaces, Unshareflags: syscall.CLONE_NEWNS}
	return cmd
}

func ip(commands ...string) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}

func makeNetwork() error {
	syscall.Umask(0o022)
	resolver, err := os.CreateTemp("", "resolv.conf")
	if err != nil {
		return err
	}
	_, err = resolver.WriteString("nameserver " + Host + "\nsearch cluster.local\noptions ndots:5\n")
	return errors.Join(err, resolver.Close(), syscall.Mount(resolver.Name(), "/etc/resolv.conf", "", syscall.MS_BIND, ""), os.Remove(resolver.Name()),
		syscall.Mount("proc", "/proc", "proc", 0, ""),
		// Without an address of its own, a bridge changes it when a pod comes or goes.
		ip("link set lo up", "link add name pods address 02:00:00:00:00:01 type bridge", "address add "+Host+"/16 dev pods", "link set pods up",
			"route add local 10.0.0.0/23 dev lo"))
}

// launch starts a container, and connects it to the bridge.
func launch(c container, log *os.File) (*exec.Cmd, error) {
	cmd := self("container", syscall.CLONE_NEWNET|syscall.CLONE_NEWPID|syscall.CLONE_NEWUTS)
	cmd.Stdout, cmd.Stderr = log, log
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	pid, address := cmd.Process.Pid, netip.MustParseAddr(c.IP).As4()
	err = ip(fmt.Sprintf("link add name pod%d type veth peer name eth0 address 02:00:00:01:%02x:%02x netns %d", pid, address[2], address[3], pid),
		fmt.Sprintf("link set pod%d master pods up", pid))
	if err == nil {
		err = json.NewEncoder(input).Encode(c)
	}
	if err = errors.Join(err, input.Close()); err != nil {
		return nil, errors.Join(err, cmd.Wait())
	}
	return cmd, nil
}

// enter turns this process into the container that its input describes.
func enter() error {
	var c container
	if err := json.NewDecoder(os.Stdin).Decode(&c); err != nil {
		return err
	}
	proc := filepath.Join(c.Root, "proc")
	err := errors.Join(ip("link set lo up", "address add "+c.IP+"/16 dev eth0", "link set eth0 up", "route add default via "+Host),
		syscall.Sethostname([]byte(c.Hostname)), syscall.Mount(c.Root, c.Root, "", syscall.MS_BIND, ""),
		os.MkdirAll(proc, 0o755), syscall.Mount("proc", proc, "proc", 0, ""))
	for _, m := range c.Mounts {
		err = errors.Join(err, bind(m.From, filepath.Join(c.Root, m.To), m.ReadOnly))
	}
	if c.ReadOnly {
		err = errors.Join(err, protect(c.Root))
	}
	if err != nil {
		return err
	}
	err = errors.Join(syscall.Chroot(c.Root), os.Chdir("/"), syscall.Setgroups(c.Groups), syscall.Setgid(c.Group), syscall.Setuid(c.User))
	if err != nil {
		return err
	}
	return syscall.Exec(c.Command[0], c.Command, c.Env)
}

func bind(from, to string, readOnly bool) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	if info.IsDir() {
		err = os.MkdirAll(to, 0o755)
	} else {
		err = errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, nil, 0o644))
	}
	if err = errors.Join(err, syscall.Mount(from, to, "", syscall.MS_BIND, "")); err != nil || !readOnly {
		return err
	}
	return protect(to)
}

func protect(path string) error {
	return syscall.Mount("", path, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, "")
}
