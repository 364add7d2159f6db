package streambus

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"runtime/debug"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const (
	lockTime       = 10 * time.Second // the jobs of a worker that has died go to another after this time
	renewalTime    = 2 * time.Second
	reopenPause    = 200 * time.Millisecond
	takeWait       = 10 * time.Second
	graceMs        = 5000 // the broker ends an attempt only if the worker fails to
	jobsPerRequest = 1000
	maxConcurrency = 4000
)

// A Job is a record of a queue. The Time of a delayed job is its due time.
type Job struct {
	*Received
	ID string // the same in every attempt
}

// A JobHandler does a job. If it returns an error or panics, the job is tried again; see [Permanent] and [RetryAfter].
// Its context ends at the timeout, and at the limit of [Client.Shutdown], but not when the worker merely stops.
type JobHandler func(ctx context.Context, job *Job) error

// WorkOptions configure [Queue.Work]. The broker stores order, attempts, backoff and dead letters for all workers of
// the queue. A zero value leaves that setting as it is.
type WorkOptions struct {
	Concurrency            int           // how many jobs run at once: up to 4000, and 1 by default
	OrderByKey             bool          // one job of a key is under way at a time, across all workers
	Attempts               int           // a new queue has 5
	MinBackoff, MaxBackoff time.Duration // a new queue has a second and a minute; one alone sets a fixed pause
	DeadLetters            string        // a new queue has the topic NAME.dead
	Timeout                time.Duration // an attempt that takes longer fails; the default is 5 minutes
}

// RetryAfter marks a job's error, so that its next attempt comes after d instead of the backoff. The longest wait is a
// day. RetryAfter(nil, d) is nil.
func RetryAfter(err error, d time.Duration) error {
	if err == nil {
		return nil
	}
	return laterError{err, min(max(d, 0), 24*time.Hour)}
}

type laterError struct {
	error
	delay time.Duration
}

func (e laterError) Unwrap() error { return e.error }

func (o WorkOptions) settings() map[string]string {
	settings := map[string]string{}
	if o.OrderByKey {
		settings["queue.order"] = "key"
	}
	if o.Attempts != 0 {
		settings["share.delivery.count.limit"] = strconv.Itoa(o.Attempts)
	}
	if first, longest := cmp.Or(o.MinBackoff, o.MaxBackoff), cmp.Or(o.MaxBackoff, o.MinBackoff); first != 0 {
		settings["queue.backoff"] = fmt.Sprintf("%dms..%dms", first.Milliseconds(), longest.Milliseconds())
	}
	if o.DeadLetters != "" {
		settings["errors.deadletterqueue.topic.name"] = o.DeadLetters
		settings["errors.deadletterqueue.copy.record.enable"] = "true"
	}
	return settings
}

// Work passes each job to the handler, at least once. It reconnects for as long as it takes. When the context ends, it
// waits for running handlers, reports their outcomes, leaves the queue and returns nil. After [Client.Close] it does
// the same, and returns [ErrClosed].
func (q *Queue) Work(ctx context.Context, handler JobHandler, options WorkOptions) error {
	var v validator
	options.Concurrency, options.Timeout = cmp.Or(options.Concurrency, 1), cmp.Or(options.Timeout, 5*time.Minute)
	v.duration("the timeout", options.Timeout, time.Millisecond)
	switch {
	case v.err != nil:
		return v.err
	case handler == nil:
		return usageError("Pass a function.", "the handler is nil")
	case options.Concurrency < 1 || options.Concurrency > maxConcurrency:
		return usageError("Use 1 to 4000.", "the concurrency is %d", options.Concurrency)
	}
	w := &worker{
		queue: q, conn: q.client.conn, id: "go-" + rand.Text(), handler: handler, options: options,
		finished: make(chan *pb.Settlement, options.Concurrency), freed: make(chan struct{}, 1),
	}
	return w.conn.runners.run(ctx, w.run)
}

// persist repeats a call that times out. It returns neither a response nor an error if the context ends first.
func persist[Response any](ctx context.Context, call func() (*Response, error)) (*Response, error) {
	for {
		response, err := call()
		if ctx.Err() != nil {
			return response, nil
		}
		if !errors.Is(err, ErrTimedOut) {
			return response, err
		}
	}
}

