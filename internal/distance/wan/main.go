//go:build linux

// Command wan connects two network namespaces with a long line, for measurements: unlike internal/distance it carries packets, so that the
// kernel's TCP behaves as it does between regions. It needs root, and works on kernels without netem.
//
//	wan LEFT RIGHT
//
// creates the namespaces LEFT (10.99.0.1) and RIGHT (10.99.0.2). Each line on standard input changes the line between them, for example
// "rtt=80 loss=1 mtu=1400": the round trip in ms, the lost packets in %, and the largest packet that arrives (0 for all). The answer is "ok".
// It removes the namespaces when standard input ends.
package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	virtualHead  = 10 // virtio_net_hdr: flags, kind of segments, header length, segment size, checksum start and offset
	ethernetHead = 14
	headers      = 52 // of IP and TCP, with timestamps
	frameMost    = 70_000
	underway     = 100_000 // frames
	// A frame of largeFrame bytes or more keeps the buffer that it was read into, and up to spareMost buffers are used again. The line shares the CPUs
	// with the measured programs.
	largeFrame, spareMost = 16 << 10, 4096
)

// line is what both directions share.
type line struct {
	delay atomic.Int64 // ns, one way
	loss  atomic.Int64 // of a million packets
	mtu   atomic.Int64 // 0 for no bound
}

type frame struct {
	at    time.Time
	bytes []byte
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: wan LEFT RIGHT")
		os.Exit(2)
	}
	// The namespaces are removed also when a signal ends a whole test run.
	signal.Ignore(unix.SIGINT, unix.SIGTERM)
	err := run(os.Args[1], os.Args[2])
	for _, name := range os.Args[1:] {
		err = errors.Join(err, ip("netns", "del", name))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "wan:", err)
		os.Exit(1)
	}
}

func run(left, right string) error {
	var ends [2]int
	for i, name := range []string{left, right} {
		if err := ip("netns", "add", name); err != nil {
			return err
		}
		device := fmt.Sprintf("wan%d-%d", i, os.Getpid()%100000)
		fd, err := tap(device)
		if err != nil {
			return fmt.Errorf("create %s: %w", device, err)
		}
		ends[i] = fd
		for _, args := range [][]string{
			{"link", "set", device, "netns", name},
			{"-n", name, "link", "set", "lo", "up"},
			{"-n", name, "addr", "add", fmt.Sprintf("10.99.0.%d/24", i+1), "dev", device},
			{"-n", name, "link", "set", device, "txqueuelen", "10000", "up"},
		} {
			if err := ip(args...); err != nil {
				return err
			}
		}
	}
	l := &line{}
	go l.carry(ends[0], ends[1])
	go l.carry(ends[1], ends[0])
	fmt.Fprintln(os.Stdout, "ok")
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		if err := l.set(in.Text()); err != nil {
			fmt.Fprintln(os.Stdout, err)
			continue
		}
		fmt.Fprintln(os.Stdout, "ok")
	}
	return in.Err()
}

func ip(args ...string) error {
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

// tap creates a network device whose frames are read and written here. The kernel may hand over many segments as one frame.
func tap(device string) (int, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	request, err := unix.NewIfreq(device)
	if err != nil {
		return 0, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return 0, err
	}
	return fd, unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4)
}

// set changes the line.
func (l *line) set(text string) error {
	for _, word := range strings.Fields(text) {
		name, value, _ := strings.Cut(word, "=")
		n, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return fmt.Errorf("read %q: %w", word, err)
		}
		switch name {
		case "rtt":
			l.delay.Store(int64(n * float64(time.Millisecond) / 2))
		case "loss":
			l.loss.Store(int64(n * 10_000))
		case "mtu":
			l.mtu.Store(int64(n))
		default:
			return fmt.Errorf("there is no %q: set rtt, loss or mtu", name)
		}
	}
	return nil
}

// carry takes frames from one end to the other.
func (l *line) carry(from, to int) {
	queue := make(chan frame, underway)
	spare := make(chan []byte, spareMost)
	go func() {
		for f := range queue {
			for wait := time.Until(f.at); wait > 0; wait = time.Until(f.at) { // a signal ends a sleep early
				pause := unix.NsecToTimespec(int64(wait)) // the runtime's timers are too coarse for half a millisecond
				_ = unix.Nanosleep(&pause, nil)
			}
			_, _ = unix.Write(to, f.bytes) // a line has nobody to tell
			if cap(f.bytes) == frameMost {
				select {
				case spare <- f.bytes[:frameMost]:
				default:
				}
			}
		}
	}()
	buf := make([]byte, frameMost)
	for {
		n, err := unix.Read(from, buf)
		if err != nil {
			if errors.Is(err, unix.EINTR) || errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EIO) { // EIO: the device is down still
				time.Sleep(time.Millisecond)
				continue
			}
			return
		}
		if l.lost(buf[:n]) {
			continue
		}
		f := frame{time.Now().Add(time.Duration(l.delay.Load())), buf[:n]}
		switch {
		case n < largeFrame:
			f.bytes = slices.Clone(f.bytes)
		case len(spare) > 0:
			buf = <-spare
		default:
			buf = make([]byte, frameMost)
		}
		select {
		case queue <- f:
		default: // the line is full
		}
	}
}

// lost reports whether a frame does not arrive.
func (l *line) lost(frame []byte) bool {
	packet := len(frame) - virtualHead - ethernetHead
	if segment := int(binary.LittleEndian.Uint16(frame[4:])); frame[1] != 0 && segment > 0 {
		packet = min(packet, segment+headers)
	}
	if mtu := l.mtu.Load(); mtu > 0 && int64(packet) > mtu {
		return true
	}
	loss := l.loss.Load()
	return loss > 0 && rand.Int64N(1_000_000) < loss
}
