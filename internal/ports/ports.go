// Package ports gives tests TCP ports of the loopback address that stay free while their server is stopped or has not started yet.
//
// A port that the system has chosen does not: it can give the port to another listener or connection meanwhile.
package ports

import (
	"errors"
	"net"
	"strconv"
	"sync"
)

// The ports are below those that Linux and macOS choose from. A process owns a block while it listens on the block's first port.
const (
	lowest  = 10_100 // browsers refuse to open port 10080
	highest = 32_000 // exclusive
	block   = 100
)

var given struct {
	sync.Mutex
	last   int
	blocks []net.Listener // open until the process ends
}

// Free returns a port that nobody listens on, and that no other call returns while this process runs, not even in another process.
func Free() (int, error) {
	given.Lock()
	defer given.Unlock()
	for port := max(given.last+1, lowest); port < highest; port++ {
		listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
		switch {
		case port%block == 0 && err == nil:
			given.blocks = append(given.blocks, listener)
		case port%block == 0:
			port += block - 1
		case err == nil:
			given.last = port
			return port, listener.Close()
		}
	}
	return 0, errors.New("find a free port: all ports for tests are in use")
}

// Address returns the loopback address with a port from Free, or ends the test.
func Address(t interface{ Fatal(...any) }) string {
	port, err := Free()
	if err != nil {
		t.Fatal(err)
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
}

// Listen is net.Listen for a server that restarts. Port 0 stands for a port from Free.
func Listen(network, address string) (net.Listener, error) {
	if host, port, _ := net.SplitHostPort(address); port == "0" { // net.Listen reports a wrong address
		free, err := Free()
		if err != nil {
			return nil, err
		}
		address = net.JoinHostPort(host, strconv.Itoa(free))
	}
	return net.Listen(network, address)
}
