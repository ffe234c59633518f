package rebalance

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Sticky is Kafka's name of the assignor of streams groups.
const Sticky = "sticky"

// thread is a member of a streams group, as the assignor sees it.
type thread struct {
	*ConsumerMember
	had     Assignment   // its previous target
	offsets []TaskOffset // the state that it has on disk
	process *process
	load    int
}

type process struct{ threads, load int }

// warmth says how much of the state of a task a thread has.
type warmth int8

const (
	cold warmth = iota
	onDisk
	wasStandby
	wasActive
)

// task is a task with its new threads.
type task struct {
	kafka.PartitionID // of the active task
	stateful          bool
	own               map[*thread]warmth
	near              map[*process]bool // a thread of the process has some of the state
	copies            []*thread         // the first one is active
}

func (t *task) warmth(th *thread) warmth {
	if t.near[th.process] {
		return max(t.own[th], onDisk)
	}
	return cold
}

func (t *task) add(th *thread) {
	t.copies = append(t.copies, th)
	th.load++
	th.process.load++
}

// assignTasks spreads the active tasks evenly over threads and processes, those with state also among themselves. It moves few tasks, and prefers
// threads that have their state. No process gets a task twice.
func assignTasks(l *Layout, threads []*thread, cfg StreamsConfig) map[string]Assignment {
	out := make(map[string]Assignment, len(threads))
	processes := map[string]*process{}
	for _, th := range threads {
		out[th.ID] = Assignment{}
		if processes[th.Process.ID] == nil {
			processes[th.Process.ID] = &process{}
		}
		th.process = processes[th.Process.ID]
		th.process.threads++
	}
	if l.Problem != nil || len(threads) == 0 {
		return out
	}
	tasks := tasksOf(l, threads)
	stateful := slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return !t.stateful })
	placeActive(stateful, threads, len(stateful))
	placeActive(slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return t.stateful }), threads, len(tasks))
	for n := range min(cfg.Standbys, len(processes)-1) {
		placeStandby(stateful, threads, len(tasks)+(n+1)*len(stateful), cfg.Tags)
	}
	for _, t := range tasks {
		for i, th := range t.copies {
			out[th.ID].add(inRole(t.Topic, Role(min(i, int(Standby)))), t.Partition)
		}
	}
	return out
}

// tasksOf returns all tasks by subtopology and partition, with the threads that have their state.
func tasksOf(l *Layout, threads []*thread) (tasks []*task) {
	byKey := map[kafka.TopicID][]*task{}
	for _, s := range l.topology.Subtopologies {
		key := TaskKey(s.ID, Active)
		for p := range l.tasks(&s) {
			byKey[key] = append(byKey[key], &task{PartitionID: kafka.PartitionID{Topic: key, Partition: p}, stateful: len(s.Changelogs) > 0,
				own: map[*thread]warmth{}, near: map[*process]bool{}})
		}
		tasks = append(tasks, byKey[key]...)
	}
	note := func(th *thread, key kafka.TopicID, p int32, w warmth) {
		if list := byKey[inRole(key, Active)]; p >= 0 && int(p) < len(list) {
			list[p].own[th], list[p].near[th.process] = max(list[p].own[th], w), true
		}
	}
	for _, th := range threads {
		for _, o := range th.offsets {
			note(th, TaskKey(o.Subtopology, Active), o.Partition, onDisk)
		}
		for key, list := range th.had {
			for _, p := range list {
				note(th, key, p, wasActive-warmth(roleOf(key)))
			}
		}
	}
	return tasks
}

// byLoad orders threads by their tasks, and then by the tasks for each thread that their processes would have with one more.
func byLoad(a, b *thread) int {
	return cmp.Or(cmp.Compare(a.load, b.load),
		cmp.Compare((a.process.load+1)*b.process.threads, (b.process.load+1)*a.process.threads))
}

// placeActive finds a thread for each task. total includes the tasks that are placed already.
func placeActive(tasks []*task, threads []*thread, total int) {
	fair := (total + len(threads) - 1) / len(threads)
	for _, wanted := range []warmth{wasActive, wasStandby, onDisk, cold} {
		for _, t := range tasks {
			if len(t.copies) > 0 {
				continue
			}
			// The previous thread keeps all its tasks for now, so that the balance can choose which ones to move.
			if th := idlest(threads, func(th *thread) bool {
				return t.warmth(th) >= wanted && (th.load < fair || wanted == wasActive || wanted == cold)
			}); th != nil {
				t.add(th)
			}
		}
	}
	for range balancePasses {
		toWarm := balance(tasks, threads, onDisk)
		toCold := balance(tasks, threads, cold)
		if !toWarm && !toCold {
			return
		}
	}
}

// balance moves tasks to threads with less work that have at least some warmth.
func balance(tasks []*task, threads []*thread, wanted warmth) (moved bool) {
	for _, t := range slices.Backward(tasks) {
		from := t.copies[0]
		// Each move to an idlest thread brings the group closer to its balance, so no task moves in vain.
		fewest := slices.MinFunc(threads, byLoad)
		to := idlest(threads, func(th *thread) bool { return byLoad(th, fewest) == 0 && t.warmth(th) >= wanted })
		if to == nil || !evensOut(from, to) {
			continue
		}
		from.load--
		from.process.load--
		t.copies, moved = nil, true
		t.add(to)
	}
	return moved
}

// evensOut reports whether moving a task makes the threads more equal, or else their processes.
func evensOut(from, to *thread) bool {
	a, b := from.process, to.process
	return from.load > to.load+1 || from.load > to.load && (a.load-1)*b.threads >= (b.load+1)*a.threads
}

// idlest returns the allowed thread with the least work, or nil.
func idlest(threads []*thread, allowed func(*thread) bool) (best *thread) {
	for _, th := range threads {
		if (best == nil || byLoad(th, best) < 0) && allowed(th) {
			best = th
		}
	}
	return best
}

// placeStandby adds one standby task to each task, in a process that does not have it yet. There is such a process. Different tags count most.
func placeStandby(tasks []*task, threads []*thread, total int, tags []string) {
	fair := (total + len(threads) - 1) / len(threads)
	for _, wanted := range []warmth{wasStandby, onDisk, cold} {
		var left []*task
		for _, t := range tasks {
			best := 0
			for _, th := range threads {
				best = max(best, t.distance(th, tags))
			}
			if th := idlest(threads, func(th *thread) bool {
				return t.distance(th, tags) == best && t.warmth(th) >= wanted && (th.load < fair || wanted == cold)
			}); th != nil {
				t.add(th)
			} else {
				left = append(left, t)
			}
		}
		tasks = left
	}
}

// distance is 0 if the process of a thread has the task. Otherwise, it is 1 more than the number of tags in which it differs from all copies.
func (t *task) distance(th *thread, tags []string) int {
	if slices.ContainsFunc(t.copies, func(other *thread) bool { return other.process == th.process }) {
		return 0
	}
	n := 1
	for _, tag := range tags {
		if !slices.ContainsFunc(t.copies, func(other *thread) bool { return other.Process.Tags[tag] == th.Process.Tags[tag] }) {
			n++
		}
	}
	return n
}