// A worker is one run of [Queue.Work]. A job keeps its place in the concurrency until the broker has its outcome.
type worker struct {
	queue     *Queue
	conn      *connection
	id        string
	handler   JobHandler
	options   WorkOptions
	running   sync.WaitGroup
	held      atomic.Int64 // jobs that are taken and not settled
	repeating atomic.Bool  // a take is being repeated, so the worker may have locks beyond those
	proof     lockProof
	finished  chan *pb.Settlement
	freed     chan struct{}
}

func (w *worker) open(ctx context.Context) (ok bool, err error) {
	opened, err := persist(ctx, func() (*pb.OpenQueueResponse, error) {
		return w.queue.open(ctx, &pb.OpenQueueRequest{Worker: true, Settings: w.options.settings()})
	})
	if warning := opened.GetWarning(); warning != nil {
		w.warn(warning.Message, "remedy", warning.Remedy)
	}
	return opened != nil, err
}

func isMissing(err error) bool {
	return errors.Is(err, ErrTopicNotFound) || errors.Is(err, ErrGroupNotFound)
}

func (w *worker) run(ctx context.Context) error {
	if ok, err := w.open(ctx); !ok {
		return err
	}
	lasting := context.WithoutCancel(ctx)
	calls, abandon := context.WithCancel(lasting)
	defer abandon()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	jobs, cancelJobs := context.WithCancel(lasting)
	defer cancelJobs()
	defer context.AfterFunc(w.conn.runners.overdue, cancelJobs)()
	settled := make(chan error, 1)
	go w.renew(calls)
	go func() {
		defer stop()
		settled <- w.settle(calls)
	}()
	err := w.takeAll(ctx, jobs)
	w.running.Wait()
	close(w.finished)
	// After this time the locks have run out anyway.
	defer time.AfterFunc(lockTime, abandon).Stop()
	return cmp.Or(err, <-settled)
}

func (w *worker) takeAll(ctx, jobs context.Context) error {
	for number := uint32(1); ; number = max(number+1, 1) {
		for int(w.held.Load()) >= w.options.Concurrency {
			if await(ctx, w.freed) != nil {
				return nil
			}
		}
		request := &pb.TakeJobsRequest{
			Queue: w.queue.name, Topic: w.queue.topic, Worker: w.id, Number: number,
			MaxJobs: uint32(min(w.options.Concurrency-int(w.held.Load()), jobsPerRequest)),
			WaitMs:  uint32(takeWait.Milliseconds()), LockMs: uint32(lockTime.Milliseconds()),
		}
		taken, err := w.take(ctx, request)
		if err != nil {
			return err
		}
		w.held.Add(int64(len(taken)))
		stopped := ctx.Err() != nil || w.conn.runners.stopping.Err() != nil
		for _, job := range taken {
			if stopped {
				w.finished <- giveBack(job)
			} else {
				w.running.Go(func() { w.finished <- w.attempt(jobs, job) })
			}
		}
		if stopped {
			return nil
		}
	}
}

// take repeats the request if its answer may be old, as after a freeze. The broker then returns only the jobs that
// the worker still has. Renewals during the repeat let even a slow answer pass.
func (w *worker) take(ctx context.Context, request *pb.TakeJobsRequest) ([]*pb.Job, error) {
	defer w.repeating.Store(false)
	for ctx.Err() == nil {
		w.proof.beginTake()
		response, err := persist(ctx, func() (*pb.TakeJobsResponse, error) {
			return invoke[pb.TakeJobsResponse](ctx, w.conn, pb.QueueService_TakeJobs_FullMethodName, request)
		})
		if isMissing(err) {
			_ = await(ctx, time.After(reopenPause))
			_, err = w.open(ctx)
		}
		if len(response.GetJobs()) == 0 || w.proof.isFresh() {
			return response.GetJobs(), err
		}
		w.repeating.Store(true)
	}
	return nil, nil
}

func giveBack(taken *pb.Job) *pb.Settlement {
	return &pb.Settlement{Receipt: taken.Receipt, Outcome: pb.Settlement_OUTCOME_GIVE_BACK}
}

