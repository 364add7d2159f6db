package streambus

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const (
	lockTime       = 10 * time.Second // the jobs of a worker that has died go to another after this time
	renewalTime    = 2 * time.Second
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
// Its context ends at the timeout, but not when the worker stops.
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
// waits for running handlers, reports their outcomes, leaves the queue and returns nil.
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
	opened, err := persist(ctx, func() (*pb.OpenQueueResponse, error) {
		return q.open(ctx, &pb.OpenQueueRequest{Worker: true, Settings: options.settings()})
	})
	if opened == nil {
		return err
	}
	w := &worker{
		queue: q, conn: q.client.conn, id: "go-" + rand.Text(), handler: handler, options: options,
		finished: make(chan *pb.Settlement, options.Concurrency), freed: make(chan struct{}, 1),
	}
	if opened.Warning != nil {
		w.warn(opened.Warning.Message, "remedy", opened.Warning.Remedy)
	}
	return w.run(ctx)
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
	queue    *Queue
	conn     *connection
	id       string
	handler  JobHandler
	options  WorkOptions
	running  sync.WaitGroup
	held     atomic.Int64 // jobs that are taken and not settled
	finished chan *pb.Settlement
	freed    chan struct{}
}

func (w *worker) run(ctx context.Context) error {
	lasting := context.WithoutCancel(ctx)
	calls, abandon := context.WithCancel(lasting)
	defer abandon()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	settled := make(chan error, 1)
	go w.renew(calls)
	go func() {
		defer stop()
		settled <- w.settle(calls)
	}()
	err := w.take(ctx, lasting)
	w.running.Wait()
	close(w.finished)
	// After this time the locks have run out anyway.
	defer time.AfterFunc(lockTime, abandon).Stop()
	return cmp.Or(err, <-settled)
}

func (w *worker) take(ctx, lasting context.Context) error {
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
		response, err := persist(ctx, func() (*pb.TakeJobsResponse, error) {
			return invoke[pb.TakeJobsResponse](ctx, w.conn, pb.QueueService_TakeJobs_FullMethodName, request)
		})
		// Leaving gives back what has arrived too late.
		if err != nil || ctx.Err() != nil {
			return err
		}
		w.held.Add(int64(len(response.Jobs)))
		for _, job := range response.Jobs {
			w.running.Go(func() { w.finished <- w.attempt(lasting, job) })
		}
	}
}

func (w *worker) attempt(ctx context.Context, taken *pb.Job) *pb.Settlement {
	ctx, cancel := context.WithTimeout(ctx, w.options.Timeout)
	defer cancel()
	job := &Job{newReceived(w.queue.topic, taken.Partition, taken.Record), taken.Id}
	job.Attempt = int(taken.Attempt)
	result := make(chan error, 1)
	go func() { result <- w.handle(ctx, job) }()
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err == nil {
		return &pb.Settlement{Receipt: taken.Receipt, Outcome: pb.Settlement_OUTCOME_DONE}
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("the job took longer than its timeout of %v: %w", w.options.Timeout, err)
	}
	w.warn("a job has failed", "id", taken.Id, "attempt", taken.Attempt, "error", err)
	reason := strings.ToValidUTF8(fmt.Sprintf("%.1000s", fmt.Sprint(err)), "?")
	settlement := &pb.Settlement{Receipt: taken.Receipt, Outcome: pb.Settlement_OUTCOME_RETRY, Reason: reason}
	if _, ok := errors.AsType[permanentError](err); ok {
		settlement.Outcome = pb.Settlement_OUTCOME_REJECT
	} else if later, ok := errors.AsType[laterError](err); ok {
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
			err = fmt.Errorf("panic: %v", cause)
			w.warn("the handler panicked", "error", err, "stack", string(debug.Stack()))
		}
	}()
	return w.handler(ctx, job)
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
		if w.held.Load() > 0 {
			_, _ = invoke[pb.RenewJobsResponse](ctx, w.conn, pb.QueueService_RenewJobs_FullMethodName, request)
		}
	}
}

func (w *worker) warn(text string, args ...any) {
	w.conn.logger.Warn("streambus: "+text, append([]any{"queue", w.queue.name}, args...)...)
}
