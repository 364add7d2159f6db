package streambus

import (
	"time"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// A SubscribeOption configures [Client.Subscribe] and [Client.SubscribeBatches].
type SubscribeOption interface{ applySubscribe(*subscribeConfig) }

// A ConsumeOption configures [Client.Consume], [Client.ConsumeBatches], [Client.Records] and [Transactor.Transform].
type ConsumeOption interface{ applyConsume(*consumeConfig) }

// A ReadOption is both a [SubscribeOption] and a [ConsumeOption].
type ReadOption interface {
	SubscribeOption
	ConsumeOption
}

type subscribeConfig struct {
	validator
	request  pb.SubscribeRequest
	maxBatch uint32
}

type consumeConfig struct {
	validator
	join        *pb.ConsumeRequest_Join
	concurrency uint32
	maxBatch    uint32
	hooks       hooks
}

type (
	subscribeOption func(*subscribeConfig)
	consumeOption   func(*consumeConfig)
	readOption      struct {
		subscribeOption
		consumeOption
	}
)

func (o subscribeOption) applySubscribe(c *subscribeConfig) { o(c) }
func (o consumeOption) applyConsume(c *consumeConfig)       { o(c) }

// From sets where reading starts: "latest", an age such as "-15m", a count such as "-10", or an RFC 3339 time. The
// default is the oldest record. In a group, it applies only to partitions without a committed offset.
func From(start string) ReadOption {
	return readOption{
		func(c *subscribeConfig) { c.request.Start = startFrom(start) },
		func(c *consumeConfig) { c.join.From = start },
	}
}

// FromTime is like [From], and starts at the first record with this time or a later one.
func FromTime(t time.Time) ReadOption {
	return checkedFrom(func(v *validator) string { return v.instant(t) })
}

// FromAgo is like [From], and starts this long before the broker's present time.
func FromAgo(d time.Duration) ReadOption {
	return checkedFrom(func(v *validator) string { return v.age(d) })
}

func checkedFrom(start func(*validator) string) ReadOption {
	return readOption{
		func(c *subscribeConfig) { From(start(&c.validator)).applySubscribe(c) },
		func(c *consumeConfig) { From(start(&c.validator)).applyConsume(c) },
	}
}

// WithMaxBatch bounds the batches of [Client.ConsumeBatches] and [Client.SubscribeBatches]. The default is 500 records.
func WithMaxBatch(records int) ReadOption {
	return readOption{
		func(c *subscribeConfig) { c.maxBatch = c.count("the batch size", records, 1) },
		func(c *consumeConfig) { c.maxBatch = c.count("the batch size", records, 1) },
	}
}

// WithFilter makes the broker send only records that match the expression; see docs/using/filters.md.
func WithFilter(filter string) ReadOption {
	return readOption{
		func(c *subscribeConfig) { c.request.Filter = filter },
		func(c *consumeConfig) { c.join.Filter = filter },
	}
}

// FromOffsets sets the next offset to read, by partition. Other partitions start at their oldest record.
func FromOffsets(next map[int]int64) SubscribeOption {
	return subscribeOption(func(c *subscribeConfig) { c.request.Start = startAt(&c.validator, next) })
}

// WithPartitions reads only these partitions.
func WithPartitions(partitions ...int) SubscribeOption {
	return subscribeOption(func(c *subscribeConfig) {
		for _, partition := range partitions {
			c.request.Partitions = append(c.request.Partitions, c.count("the partition", partition, 0))
		}
	})
}

// UntilEnd ends the loop at the records that were the newest when it began.
func UntilEnd() SubscribeOption {
	return subscribeOption(func(c *subscribeConfig) { c.request.UntilEnd = true })
}

// WithConcurrency lets up to n handlers run at once, each on another partition. The default is 1.
func WithConcurrency(n int) ConsumeOption {
	return consumeOption(func(c *consumeConfig) { c.concurrency = c.count("the concurrency", n, 1) })
}

// WithRetry sets how often a record is tried, and the range of the pauses. The defaults are 5, a second and a minute.
func WithRetry(attempts int, minBackoff, maxBackoff time.Duration) ConsumeOption {
	return consumeOption(func(c *consumeConfig) {
		c.join.Retry.Attempts = c.count("the number of attempts", attempts, 1)
		c.join.Retry.MinBackoffMs = c.duration("the shortest backoff", minBackoff, time.Millisecond)
		c.join.Retry.MaxBackoffMs = c.duration("the longest backoff", maxBackoff, time.Millisecond)
	})
}

// WithDeadLetters moves a record to this topic after its last attempt. Without it, the record's partition stops.
func WithDeadLetters(topic string) ConsumeOption {
	return consumeOption(func(c *consumeConfig) { c.join.Retry.DeadLetterTopic = topic })
}

// WithInstanceID gives the member a name that survives restarts. A newer member with this name replaces the older one.
func WithInstanceID(id string) ConsumeOption {
	return consumeOption(func(c *consumeConfig) { c.join.InstanceId = id })
}

// WithBufferBytes bounds the records that wait for the handler. The default is 8 MiB.
func WithBufferBytes(n int) ConsumeOption {
	return consumeOption(func(c *consumeConfig) { c.join.BufferBytes = c.count("the buffer size", n, 1) })
}

// WithSessionTimeout sets how long a member that has crashed keeps its partitions. The default is 10 seconds.
func WithSessionTimeout(d time.Duration) ConsumeOption {
	return consumeOption(func(c *consumeConfig) {
		c.join.SessionTimeoutMs = c.duration("the session timeout", d, time.Millisecond)
	})
}

// WithProgressTimeout sets how long a member whose handler hangs keeps its partitions. The default is 5 minutes.
func WithProgressTimeout(d time.Duration) ConsumeOption {
	return consumeOption(func(c *consumeConfig) {
		c.join.ProgressTimeoutMs = c.duration("the progress timeout", d, time.Millisecond)
	})
}

func startFrom(start string) *pb.Start { return &pb.Start{Kind: &pb.Start_From{From: start}} }

func startAt(v *validator, next map[int]int64) *pb.Start {
	offsets := &pb.Offsets{Next: map[uint32]int64{}}
	for partition, offset := range next {
		offsets.Next[v.count("the partition", partition, 0)] = v.offset(offset)
	}
	return &pb.Start{Kind: &pb.Start_Offsets{Offsets: offsets}}
}
