package streambus

import (
	"context"
	"fmt"
	"runtime/debug"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// A TopicPartition names one partition of a topic.
type TopicPartition struct {
	Topic     string
	Partition int
}

// A PartitionHook runs when a member gains or loses a partition, but not for a retry or a reconnect that keeps it.
// Hooks count against [WithConcurrency] like handlers. Their context outlasts the consumer's, so that they can save
// their work. An error or a panic stops the consumer, which returns it.
type PartitionHook func(ctx context.Context, partition TopicPartition) error

// OnAssigned sets the hook that runs before a partition's first record.
func OnAssigned(hook PartitionHook) ConsumeOption {
	return consumeOption(func(c *consumeConfig) { c.hooks.assigned = hook })
}

// OnRevoked sets the hook that runs after a partition's last handler, and before another member gets the partition.
// It also runs when the consumer stops.
func OnRevoked(hook PartitionHook) ConsumeOption {
	return consumeOption(func(c *consumeConfig) { c.hooks.revoked = hook })
}

// OnLost sets the hook that runs in place of [OnRevoked] if another member may have the partition already.
// Without it, OnRevoked runs.
func OnLost(hook PartitionHook) ConsumeOption {
	return consumeOption(func(c *consumeConfig) { c.hooks.lost = hook })
}

type hooks struct{ assigned, revoked, lost PartitionHook }

type partitionKey struct {
	topicID   string
	partition uint32
}

// A partition runs its leases and hooks as steps, one after the other.
type partition struct {
	TopicPartition
	member *member

	// Owned by the member's goroutine.
	latest   *lease
	lastStep chan struct{} // closed when all steps are done

	assigned bool // owned by the running step
}

func (p *partition) then(step func()) {
	previous, done := p.lastStep, make(chan struct{})
	p.lastStep = done
	p.member.workers.Go(func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		step()
	})
}

// assign is part of a step. It calls the hook, unless the program has the partition already.
func (p *partition) assign() {
	p.assigned = p.assigned || p.call("OnAssigned", p.member.hooks.assigned)
}

// unassign is part of a step. It calls one of the hooks, if the program has the partition.
func (p *partition) unassign(l *lease, call *consumeCall) {
	if !p.assigned {
		return
	}
	p.assigned = false
	// Without a call, the member can't know whether its session has ended.
	lost := l.lost.Load() || call == nil || call.ctx.Err() != nil
	if hooks := p.member.hooks; lost && hooks.lost != nil {
		p.call("OnLost", hooks.lost)
	} else {
		p.call("OnRevoked", hooks.revoked)
	}
}

// lose starts no more records, and reports the loss when the handler has returned.
func (p *partition) lose() {
	if l := p.latest; !l.lost.Swap(true) {
		l.forgotten.Store(true)
		l.end()
		if p.member.ctx.Err() == nil { // otherwise, unassignAll does it
			p.then(func() { p.unassign(l, nil) })
		}
	}
}

func (p *partition) call(name string, hook PartitionHook) (ok bool) {
	if hook == nil {
		return true
	}
	m := p.member
	ctx := context.WithoutCancel(m.ctx)
	_ = m.turns.acquire(ctx) // this context never ends
	defer m.turns.release()
	m.busy.Store(p, uptime())
	defer m.busy.Delete(p)
	err := m.guard(ctx, name, func() error { return hook(ctx, p.TopicPartition) })
	if err != nil {
		err = fmt.Errorf("streambus: %s failed for partition %d of %s: %w", name, p.Partition, p.Topic, err)
		notify(m.failure, err)
		m.stop()
	}
	return err == nil
}

// keepOnly loses the partitions that the assignment lacks.
func (m *member) keepOnly(assignment *pb.ConsumeResponse_Assignment) {
	held := map[partitionKey]bool{}
	for _, p := range assignment.GetPartitions() {
		held[partitionKey{p.TopicId, p.Partition}] = true
	}
	for key, p := range m.partitions {
		if !held[key] {
			p.lose()
		}
	}
}

// unassignAll adds the last step of each partition, once the consumer is stopping.
func (m *member) unassignAll(call *consumeCall) {
	if m.unassigned {
		return
	}
	m.unassigned = true
	for _, p := range m.partitions {
		l := p.latest
		p.then(func() { p.unassign(l, call) })
	}
}

// guard calls the program's function, and turns a panic into an error.
func (m *member) guard(ctx context.Context, name string, function func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %s", reasonOf(cause))
			m.conn.logger.ErrorContext(ctx, "streambus: "+name+" panicked",
				"group", m.join.Group, "error", err, "stack", string(debug.Stack()))
		}
	}()
	asHandler(func() { err = function() })
	return err
}
