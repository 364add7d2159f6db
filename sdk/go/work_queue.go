package streambus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// A Queue hands jobs to any number of workers; see docs/using/queues.md. Its topic, its share group and its topic for
// dead letters are created at first use. It is safe for concurrent use.
type Queue struct {
	client      *Client
	name, topic string
	partitions  int
}

const maxOpenQueues = 1000

// openQueues has the longest delay of each queue that a client has opened, so that all handles share it.
type openQueues struct {
	mu        sync.Mutex
	maxDelays map[[2]string]time.Duration // by name and topic
}

func (o *openQueues) allows(q *Queue, delay time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	limit, ok := o.maxDelays[[2]string{q.name, q.topic}]
	return ok && delay <= limit
}

func (o *openQueues) remember(q *Queue, limit time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.maxDelays == nil || len(o.maxDelays) >= maxOpenQueues {
		o.maxDelays = map[[2]string]time.Duration{}
	}
	o.maxDelays[[2]string{q.name, q.topic}] = limit
}

// A QueueOption configures [Client.Queue].
type QueueOption func(*Queue)

// OnTopic sets the topic that has the jobs. The default is the queue's name.
func OnTopic(topic string) QueueOption { return func(q *Queue) { q.topic = cmp.Or(topic, q.name) } }

// WithPartitionCount sets how many partitions the queue's topic gets if it has to be created. The default is 1.
func WithPartitionCount(n int) QueueOption { return func(q *Queue) { q.partitions = n } }

// An AddOption delays a job, by up to 366 days. If there are several, the last one counts.
type AddOption func(now time.Time) (due time.Time)

// After makes a job wait this long. A negative duration means now.
func After(d time.Duration) AddOption { return func(now time.Time) time.Time { return now.Add(d) } }

// At makes a job wait until this time. A time in the past means now.
func At(t time.Time) AddOption { return func(time.Time) time.Time { return t } }

// An Explanation says why a job is where it is.
type Explanation struct {
	Reason    string    // for programs, such as "delayed", "backoff", "behindKey", "running" or "finished"
	Text      string    // for people, such as "due in 3 days"
	Attempts  int       // how often a worker has had it
	Time      time.Time // when it may run, or when it began to; zero for other reasons
	LastError string    // why its last attempt failed
}

// QueueInfo describes a queue.
type QueueInfo struct {
	Waiting, Delayed, Running, Retrying, Dying int64 // unfinished jobs
	Done, Dead, Dropped, Expired               int64 // finished jobs

	Workers    int
	OldestID   string // the job that has waited longest; empty if none waits
	OldestWait time.Duration
	Estimate   bool   // Waiting and Delayed are right only in their sum
	UpperBound bool   // Waiting is only an upper bound
	Problem    string // why dead letters can't be stored or the topic can't be read
	Settings   map[string]string
	Warnings   []string
}

// RedriveOptions configure [Queue.Redrive].
type RedriveOptions struct {
	Filter  string // only the letters that match; see docs/using/filters.md
	ToTopic bool   // if the topic has deleted a letter's job, add the letter's copy as a new job
}

// Redriven counts the letters of [Queue.Redrive].
type Redriven struct {
	Sent    int // sent back by this call
	Missing int // left in place, because the topic has deleted their jobs
}

// Queue returns a handle for a work queue. Handles are cheap, and need no closing.
func (c *Client) Queue(name string, options ...QueueOption) *Queue {
	q := &Queue{client: c, name: name, topic: name, partitions: 1}
	for _, option := range options {
		option(q)
	}
	return q
}

// Add stores a job once, as [Client.Send] does, and returns its id.
func (q *Queue) Add(ctx context.Context, job Record, options ...AddOption) (id string, err error) {
	now := time.Now()
	due := now
	for _, option := range options {
		due = option(now)
	}
	if len(options) > 0 && !job.Time.IsZero() {
		return "", usageError("Leave it out, or pass it to At.", "a delayed job has the time %v", job.Time)
	}
	delay := due.Sub(now)
	if delay > 0 {
		job.Time, job.Headers = due, append(slices.Clip(job.Headers), Header{"streambus-delay", []byte{}})
	}
	// The topic may have been given a longer limit since. The broker enforces a shorter one.
	if !q.client.queues.allows(q, delay) {
		return q.openAndSend(ctx, job, delay)
	}
	if id, err = q.send(ctx, job); errors.Is(err, ErrTopicNotFound) {
		return q.openAndSend(ctx, job, delay)
	}
	return id, err
}

