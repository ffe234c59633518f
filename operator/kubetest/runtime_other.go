//go:build !linux

package kubetest

import (
	"errors"
	"os"
	"os/exec"
)

// Isolate reports that this system cannot run pods.
func Isolate(func() error) bool { return false }

func launch(container, *os.File) (*exec.Cmd, error) { return nil, errors.ErrUnsupported }
