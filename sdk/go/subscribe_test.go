package streambus

import (
	"context"
	"testing"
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