func (w *worker) attempt(jobs context.Context, taken *pb.Job) *pb.Settlement {
	ctx, cancel := context.WithTimeout(jobs, w.options.Timeout)
	defer cancel()
	job := &Job{newReceived(w.queue.topic, taken.Partition, taken.Record), taken.Id}
	job.Attempt = int(taken.Attempt)
	result := make(chan error, 1)
	go func() {
		err := errors.New("the handler called runtime.Goexit")
		defer func() { result <- err }()
		err = w.handle(ctx, job)
	}()
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
		if err = ctx.Err(); len(result) > 0 {
			err = <-result
		}
	}
	switch {
	case err == nil:
		return &pb.Settlement{Receipt: taken.Receipt, Outcome: pb.Settlement_OUTCOME_DONE}
	case jobs.Err() != nil:
		w.warn("the time to close has run out, so a job goes back", "id", taken.Id)
		return giveBack(taken)
	case ctx.Err() != nil:
		err = fmt.Errorf("the job took longer than its timeout of %v: %w", w.options.Timeout, err)
	}
	w.warn("a job has failed", "id", taken.Id, "attempt", taken.Attempt, "error", err)
	settlement := &pb.Settlement{Receipt: taken.Receipt, Outcome: pb.Settlement_OUTCOME_RETRY, Reason: reasonOf(err)}
	if _, ok := markOf[permanentError](err); ok {
		settlement.Outcome = pb.Settlement_OUTCOME_REJECT
	} else if later, ok := markOf[laterError](err); ok {
		settlement.DelayMs = new(uint32(later.delay.Milliseconds()))
	}
	return settlement
}

// handle calls the handler in a span, and turns a panic into an error.
func (w *worker) handle(ctx context.Context, job *Job) (err error) {
	if isTracing() {
		var span trace.Span
		ctx, span = startProcess(ctx, w.queue.name, job.Received)
		defer func() { endSpan(span, err) }()
	}
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %s", reasonOf(cause))
			w.warn("the handler panicked", "error", err, "stack", string(debug.Stack()))
		}
	}()
	asHandler(func() { err = w.handler(ctx, job) })
	return err
}

// settle reports outcomes, one request at a time. After the last one, it leaves the queue.
func (w *worker) settle(ctx context.Context) error {
	for {
		request := &pb.SettleJobsRequest{Queue: w.queue.name, Topic: w.queue.topic, Worker: w.id}
		if first, ok := <-w.finished; ok {
			request.Settlements = append(request.Settlements, first)
		} else {
			request.Leave = true
		}
		for len(w.finished) > 0 && len(request.Settlements) < jobsPerRequest {
			request.Settlements = append(request.Settlements, <-w.finished)
		}
		response, err := persist(ctx, func() (*pb.SettleJobsResponse, error) {
			return invoke[pb.SettleJobsResponse](ctx, w.conn, pb.QueueService_SettleJobs_FullMethodName, request)
		})
		if len(response.GetStale()) > 0 || (response == nil && !request.Leave) {
			w.warn("the broker has not confirmed some finished jobs, so they may run again")
		}
		// The jobs of a deleted queue are gone, and the next take opens it again.
		if isMissing(err) {
			response, err = &pb.SettleJobsResponse{}, nil
		}
		if response == nil || request.Leave {
			return err
		}
		w.held.Add(-int64(len(request.Settlements)))
		notify(w.freed, struct{}{})
	}
}

// renew ignores failures: a lasting one also fails the next take or settlement.
func (w *worker) renew(ctx context.Context) {
	timeoutMs := uint32(w.options.Timeout.Milliseconds()) + graceMs
	request := &pb.RenewJobsRequest{Queue: w.queue.name, Worker: w.id, TimeoutMs: timeoutMs}
	for await(ctx, time.After(renewalTime)) == nil {
		if w.held.Load() == 0 && !w.repeating.Load() {
			continue
		}
		sentAt := wallClock()
		_, err := invoke[pb.RenewJobsResponse](ctx, w.conn, pb.QueueService_RenewJobs_FullMethodName, request)
		if err == nil {
			w.proof.renewed(sentAt)
		}
	}
}

func (w *worker) warn(text string, args ...any) {
	w.conn.logger.Warn("streambus: "+text, append([]any{"queue", w.queue.name}, args...)...)
}
