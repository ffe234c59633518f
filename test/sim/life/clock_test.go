package life

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/stubtest"
)

// untilMax is how long "until" waits.
const untilMax = 3 * time.Minute

// maintainEvery is the number of seconds between two runs of Kafka's cleaner and its other timers.
const maintainEvery = 5

// clock lets time pass. A line can wait for a moment inside a failback, because each request to Kafka takes some time.
type clock struct {
	*world
	awaited  []string // states, of which one is enough
	requests int      // that Kafka must serve afterwards
	reached  bool
	each     map[string][]string // lines that run each second, by name
}

func clockVerbs(w *world) {
	c := &clock{world: w, each: map[string][]string{}}
	w.act("pass", func(args []string) { c.pass(w.duration(args[0]), func() bool { return false }) })
	w.passUntil = c.pass
	w.act("skip", func(args []string) {
		w.hawser.stop()
		time.Sleep(w.duration(args[0]))
		w.maintain()
		w.hawser.start()
	})
	w.act("each", func(args []string) { c.each[args[0]] = args[1:] })
	w.verbs["until"] = c.until
	w.verbs["states"] = func([]string) (string, error) { return strings.Join(states(w.image()), " "), nil }
	w.onStored = append(w.onStored, func(before, after *meta.Image) {
		old := states(before)
		isOld := func(state string) bool {
			_, is := slices.BinarySearch(old, state)
			return is
		}
		if entered := slices.DeleteFunc(states(after), isOld); len(entered) > 0 {
			w.note("%s", entered)
			c.see(entered)
		}
	})
	w.onResponse = append(w.onResponse, func(stubtest.Request, kmsg.Response) {
		if c.reached {
			c.requests--
			c.see(nil)
		}
	})
}

// states has link:STEP, also for the stage of a reversal, and TOPIC:STATE for each mirror state, stage and step of fillers.
func states(img *meta.Image) (list []string) {
	for id, s := range img.Switchovers {
		if !stored.IsReplaced(img.Links[id]) {
			list = append(list, "link:"+s.Step)
		}
	}
	for _, l := range img.Links {
		if l.Reversal != nil {
			list = append(list, "link:"+l.Reversal.Stage)
		}
	}
	for id, m := range img.Mirrors {
		if t := img.Topics[id]; t != nil && !strings.HasPrefix(t.Name, "__hawser") {
			list = append(list, t.Name+":"+m.State)
		}
	}
	for _, p := range img.Pushes {
		list = append(list, p.Target.Name+":"+p.Stage)
		if step := stored.FillStep(p); step != "" {
			list = append(list, p.Target.Name+":"+string(step))
		}
	}
	slices.Sort(list)
	return list
}

func (c *clock) see(now []string) {
	for _, state := range now {
		of, name, _ := strings.Cut(state, ":")
		c.reached = c.reached || slices.Contains(c.awaited, state) || of != "link" && slices.Contains(c.awaited, name)
	}
	if c.reached && c.requests <= 0 {
		c.interrupt()
	}
}

func (w *world) interrupt() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

func (c *clock) until(args []string) (string, error) {
	limit := untilMax
	if len(args) > 2 {
		limit = c.duration(args[2])
	}
	c.watch(func() {
		c.awaited = strings.Split(args[0], ",")
		c.requests = c.number(args, 1)
		c.see(states(c.image()))
	})
	defer c.watch(func() {
		c.awaited = nil
		c.reached = false
	})
	done := func() (is bool) {
		c.watch(func() { is = c.reached && c.requests <= 0 })
		return is
	}
	c.pass(limit, done)
	if !done() {
		pushes, _ := c.command([]string{"push", "list"})
		return pushes, fmt.Errorf("after %v, the states are %s", limit, states(c.image()))
	}
	return "", nil
}

func (c *clock) pass(d time.Duration, done func() bool) {
	for end := time.Now().Add(d); !done() && time.Now().Before(end); c.look() {
		second := time.Now().Truncate(time.Second).Add(time.Second)
		select {
		case <-c.wake:
		case <-time.After(min(time.Until(end), time.Until(second))):
		}
		if time.Now().Before(second) {
			continue
		}
		if second.Unix()%maintainEvery == 0 {
			c.maintain()
		}
		for _, name := range slices.Sorted(maps.Keys(c.each)) {
			if len(c.each[name]) > 0 {
				c.try("%s", strings.Join(c.each[name], " "))
			}
		}
	}
}
