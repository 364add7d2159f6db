package streambus

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const (
	maxOpenAppends = 5
	idleTimeout    = 30 * time.Second
)

// A topicWriter runs the Produce calls of one topic. Its goroutine owns every field but queue, and expire reads open.
type topicWriter struct {
	producer *producer
	topic    string
	queue    recordQueue
	limit    time.Duration // for retrying an append
	mu       sync.Mutex    // keeps expire out while records are settled or open changes; taken before producer.mu

	name     string // of the producer; with marks, it lets partitions recognise a repeated append
	marks    map[uint32]uint64
	number   uint64
	open     []*batch
	opened   bool        // the latest call has received Opened
	deadline *time.Timer // ends the retries when the oldest record's time is up
}

func newTopicWriter(p *producer, topic string) *topicWriter {
	return &topicWriter{
		producer: p, topic: topic, name: p.transaction, marks: map[uint32]uint64{}, number: rand.Uint64N(1 << 31),
		limit: max(deliveryTimeout, p.timeout),
		queue: recordQueue{wake: make(chan struct{}, 1), maxAppendBytes: fullAppendBytes},
	}
}

func (w *topicWriter) run() {
	for w.awaitRecords() {
		ctx, cancel := context.WithCancelCause(w.producer.ctx)
		w.deadline = time.AfterFunc(w.limit, func() { cancel(mayBeStoredError(w.limit)) })
		w.opened = false
		w.watchOldest()
		if err := w.producer.conn.retry(ctx, "produce "+w.topic, w.call); err != nil {
			w.fail(err)
		}
		w.deadline.Stop()
		cancel(nil)
	}
}

// awaitRecords reports whether there is work, and otherwise retires the writer. The writer of a transaction stays to
// the end, because a new one would lack its marks.
func (w *topicWriter) awaitRecords() bool {
	p := w.producer
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(w.queue.records) == 0 {
		if p.transaction == "" || p.ctx.Err() != nil {
			delete(p.writers, w.topic)
			return false
		}
		p.mu.Unlock()
		_ = await(p.ctx, w.queue.wake) // the loop checks the context
		p.mu.Lock()
	}
	return true
}

// call runs one Produce call. It returns nil if the call ends while no record needs it.
func (w *topicWriter) call(ctx context.Context, try *attempt) error {
	if w.opened = false; !w.watchOldest() {
		return nil
	}
	stream, err := pb.NewRecordServiceClient(try.channel).Produce(ctx)
	if err != nil {
		return callError(err, nil)
	}
	// A failed Send ends the call, and the inbox reports why.
	in := newInbox(ctx, stream)
	open := &pb.ProduceRequest_Open{Topic: w.topic, Producer: w.name, Marks: maps.Clone(w.marks), CanResend: true}
	_ = stream.Send(&pb.ProduceRequest{Kind: &pb.ProduceRequest_Open_{Open: open}})
	idle := time.NewTimer(idleTimeout)
	for sent := 0; ; {
		answered := false
		select {
		case <-w.queue.wake:
		case <-idle.C:
			if !w.watchOldest() {
				return nil
			}
		case response, ok := <-in.responses:
			if !ok {
				if !w.watchOldest() {
					return nil
				}
				return in.err
			}
			if err := w.accept(response); err != nil {
				return err
			}
			if response.GetResend() != nil {
				sent = 0
			}
			if answered = response.GetAppended() != nil; answered {
				sent--
				try.progress()
				idle.Reset(idleTimeout)
			}
		}
		if !w.watchOldest() || !w.opened {
			continue
		}
		w.fill(answered)
		for ; sent < len(w.open); sent++ {
			_ = stream.Send(&pb.ProduceRequest{Kind: &pb.ProduceRequest_Append_{Append: w.open[sent].message}})
		}
	}
}

