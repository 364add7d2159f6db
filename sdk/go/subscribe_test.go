package streambus

import (
	"context"
	"testing"
	"time"
)

func TestSubscribeOptions(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(2, `{"n":0}`, `{"n":1}`, `{"n":2}`, `{"n":3}`)
	equal(t, f.values(topic, WithPartitions(1)), []string{`{"n":1}`, `{"n":3}`})
	equal(t, f.values(topic, FromOffsets(map[int]int64{0: 1, 1: 2})), []string{`{"n":2}`})
	equal(t, f.values(topic, WithFilter("value.n > 2")), []string{`{"n":3}`})
	equal(t, f.values(topic, From("latest")), nil)
	is(t, lastError(f.Subscribe(ctx, topic, WithFilter("value.n > 2 && ("))), &Error{Name: "INVALID_FILTER"})
}

func TestSubscribeEndsWithItsContext(t *testing.T) {
	ctx, f := setUp(t)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var seen []error
	for _, err := range f.Subscribe(ctx, f.topic(1, "a", "b")) {
		seen = append(seen, err)
		cancel()
	}
	equal(t, seen, []error{nil, context.Canceled})
}

func TestStartTimes(t *testing.T) {
	ctx, f := setUp(t)
	topic, now := f.topic(1), time.Now().In(time.FixedZone("", 5*3600))
	for i, value := range []string{"old", "new"} {
		f.SendAsync(ctx, topic, Record{Value: []byte(value), Time: now.Add(time.Duration(2*i-3) * time.Hour)})
	}
	is(t, f.Flush(ctx), nil)
	equal(t, f.values(topic, FromTime(now.Add(-time.Hour))), []string{"new"})
	equal(t, f.values(topic, FromAgo(2*time.Hour)), []string{"new"})
	f.consume(topic, func(r *Received, stop func()) error {
		equal(t, r.Offset, 1)
		stop()
		return nil
	}, FromAgo(2*time.Hour))
	for want, reset := range []OffsetReset{{Ago: 4 * time.Hour}, {Time: now.Add(-time.Hour)}} {
		reset.Topic = topic
		offsets, err := f.Admin().ResetOffsets(ctx, topic, reset)
		is(t, err, nil)
		equal(t, offsets, map[int]int64{0: int64(want)})
	}
}

func TestSubscribeBatches(t *testing.T) {
	ctx, f := setUp(t)
	var offsets []int64
	largest, topic := 0, f.topic(1, make([]string, 100)...)
	for _, batch := range collect(t, f.SubscribeBatches(ctx, topic, WithMaxBatch(7), UntilEnd())) {
		largest = max(largest, len(batch))
		for _, r := range batch {
			equal(t, r.Offset, int64(len(offsets)))
			offsets = append(offsets, r.Offset)
		}
	}
	equal(t, [2]int{largest, len(offsets)}, [2]int{7, 100})
}
