package sim

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"bytes"
	"cmp"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/switchover/rolechange"
)

// The real code of links asks the other cluster and waits for the answer. Here it runs on a goroutine of its own, one at a time: while one
// runs, everything else waits, and when it asks something it is parked until a message brings the answer.

// run runs code of the cluster up to its end, or to where it waits for another cluster.
func (c *cluster) run(do func()) {
	c.w.begin(func() {
		defer func() {
			// It can panic long after run has returned, when an answer resumes it.
			stop := recover()
			if _, is := stop.(crashed); stop != nil && !is {
				c.w.broken.CompareAndSwap(nil, new(fmt.Sprintf("%v\n%s", stop, debug.Stack())))
			}
		}()
		do()
	})
	c.w.settle()
	c.alive()
}

// begin runs a function on a goroutine that has already run others, if one is free. Its stack is large enough by then. A new goroutine would
// copy its stack several times while it grows, which took a tenth of a schedule's time.
func (w *world) begin(do func()) {
	w.resting.Lock()
	defer w.resting.Unlock()
	if n := len(w.free); n > 0 {
		w.free[n-1] <- do
		w.free = w.free[:n-1]
		return
	}
	next := make(chan func(), 1)
	next <- do
	go func() {
		for do := range next {
			do()
			w.resting.Lock()
			w.free = append(w.free, next)
			w.resting.Unlock()
		}
	}()
}

// dismiss ends the free goroutines.
func (w *world) dismiss() {
	w.settle()
	for _, next := range w.free {
		close(next)
	}
}

// call is a question between two clusters that is not answered yet.
type call struct {
	from, to *cluster
	answered bool // or known to be lost
	reply    chan reply
}

type reply struct {
	body []byte
	err  error
}

var errLost = errors.New("the connection was lost")

// finish passes the response to the waiting caller and resumes it. A second response is ignored.
func (w *world) finish(one *call, answer reply) {
	if one.answered {
		return
	}
	one.answered = true
	w.calls = slices.DeleteFunc(w.calls, func(other *call) bool { return other == one })
	one.reply <- answer
	w.settle()
	one.from.alive()
}

// hangUp ends the questions to a cluster that has crashed.
func (w *world) hangUp(to *cluster) {
	for _, one := range slices.Clone(w.calls) {
		if one.to == to {
			w.finish(one, reply{err: errLost})
		}
	}
}

// questions has the names of requests in messages: schedules look for some of them.
var questions = map[protocol.Key]string{
	protocol.Freeze: "freeze", protocol.HandOver: "hand over", protocol.DescribeReverse: howIs, protocol.Hold: "hold", protocol.Release: "release",
	protocol.Lineage: "lineage", protocol.DescribeAncestors: "ancestors",
}

// ask sends a question to another cluster and waits for the answer.
func (c *cluster) ask(to *cluster, rq *protocol.Request) ([]byte, error) {
	switch {
	case c.isDead():
		return nil, errDead
	case to.plain != nil:
		return nil, protocol.ErrNotHawser
	}
	one := &call{from: c, to: to, reply: make(chan reply, 1)}
	if w := c.w; rq.Ask.Key == protocol.Lineage && !w.opts.Basic {
		w.sleeps.Load()
		w.posting.Lock()
		w.posted = append(w.posted, posted{one, rq})
		w.posting.Unlock()
	} else {
		w.sendQuestion(one, rq)
	}
	select {
	case answer := <-one.reply:
		return answer.body, answer.err
	case <-c.ctx.Done():
		return nil, errDead
	}
}

// posted is a question that is sent when all goroutines wait. A reversal asks for the source's logs in the background, on several goroutines
// at once. Their order must not depend on the scheduler of Go.
type posted struct {
	*call
	rq *protocol.Request
}

func (w *world) sendPosted() {
	w.posting.Lock()
	list := w.posted
	w.posted = nil
	w.posting.Unlock()
	slices.SortFunc(list, func(a, b posted) int {
		return cmp.Or(a.from.index-b.from.index, a.to.index-b.to.index, bytes.Compare(a.rq.Ask.Body, b.rq.Ask.Body))
	})
	for _, one := range list {
		w.sendQuestion(one.call, one.rq)
	}
}

