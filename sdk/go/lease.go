package streambus

import (
	"context"
	"sync"
	"sync/atomic"

	"go.opentelemetry.io/otel/trace"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// Waiting deliveries are joined until they have this many records, or a full batch, so that they can share a turn.
const fullDeliveryRecords = 1000

// A lease is the member's right to read one partition. It has a goroutine of its own.
type lease struct {
	call      *consumeCall
	grant     *pb.ConsumeResponse_Lease
	ctx       context.Context // ends when no more records may start
	end       context.CancelFunc
	partition *partition
	wake      chan struct{}

	next      atomic.Int64 // everything below this offset is finished
	revoked   atomic.Pointer[pb.ConsumeResponse_Revoke]
	lost      atomic.Bool // the partition was taken without a Revoke
	dropped   atomic.Bool // Nack or Release has ended the lease
	forgotten atomic.Bool // next no longer counts, because the member has given the partition up

	ackMu sync.Mutex // keeps acknowledgements in order
	acked atomic.Int64

	mu         sync.Mutex
	deliveries []*pb.Delivery
}

func newLease(call *consumeCall, grant *pb.ConsumeResponse_Lease) *lease {
	l := &lease{call: call, grant: grant, wake: make(chan struct{}, 1)}
	l.ctx, l.end = context.WithCancel(call.member.ctx)
	l.next.Store(grant.Offset)
	l.acked.Store(grant.Offset)
	return l
}

func (l *lease) push(delivery *pb.Delivery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil {
		return
	}
	full := max(fullDeliveryRecords, l.call.member.maxBatch)
	if n := len(l.deliveries); n > 0 && len(l.deliveries[n-1].Records) < full {
		last := l.deliveries[n-1]
		last.Records, last.NextOffset = append(last.Records, delivery.Records...), delivery.NextOffset
	} else {
		l.deliveries = append(l.deliveries, delivery)
	}
	notify(l.wake, struct{}{})
}

func (l *lease) take() []*pb.Delivery {
	l.mu.Lock()
	defer l.mu.Unlock()
	deliveries := l.deliveries
	l.deliveries = nil
	return deliveries
}

func (l *lease) run() {
	// Older brokers don't set EndsAtOnce, even for the nameless lease of a deleted topic.
	if l.ctx.Err() == nil && !l.grant.EndsAtOnce && l.grant.Topic != "" {
		l.partition.assign()
	}
	nack := l.process()
	l.end()
	l.take()
	l.finish(nack)
}

// revoke starts no more records. A lost lease may have come to rest already, so it needs another step.
func (l *lease) revoke(revoke *pb.ConsumeResponse_Revoke) {
	l.revoked.Store(revoke)
	l.end()
	if l.lost.Load() && l.call.member.ctx.Err() == nil {
		l.partition.then(l.release)
	}
}

// finish reports how far the lease has got. Nack and Release both free a revoked partition, so the hook runs
// first.
func (l *lease) finish(nack *pb.ConsumeRequest_Nack) {
	revoke := l.revoked.Load()
	if revoke != nil && !revoke.KeepsPartition {
		l.partition.unassign(l, l.call)
	}
	switch {
	case nack != nil:
		l.dropped.Store(true)
		l.call.send(&pb.ConsumeRequest{Kind: &pb.ConsumeRequest_Nack_{Nack: nack}})
	case revoke != nil:
		l.release()
	default:
		l.acknowledgeProgress()
	}
}

func (l *lease) release() {
	if l.call.ctx.Err() != nil || l.dropped.Swap(true) {
		return
	}
	if !l.revoked.Load().KeepsPartition {
		l.forgotten.Store(true)
	}
	release := &pb.ConsumeRequest_Release{Lease: l.grant.Id, NextOffset: l.next.Load()}
	l.call.send(&pb.ConsumeRequest{Kind: &pb.ConsumeRequest_Release_{Release: release}})
}

// process works through the deliveries until the lease ends or a record fails.
func (l *lease) process() *pb.ConsumeRequest_Nack {
	m := l.call.member
	for await(l.ctx, l.wake) == nil {
		for _, delivery := range l.take() {
			for records := delivery.Records; len(records) > 0; {
				l.acknowledgeProgress()
				if m.turns.acquire(l.ctx) != nil {
					return nil
				}
				m.busy.Store(l, uptime())
				finished, err := m.turn(m.ctx, l, records)
				m.busy.Delete(l)
				m.turns.release()
				if records = records[finished:]; err != nil {
					return l.nack(records[0], err)
				}
			}
			l.next.Store(delivery.NextOffset)
			l.acknowledge()
		}
	}
	return nil
}

// nack returns nil while the consumer is stopping, since that may be what made the handler fail.
func (l *lease) nack(record *pb.Record, err error) *pb.ConsumeRequest_Nack {
	if _, counts := err.(loopFailure); !counts && l.call.member.isStopping() {
		return nil
	}
	m := l.call.member
	m.conn.logger.WarnContext(m.ctx, "streambus: a record has failed", "group", m.join.Group,
		"topic", l.grant.Topic, "partition", l.grant.Partition, "offset", record.Offset, "error", err)
	_, permanent := markOf[permanentError](err)
	reason := reasonOf(err)
	return &pb.ConsumeRequest_Nack{Lease: l.grant.Id, Offset: record.Offset, Reason: reason, Permanent: permanent}
}

// handle calls the handler in a span, and turns a panic into an error.
func (l *lease) handle(ctx context.Context, handler Handler, record *pb.Record) (err error) {
	m := l.call.member
	received := l.received(record)
	if isTracing() {
		var span trace.Span
		ctx, span = startProcess(ctx, m.join.Group, received)
		defer func() { endSpan(span, err) }()
	}
	return m.guard(ctx, "the handler", func() error { return handler(ctx, received) })
}

func (l *lease) received(record *pb.Record) *Received {
	received := newReceived(l.grant.Topic, l.grant.Partition, record)
	received.Attempt = 1
	if record.Offset == l.grant.Offset {
		received.Attempt = int(l.grant.Attempt)
	}
	return received
}

func (l *lease) acknowledgeProgress() {
	if l.next.Load() > l.acked.Load() {
		l.acknowledge()
	}
}

func (l *lease) acknowledge() {
	l.ackMu.Lock()
	defer l.ackMu.Unlock()
	ack := &pb.ConsumeRequest_Ack{Lease: l.grant.Id, NextOffset: l.next.Load()}
	l.call.send(&pb.ConsumeRequest{Kind: &pb.ConsumeRequest_Ack_{Ack: ack}})
	l.acked.Store(ack.NextOffset)
}
