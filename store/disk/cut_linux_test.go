package disk_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withFile returns a directory with the synced and closed file a.log, and the path of that file.
func withFile(t *testing.T, content []byte) (store.Dir, string) {
	t.Helper()
	root, id := t.TempDir(), kafka.PartitionID{Topic: kafka.NewTopicID()}
	dir, err := open(t, root).Dir(id)
	ok(t, err)
	f, err := dir.Create("a.log")
	ok(t, err)
	ok(t, errors.Join(f.Append(content), f.Sync(), f.Close()))
	return dir, filepath.Join(root, id.String(), "a.log")
}

// After sendfile has returned, the socket still refers to the pages of the file until the bytes are delivered (rule T9).
func TestCutDoesNotChangeBytesInASocket(t *testing.T) {
	old := bytes.Repeat([]byte("o"), 10_000)
	dir, _ := withFile(t, old)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	ok(t, err)
	defer listener.Close()
	consumer, err := net.Dial("tcp", listener.Addr().String())
	ok(t, err)
	defer consumer.Close()
	conn, err := listener.Accept()
	ok(t, err)
	f, err := dir.Open("a.log")
	ok(t, err)
	_, err = io.CopyN(conn, f.OSFile(), int64(len(old))) // uses sendfile
	ok(t, errors.Join(err, f.Close(), conn.Close()))

	ok(t, dir.Cut("a.log", 5000))
	f, err = dir.Open("a.log")
	ok(t, err)
	ok(t, errors.Join(f.Append(bytes.Repeat([]byte("n"), 1000)), f.Close()))

	got, err := io.ReadAll(consumer)
	ok(t, err)
	if !bytes.Equal(got, old) {
		t.Errorf("the consumer got %d new bytes and %d zeros", bytes.Count(got, []byte("n")), bytes.Count(got, []byte{0}))
	}
}

// The copy can be as large as a segment, and nothing else would remove it.
func TestCutRemovesTheCopyOfAnInterruptedCut(t *testing.T) {
	dir, path := withFile(t, []byte("abcdef"))
	ok(t, os.WriteFile(path+".tmp", []byte("ab"), 0o644))
	ok(t, dir.Cut("a.log", 3))
	if _, err := os.Stat(path + ".tmp"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the copy is left: %v", err)
	}
}