// sendQuestion puts a question into the net. Its answer, or its loss, finishes the call.
func (w *world) sendQuestion(one *call, rq *protocol.Request) {
	c, to, what := one.from, one.to, questions[rq.Ask.Key]
	w.calls = append(w.calls, one)
	lost := func() { w.finish(one, reply{err: errLost}) }
	w.sendCall(c, to, what, func() {
		var answer *reply
		waited := false // the answer took several events, because a call between brokers was slow
		back := func() {
			w.sendCall(to, c, what+" answered", func() { w.finish(one, *answer) }, lost)
		}
		to.run(func() {
			body, err := to.answer(c, rq)
			if to.isDead() {
				return
			}
			answer = (&reply{body, wired(err)})
			if rq.Ask.Key != protocol.HandOver || waited {
				back()
			}
		})
		waited = true
		if rq.Ask.Key == protocol.HandOver && answer != nil {
			c.handOverAnswered(to, answer, back, lost)
		}
	}, lost)
}

// wired is an error as it comes over the wire: a code with words.
func wired(err error) error {
	var known *kafka.Error
	if err == nil || errors.As(err, &known) {
		return err
	}
	return kafka.Errorf(kafka.CodeOf(err), "%v", err)
}

// handOverAnswered brings the answer that decides a reversal, and what may come between: a failover before the mirror has heard of it, or a
// second question that the link is not allowed to ask any more.
func (c *cluster) handOverAnswered(to *cluster, answer *reply, back, lost func()) {
	w := c.w
	switch {
	case w.calm:
	case answer.err == nil && !w.chance(4):
		lost()
		if to.owner != nil && to.topic != nil {
			to.giveCommand(mirror.FailoverAsked)
		}
		return
	case w.chance(4):
		*answer = reply{err: wired(kafka.TopicAuthorizationFailed)}
	}
	back()
}

// answer answers a question of another cluster, as package link does.
func (c *cluster) answer(from *cluster, rq *protocol.Request) ([]byte, error) {
	img := c.image()
	link := img.Links[rq.Link]
	switch {
	case link == nil:
		return nil, kafka.ResourceNotFound
	case rq.Ask.Key == protocol.DescribeAncestors:
		return rolechange.AnswerAncestors(img, rq)
	}
	body, err := c.shell.roles[rq.Link].Answer(c.ctx, rolechange.Question{Request: rq, Image: img, LinkName: link.Name, TwoWay: true})
	if err != nil || c.isDead() {
		return body, err
	}
	if rq.Ask.Key == protocol.DescribeReverse {
		told, err := protocol.DecodeReverseAnswer(body)
		if word := roleplan.ParseWord(told.Word); err == nil && (word == roleplan.Completed || word == roleplan.CompletedPaused) {
			c.w.checkCompletion(from, c, told.Ends)
		}
	}
	if rq.Ask.Key == protocol.Freeze && !c.w.calm && c.w.chance(12) {
		return nil, kafka.TopicAuthorizationFailed // the right to ask was taken away, and the asker gives up whatever was done here
	}
	return body, nil
}

// caught turns a crash during a call of the link into an error, because the call can run on any goroutine.
func caught(err *error) {
	stop := recover()
	if _, is := stop.(crashed); is {
		*err = errDead
	} else if stop != nil {
		panic(stop)
	}
}

// visit has something done at another cluster and waits for it, as for any answer.
func (c *cluster) visit(to *cluster, what string, there func()) error {
	if c.isDead() {
		return errDead
	}
	w := c.w
	one := &call{from: c, to: to, reply: make(chan reply, 1)}
	w.calls = append(w.calls, one)
	lost := func() { w.finish(one, reply{err: errLost}) }
	w.sendCall(c, to, what, func() {
		there()
		w.sendCall(to, c, what+" answered", func() { w.finish(one, reply{}) }, lost)
	}, lost)
	select {
	case answer := <-one.reply:
		return answer.err
	case <-c.ctx.Done():
		return errDead
	}
}

// pause lets other things happen before what runs on the cluster continues.
func (c *cluster) pause() {
	if w := c.w; !c.isDead() && !w.calm && w.chance(2) {
		_ = c.visit(c, "meanwhile", func() {}) // a message that is lost ends the pause as well
	}
}