func (q *Queue) openAndSend(ctx context.Context, job Record, delay time.Duration) (id string, err error) {
	opened, err := q.open(ctx, &pb.OpenQueueRequest{})
	if err != nil {
		return "", err
	}
	limit := time.Duration(opened.MaxDelayMs) * time.Millisecond
	q.client.queues.remember(q, limit)
	if delay > limit {
		return "", newError(codes.InvalidArgument, "INVALID_TIMESTAMP", "Set the topic's delay.max.ms, up to 366d.",
			"the job's delay is %v, but topic %s allows %v", delay, q.topic, limit)
	}
	return q.send(ctx, job)
}

func (q *Queue) send(ctx context.Context, job Record) (id string, err error) {
	place, err := q.client.Send(ctx, q.topic, job)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d:%d", place.Partition, place.Offset), nil
}

func (q *Queue) open(ctx context.Context, request *pb.OpenQueueRequest) (*pb.OpenQueueResponse, error) {
	var v validator
	request.Queue, request.Topic, request.Partitions = q.name, q.topic, v.count("the partition count", q.partitions, 1)
	if v.err != nil {
		return nil, v.err
	}
	return invoke[pb.OpenQueueResponse](ctx, q.client.conn, pb.QueueService_OpenQueue_FullMethodName, request)
}

// Why says why the job with this id waits.
func (q *Queue) Why(ctx context.Context, id string) (Explanation, error) {
	r, err := invoke[pb.ExplainJobResponse](ctx, q.client.conn, pb.QueueService_ExplainJob_FullMethodName,
		&pb.ExplainJobRequest{Queue: q.name, Topic: q.topic, Id: id})
	if err != nil {
		return Explanation{}, err
	}
	explanation := Explanation{Reason: r.Reason, Text: r.Text, Attempts: int(r.Attempts), LastError: r.Error}
	if r.AtMs != nil {
		explanation.Time = time.UnixMilli(*r.AtMs)
	}
	return explanation, nil
}

// Redrive sends the queue's dead letters back. Each goes back once, whoever calls and however often. After an error,
// the counts say how far it got.
func (q *Queue) Redrive(ctx context.Context, options RedriveOptions) (Redriven, error) {
	request := &pb.RedriveQueueRequest{Queue: q.name, Filter: options.Filter, ToTopic: options.ToTopic}
	for total := (Redriven{}); ; {
		r, err := invoke[pb.RedriveQueueResponse](ctx, q.client.conn, pb.QueueService_RedriveQueue_FullMethodName,
			request)
		total.Sent, total.Missing = total.Sent+int(r.GetSent()), total.Missing+int(r.GetMissing())
		if request.After = r.GetNext(); request.After == "" {
			return total, err
		}
	}
}

// Describe returns the queue's counts and settings, or [ErrGroupNotFound] before its first use.
func (q *Queue) Describe(ctx context.Context) (QueueInfo, error) {
	r, err := invoke[pb.DescribeQueueResponse](ctx, q.client.conn, pb.QueueService_DescribeQueue_FullMethodName,
		&pb.DescribeQueueRequest{Queue: q.name})
	if err != nil {
		return QueueInfo{}, err
	}
	s := cmp.Or(r.Summary, &pb.QueueSummary{})
	return QueueInfo{
		Waiting: s.Waiting, Delayed: s.Delayed, Running: s.Running, Retrying: s.Retrying, Dying: s.Dying,
		Done: s.Done, Dead: s.Dead, Dropped: s.Dropped, Expired: s.Expired, Workers: int(s.Workers),
		OldestID: s.OldestId, OldestWait: time.Duration(s.OldestWaitedMs) * time.Millisecond,
		Estimate: s.Estimate, UpperBound: s.UpperBound, Problem: s.Problem, Settings: r.Settings, Warnings: r.Warnings,
	}, nil
}
