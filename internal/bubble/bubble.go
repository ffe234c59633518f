// Package bubble runs tests with the clock of testing/synctest, which jumps to the next timer when all goroutines wait. Such a test takes no time
// to wait, and a busy machine does not change what it measures. It must use no real connections: Network has some in memory.
//
// A goroutine that waits for a mutex stops the clock. If the holder of the mutex waits for time, the test hangs.
package bubble

import (
	"testing"
	"testing/synctest"
	"time"
)

// Test runs a test in a bubble, in parallel with other tests. It fails if a goroutine is left.
func Test(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	t.Parallel()
	Alone(t, test)
}

// Alone is Test for a test that counts goroutines, or changes what all tests share.
func Alone(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // the clock stops with the test, and some goroutines end only after a timeout
		test(t)
	})
}
