package streambus

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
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
	opened      atomic.Pointer[pb.OpenQueueResponse]
}

// A QueueOption configures [Client.Queue].
type QueueOption func(*Queue)

// OnTopic sets the topic that has the jobs. The default is the queue's name.
func OnTopic(topic string) QueueOption { return func(q *Queue) { q.topic = cmp.Or(topic, q.name) } }

// WithPartitionCount sets how many partitions the queue's topic gets if it has to be created. The default is 1.
func WithPartitionCount(n int) QueueOption { return func(q *Queue) { q.partitions = n } }

// An AddOption delays a job, by up to 366 days. If there are several, the last one counts.
type AddOption func(now time.Time) (due time.Time)

// After makes a job wait this long.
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

// Queue returns a handle for a work queue. Keep it, because its first job makes one more call.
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
	// The topic may have been given a longer limit since.
	opened := q.opened.Load()
	if opened == nil || delay > maxDelay(opened) {
		if opened, err = q.open(ctx, &pb.OpenQueueRequest{}); err != nil {
			return "", err
		}
		q.opened.Store(opened)
	}
	if delay > maxDelay(opened) {
		return "", newError(codes.InvalidArgument, "INVALID_TIMESTAMP", "Set the topic's delay.max.ms, up to 366d.",
			"the job's delay is %v, but topic %s allows %v", delay, q.topic, maxDelay(opened))
	}
	if delay > 0 {
		job.Time, job.Headers = due, append(slices.Clip(job.Headers), Header{"streambus-delay", []byte{}})
	}
	place, err := q.client.Send(ctx, q.topic, job)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d:%d", place.Partition, place.Offset), nil
}

func maxDelay(opened *pb.OpenQueueResponse) time.Duration {
	return time.Duration(opened.MaxDelayMs) * time.Millisecond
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
