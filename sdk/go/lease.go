package streambus

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	"go.opentelemetry.io/otel/trace"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// Waiting deliveries are joined until they have this many records, so that they can share a transaction.
const fullDeliveryRecords = 1000

// A lease is the member's right to read one partition. It has a goroutine of its own.
type lease struct {
	call  *consumeCall
	grant *pb.ConsumeResponse_Lease
	ctx   context.Context // ends when no more records may start
	end   context.CancelFunc
	done  chan struct{} // closed when no handler of this or an earlier lease is running
	wake  chan struct{}

	next      atomic.Int64 // everything below this offset is finished
	revoked   atomic.Bool
	forgotten atomic.Bool // next no longer counts, because the member has given the partition up

	ackMu sync.Mutex // keeps acknowledgements in order
	acked atomic.Int64

	mu         sync.Mutex
	deliveries []*pb.Delivery
}

func newLease(call *consumeCall, grant *pb.ConsumeResponse_Lease) *lease {
	l := &lease{call: call, grant: grant, done: make(chan struct{}), wake: make(chan struct{}, 1)}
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
	if n := len(l.deliveries); n > 0 && len(l.deliveries[n-1].Records) < fullDeliveryRecords {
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
	nack := l.process()
	l.end()
	l.take()
	switch {
	case nack != nil:
		l.call.send(&pb.ConsumeRequest{Kind: &pb.ConsumeRequest_Nack_{Nack: nack}})
	case l.revoked.Load() && l.call.ctx.Err() == nil:
		l.forgotten.Store(true)
		release := &pb.ConsumeRequest_Release{Lease: l.grant.Id, NextOffset: l.next.Load()}
		l.call.send(&pb.ConsumeRequest{Kind: &pb.ConsumeRequest_Release_{Release: release}})
	default:
		l.acknowledgeProgress()
	}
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
	if l.call.member.ctx.Err() != nil {
		return nil
	}
	m := l.call.member
	m.conn.logger.WarnContext(m.ctx, "streambus: a record has failed", "group", m.join.Group,
		"topic", l.grant.Topic, "partition", l.grant.Partition, "offset", record.Offset, "error", err)
	_, permanent := errors.AsType[permanentError](err)
	reason := strings.ToValidUTF8(fmt.Sprintf("%.1000s", fmt.Sprint(err)), "?")
	return &pb.ConsumeRequest_Nack{Lease: l.grant.Id, Offset: record.Offset, Reason: reason, Permanent: permanent}
}

// handle calls the handler in a span, and turns a panic into an error.
func (l *lease) handle(ctx context.Context, handler Handler, record *pb.Record) (err error) {
	m := l.call.member
	received := newReceived(l.grant.Topic, l.grant.Partition, record)
	received.Attempt = 1
	if record.Offset == l.grant.Offset {
		received.Attempt = int(l.grant.Attempt)
	}
	if isTracing() {
		var span trace.Span
		ctx, span = startProcess(ctx, m.join.Group, received)
		defer func() { endSpan(span, err) }()
	}
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
			m.conn.logger.ErrorContext(ctx, "streambus: the handler panicked",
				"group", m.join.Group, "error", err, "stack", string(debug.Stack()))
		}
	}()
	return handler(ctx, received)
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
