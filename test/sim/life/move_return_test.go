package life

import (
	"errors"
	"time"

	"github.com/hawserio/hawser/link/state/stored"
)

func returnVerbs(w *world) {
	w.verbs["until-return"] = func(args []string) (string, error) { // TOPIC STAGE
		for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
			if img := w.image(); stored.ReturnIn(stored.ReturnOf(img, img.LinkIDs[linkName], args[0]), args[1]) {
				return "", nil
			}
		}
		return "", errors.New("the return has not reached that stage")
	}
}
