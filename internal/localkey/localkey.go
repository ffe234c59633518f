// Package localkey lets the command line log in to a broker that the same system user runs on the same machine. The broker writes a key into
// the user's home, in a file that is named after the address of its HTTP port, and the command line sends that key only to that address.
//
// The key is not the cluster's token, and is valid only while that broker runs. After a crash, any user of the machine could listen at the
// address, and would otherwise get the token.
package localkey

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// Prefix begins each key, so that a broker can tell the outdated key of an earlier run from a wrong token.
const Prefix = "local-key-"

// New returns a random key.
func New() string { return Prefix + rand.Text() }

// Dir returns the directory with the keys of this user, or "" if the user has no home.
func Dir() string {
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "hawser")
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	return filepath.Join(home, ".local", "state", "hawser")
}

// fileOf includes the machine and its network namespace, because several of those can share a home, and each has its own 127.0.0.1.
func fileOf(dir string, address netip.AddrPort) string {
	host, _ := os.Hostname()                         // without a name, the address alone counts
	namespace, _ := os.Readlink("/proc/self/ns/net") // only Linux has it
	machine := sha256.Sum256([]byte(host + "\n" + namespace))
	return filepath.Join(dir, fmt.Sprintf("%s_%d_%x.key", address.Addr().Unmap(), address.Port(), machine[:6]))
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Write stores the key of a broker that listens at bound, and returns what removes it.
func Write(dir, bound, key string) (remove func(), _ error) {
	address, err := netip.ParseAddrPort(bound)
	if err != nil {
		return nil, err
	}
	if address.Addr().IsUnspecified() {
		address = netip.AddrPortFrom(loopback, address.Port())
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	path := fileOf(dir, address)
	return func() { _ = os.Remove(path) }, WritePrivate(path, key) // a file that stays has a key without any power
}

// WritePrivate replaces a file by one line that only this system user can read.
func WritePrivate(path, line string) error {
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*") // mode 0600
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }() // it is gone after the rename
	_, err = file.WriteString(line + "\n")
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}

// Find returns the key for a REST URL, or "" if no broker of this user listens there. Send the key to the returned URL. It has 127.0.0.1
// instead of localhost, which could also lead to another program at ::1.
func Find(dir, rawURL string) (key, sendTo string) {
	text := strings.TrimSpace(rawURL)
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || dir == "" {
		return "", rawURL
	}
	host := u.Host
	if u.Hostname() == "localhost" {
		host = loopback.String() + ":" + u.Port()
	}
	address, err := netip.ParseAddrPort(host)
	if err != nil {
		return "", rawURL
	}
	found, err := os.ReadFile(fileOf(dir, address))
	if err != nil {
		return "", rawURL
	}
	if u.Scheme == "http" { // with https, the certificate proves who answers, and it may have only the name
		u.Host = host
	}
	return strings.TrimSpace(string(found)), u.String()
}
