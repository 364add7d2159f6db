package streambus

import (
	"context"
	"math"
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const (
	joinTimeout  = 10 * time.Second
	leaveTimeout = 5 * time.Second
)

// A consumeCall is one Consume call of a member. The member's goroutine reads it, and the leases write to it.
type consumeCall struct {
	member   *member
	ctx      context.Context
	cancel   context.CancelCauseFunc
	enlisted chan *pb.Problem

	// Owned by the member's goroutine.
	leases     map[uint64]*lease
	heartbeats <-chan time.Time
	maxSilence time.Duration

	mu     sync.Mutex // guards sending
	stream pb.RecordService_ConsumeClient
}

func (m *member) call(ctx context.Context, try *attempt) (err error) {
	c := &consumeCall{
		member: m, leases: map[uint64]*lease{}, enlisted: make(chan *pb.Problem, 1), maxSilence: joinTimeout,
	}
	// The call outlives the program's context, to commit and leave.
	c.ctx, c.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	defer c.end()
	defer context.AfterFunc(try.scope, func() { c.cancel(silenceError()) })()
	silence := time.AfterFunc(joinTimeout, func() { c.cancel(networkError("the broker has stopped answering")) })
	defer silence.Stop()
	if c.stream, err = pb.NewRecordServiceClient(try.channel).Consume(c.ctx); err != nil {
		return callError(err, nil)
	}
	in := newInbox(c.ctx, c.stream)
	c.send(m.joinRequest())
	stopping, stopped := m.ctx.Done(), make(chan struct{})
	for {
		select {
		case response, ok := <-in.responses:
			if !ok {
				return in.err
			}
			if response.GetJoined() == nil && response.GetAssignment() == nil {
				try.progress()
			}
			c.accept(response)
			silence.Reset(c.maxSilence)
		case <-c.heartbeats:
			c.heartbeat()
		case <-stopping:
			stopping = nil
			m.unassignAll(c)
			go func() {
				m.awaitHandlers()
				close(stopped)
			}()
		case <-stopped:
			silence.Reset(leaveTimeout)
			err := c.closeSend()
			for response := range in.responses {
				c.warn(response.GetWarning())
			}
			return err
		}
	}
}

func (c *consumeCall) end() {
	c.cancel(nil)
	for _, l := range c.leases {
		l.end()
	}
}

func (c *consumeCall) accept(response *pb.ConsumeResponse) {
	switch kind := response.Kind.(type) {
	case *pb.ConsumeResponse_Joined_:
		c.member.joined(kind.Joined.MemberId)
		interval := time.Duration(kind.Joined.HeartbeatMs) * time.Millisecond
		c.heartbeats, c.maxSilence = time.Tick(interval), 3*interval
		c.heartbeat()
	case *pb.ConsumeResponse_Lease_:
		if c.member.ctx.Err() == nil {
			c.leases[kind.Lease.Id] = newLease(c, kind.Lease)
			c.member.start(c.leases[kind.Lease.Id])
		}
	case *pb.ConsumeResponse_Delivery:
		if l := c.leases[kind.Delivery.Lease]; l != nil {
			l.push(kind.Delivery)
		}
	case *pb.ConsumeResponse_Revoke_:
		if l := c.leases[kind.Revoke.Lease]; l != nil {
			l.revoke(kind.Revoke)
		}
	case *pb.ConsumeResponse_Assignment_:
		c.member.keepOnly(kind.Assignment)
	case *pb.ConsumeResponse_Enlisted_:
		notify(c.enlisted, kind.Enlisted.Problem)
	case *pb.ConsumeResponse_Warning:
		c.warn(kind.Warning)
	}
}

func (c *consumeCall) warn(problem *pb.Problem) {
	if m := c.member; problem != nil {
		m.conn.logger.WarnContext(m.ctx, "streambus: "+problem.Message,
			"group", m.join.Group, "name", problem.Name, "remedy", problem.Remedy)
	}
}

func (c *consumeCall) heartbeat() {
	for id, l := range c.leases {
		if l.dropped.Load() {
			delete(c.leases, id)
		} else {
			l.acknowledgeProgress()
		}
	}
	beat := &pb.ConsumeRequest_Heartbeat{BusyMs: uint32(min(c.member.busyTime().Milliseconds(), math.MaxUint32))}
	c.send(&pb.ConsumeRequest{Kind: &pb.ConsumeRequest_Heartbeat_{Heartbeat: beat}})
}

// enlist adds an offset to the producer's open transaction.
func (c *consumeCall) enlist(request *pb.ConsumeRequest_Enlist) error {
	c.send(&pb.ConsumeRequest{Kind: &pb.ConsumeRequest_Enlist_{Enlist: request}})
	select {
	case problem := <-c.enlisted:
		if problem != nil {
			return problemError(codes.Aborted, problem)
		}
		return nil
	case <-time.After(callTimeout):
		// A late answer must not pass for that of the next transaction.
		c.cancel(networkError("the broker did not add the offset to the transaction"))
	case <-c.ctx.Done():
	}
	return context.Cause(c.ctx)
}

// closeSend first acknowledges for abandoned handlers, whose leases can't do that any more.
func (c *consumeCall) closeSend() error {
	for _, l := range c.leases {
		if !l.dropped.Load() {
			l.acknowledgeProgress()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stream.CloseSend()
}

func (c *consumeCall) send(request *pb.ConsumeRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.stream.Send(request) // a failure ends the call, and the inbox reports why
}
