package link

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// tick is how often a link looks for changes that send no event, such as faults that have lasted too long.
	tick = time.Second
	// restMax is the longest delay for changes that are not urgent, unless there are many mirror topics.
	restMax = 100 * time.Millisecond
)

// looks runs a function that compares the link with the stored metadata, regularly and when it is woken.
type looks struct {
	wakes  chan struct{} // room for one
	urgent chan struct{} // room for one: a command was stored
}

func newLooks() looks { return looks{wakes: make(chan struct{}, 1), urgent: make(chan struct{}, 1)} }

func (l looks) run(ctx context.Context, image func() *meta.Image, look func(context.Context)) {
	t := time.NewTicker(tick)
	defer t.Stop()
	for ctx.Err() == nil {
		begun := time.Now()
		look(ctx)
		// A look takes longer the more mirror topics there are, and each new one changes the metadata several times. At most a fifth of the time is
		// spent on looking.
		select {
		case <-ctx.Done():
		case <-l.urgent:
			continue
		case <-time.After(max(min(4*time.Since(begun), restMax), stored.RestAfterLook(image()))):
		}
		select {
		case <-ctx.Done():
		case <-l.urgent:
		case <-l.wakes:
		case <-t.C:
		}
	}
}

// duty is the work that one broker of the cluster does for a link.
type duty struct {
	looks looks

	mu   sync.Mutex // guards the fields below
	ctx  context.Context
	stop context.CancelFunc // nil while another broker does it
	work *sync.WaitGroup
}

// begin allows the work until ctx ends.
func (d *duty) begin(ctx context.Context) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ctx = ctx
}

// take starts the work, unless it is under way.
func (d *duty) take(list []func(context.Context)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ctx == nil || d.stop != nil {
		return
	}
	var ctx context.Context
	ctx, d.stop = context.WithCancel(d.ctx)
	d.work = &sync.WaitGroup{}
	for _, run := range list {
		d.work.Go(func() { run(ctx) })
	}
}

// leave ends the work and waits. It can be taken again.
func (d *duty) leave() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stop != nil {
		d.stop()
		d.work.Wait()
		d.stop = nil
	}
}

// end ends the work for good.
func (d *duty) end() {
	d.leave()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ctx = nil
}

// coordinator returns the broker that coordinates a link. node is -1 while the link is moving to another one. here is true if it is
// this broker.
func (ls *Links) coordinator(link kafka.TopicID) (node int32, here bool) {
	if ls.env.Cluster == nil {
		return -1, true
	}
	_, node = ls.env.Cluster.Coordinator(link.String())
	return node, node == ls.env.Cluster.Self()
}

// Take begins the work for the links that belong to a partition of __consumer_offsets, because this broker leads it now. It can be repeated.
func (ls *Links) Take(_ context.Context, partition int32) error {
	ls.mu.Lock()
	ls.led[partition] = true
	list := ls.of(partition)
	ls.mu.Unlock()
	for _, r := range list {
		r.coordinate()
	}
	return nil
}

// Release ends that work. Nothing is changed for these links after it returns.
func (ls *Links) Release(partition int32) {
	ls.mu.Lock()
	delete(ls.led, partition)
	list := ls.of(partition)
	ls.mu.Unlock()
	var all sync.WaitGroup
	for _, r := range list {
		all.Go(func() {
			r.duty.leave()
			r.notes.forgetProblems() // the next coordinator finishes those steps, and the link may come back
		})
	}
	all.Wait()
}

// of lists the running links that belong to a partition of __consumer_offsets. It needs mu.
func (ls *Links) of(partition int32) (list []*runner) {
	for id, r := range ls.running {
		if n, _ := ls.env.Cluster.Coordinator(id.String()); n == partition {
			list = append(list, r)
		}
	}
	return list
}

// coordinates reports whether this broker coordinates a link. It needs mu.
func (ls *Links) coordinates(link kafka.TopicID) bool {
	if ls.env.Cluster == nil {
		return true
	}
	partition, _ := ls.env.Cluster.Coordinator(link.String())
	return ls.led[partition]
}
