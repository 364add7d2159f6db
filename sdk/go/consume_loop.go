package streambus

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"sync"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

var (
	errLoopLeft    = errors.New("the loop ended before the record was finished")
	errLoopAborted = errors.New("the loop panicked")
)

// A loopFailure counts as an attempt even if it ends the loop, and thus stops the consumer.
type loopFailure struct{ error }

func (e loopFailure) Unwrap() error { return e.error }

// A GroupRecord is a record of [Client.Records]. Call Ack and Nack in the loop's body; only the first call counts.
type GroupRecord struct {
	*Received
	ctx     context.Context
	lease   *lease
	next    int64
	decided sync.Once
	outcome error
	done    chan struct{} // closed when the loop's body has ended
}

// Context returns the consumer's context, with the record's span if the program traces.
func (r *GroupRecord) Context() context.Context { return r.ctx }

// Ack finishes the record, so that it stays finished if the loop ends here. It doesn't wait for the broker.
func (r *GroupRecord) Ack() {
	r.decided.Do(func() {
		r.lease.next.Store(r.next)
		r.lease.acknowledge()
	})
}

// Nack fails the record, as the error of a [Handler] does.
func (r *GroupRecord) Nack(reason error) {
	r.decided.Do(func() {
		r.outcome = cmp.Or(reason, errors.New("no reason was given"))
		if r.ctx.Err() == nil {
			r.outcome = loopFailure{r.outcome}
		}
	})
}

// Records joins a group and iterates over its records, with the guarantees of [Client.Consume]. A record is finished
// when the loop goes on to the next. After break or return, the group gets it again, unless it had [GroupRecord.Ack].
// A panic counts as a failed attempt. The loop ends with the context, or with an error as its last element.
func (c *Client) Records(
	ctx context.Context, group string, topics []string, options ...ConsumeOption,
) iter.Seq2[*GroupRecord, error] {
	return sequence(func(emit func(*GroupRecord) bool) error {
		m, err := newMember(c.conn, group, topics, options)
		if err != nil {
			return err
		}
		if cap(m.turns) > 1 {
			return usageError("Use Consume instead.", "the concurrency is %d, but a loop runs alone", cap(m.turns))
		}
		ctx, stop := context.WithCancel(ctx)
		offers := make(chan *GroupRecord)
		go func() {
			defer close(offers)
			err = m.run(ctx, recordByRecord(offerTo(offers)))
		}()
		defer func() {
			stop()
			<-offers // waits until the member has left; a stopped member makes no offer
		}()
		for record := range offers {
			if !record.lend(emit, stop) {
				return nil
			}
		}
		return err
	})
}

// offerTo hands each record to the loop, which is waiting whenever a lease has its turn.
func offerTo(offers chan<- *GroupRecord) func(context.Context, *lease, *pb.Record) error {
	return func(ctx context.Context, l *lease, record *pb.Record) error {
		return l.handle(ctx, func(ctx context.Context, received *Received) error {
			r := &GroupRecord{Received: received, ctx: ctx, lease: l, next: record.Offset + 1}
			r.done = make(chan struct{})
			offers <- r
			<-r.done
			return r.outcome
		}, record)
	}
}

// lend runs the loop's body. If that ends the loop, it stops the consumer before another record can start.
func (r *GroupRecord) lend(body func(*GroupRecord) bool, stop func()) (goesOn bool) {
	defer close(r.done)
	defer func() {
		r.Nack(errLoopAborted) // counts only if the body didn't return
		if !goesOn {
			stop()
		}
	}()
	asHandler(func() { goesOn = body(r) })
	r.decided.Do(func() {
		if !goesOn {
			r.outcome = errLoopLeft
		}
	})
	return goesOn
}
