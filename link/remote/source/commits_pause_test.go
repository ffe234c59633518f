package source

import "testing"

func TestOnlyASteadyStreamOfCommitsIsReadWithPauses(t *testing.T) {
	var w commitWatch
	for n := range 2 * commitsSteady {
		if got := w.pauses(commitsPause/10, 10); got != (n >= commitsSteady) {
			t.Errorf("response %d is followed by a pause: %v", n, got)
		}
	}
	if w.pauses(0, commitsMany) {
		t.Error("a backlog waits")
	}
	if w.pauses(2*commitsPause, 10) || w.pauses(0, 10) {
		t.Error("commits wait after a quiet time")
	}
}