func (w *topicWriter) accept(response *pb.ProduceResponse) error {
	maps.Copy(w.marks, response.Marks)
	w.producer.mu.Lock()
	w.queue.partitionCount = cmp.Or(int(response.PartitionCount), w.queue.partitionCount)
	w.queue.maxAppendBytes = cmp.Or(int(response.MaxAppendBytes), w.queue.maxAppendBytes)
	w.producer.mu.Unlock()
	if opened := response.GetOpened(); opened != nil {
		w.name, w.opened = opened.Producer, true
	}
	if resend := response.GetResend(); resend != nil {
		return w.skip(resend)
	}
	answer := response.GetAppended()
	if answer == nil {
		return nil
	}
	count := min(len(answer.Places.GetPartitions()), len(answer.Places.GetOffsets()))
	if !w.opened || len(w.open) == 0 || answer.Number != w.open[0].message.Number || count != len(w.open[0].records) {
		return mismatchError(answer.Number)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	oldest, start := w.open[0], w.open[0].reported
	storeUpTo := func(end int) {
		places := &pb.Places{Partitions: answer.Places.Partitions[start:], Offsets: answer.Places.Offsets[start:]}
		w.producer.settle(w.topic, oldest.records[start:end], places, nil)
	}
	for _, index := range slices.Sorted(maps.Keys(oldest.refused)) {
		if index >= start {
			storeUpTo(index)
			w.producer.settle(w.topic, oldest.records[index:index+1], nil, oldest.refused[index])
			start = index + 1
		}
	}
	storeUpTo(count)
	w.open = slices.Delete(w.open, 0, 1)
	return nil
}

// skip notes the records that the broker refuses. They fail when their append is answered.
func (w *topicWriter) skip(resend *pb.ProduceResponse_Resend) error {
	if len(w.open) == 0 || resend.Number != w.open[0].message.Number {
		return mismatchError(resend.Number)
	}
	oldest := w.open[0]
	if oldest.refused == nil {
		oldest.refused = map[int]error{}
	}
	for _, refusal := range resend.Refusals {
		if int(refusal.Index) >= len(oldest.records) {
			return mismatchError(resend.Number)
		}
		oldest.refused[int(refusal.Index)] = problemError(codes.InvalidArgument, refusal.Problem)
	}
	oldest.message.Skips = append(oldest.message.Skips, resend.Skips...)
	return nil
}

func mismatchError(number uint64) error {
	return newError(codes.Internal, "MALFORMED_FRAME", "Report this as a bug.",
		"the answer to append %d doesn't match the request", number)
}

// fill opens the appends that may go now. While others are open, one that isn't full waits for an answer.
func (w *topicWriter) fill(answered bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.producer.mu.Lock()
	defer w.producer.mu.Unlock()
	for q := &w.queue; len(q.records) > 0 && len(w.open) < maxOpenAppends; w.number++ {
		if len(w.open) > 0 && (w.open[0].doubtful || q.isDoubtful(q.records[0]) || !answered && !q.isFull()) {
			return
		}
		w.open = append(w.open, q.cut(w.number))
	}
}

// watchOldest sets the deadline for the oldest unanswered record, and reports whether there is one.
func (w *topicWriter) watchOldest() bool {
	w.producer.mu.Lock()
	defer w.producer.mu.Unlock()
	records := w.queue.records
	if len(w.open) > 0 {
		records = w.open[0].records
	}
	if len(records) == 0 {
		w.deadline.Stop()
		return false
	}
	w.deadline.Reset(records[0].queuedAt + w.limit - uptime())
	return true
}

// fail gives up the open appends. They may be stored in part, so only a new producer can go on.
func (w *topicWriter) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var sent, unsent []*Pending
	for _, open := range w.open {
		sent = append(sent, open.records[open.reported:]...)
	}
	p := w.producer
	p.mu.Lock()
	if p.transaction != "" {
		p.refusal = cmp.Or(p.refusal, err)
	}
	if !w.opened || p.transaction != "" {
		unsent = w.queue.dropWhile(func(*Pending) bool { return true })
	}
	p.mu.Unlock()
	w.open, w.name = nil, ""
	clear(w.marks)
	p.settle(w.topic, sent, nil, err)
	if errors.Is(err, ErrTimedOut) {
		err = notStoredError(w.limit)
	}
	p.settle(w.topic, unsent, nil, err)
}
