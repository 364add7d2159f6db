package streambus

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
)

func TestRecordsArriveUnchanged(t *testing.T) {
	ctx, f := setUp(t)
	topic, at := f.topic(1), time.UnixMilli(time.Now().UnixMilli()-5000)
	headers := []Header{{"a", nil}, {"", []byte{}}, {"ü", bytes.Repeat([]byte{0xff}, 300)}}
	records := []Record{{}, {Key: []byte{}, Value: []byte{}}, {Key: []byte{0}, Headers: headers, Time: at}}
	for i, record := range records {
		place, err := f.Send(ctx, topic, record)
		is(t, err, nil)
		equal(t, place, Place{0, int64(i)})
	}
	got := collect(t, f.Subscribe(ctx, topic, UntilEnd()))
	for i, r := range records {
		stamp := cmp.Or(r.Time, got[i].Time)
		equal(t, *got[i], Received{topic, Place{0, int64(i)}, r.Key, r.Value, r.Headers, stamp, 0})
	}
}

func TestConcurrentSendersKeepTheirOrder(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(3)
	var senders sync.WaitGroup
	for key := range byte(4) {
		senders.Go(func() {
			reused := make([]byte, 200)
			for i := range uint32(3000) {
				binary.BigEndian.PutUint32(reused, i)
				f.SendAsync(ctx, topic, Record{Key: []byte{key}, Value: reused})
			}
		})
	}
	senders.Wait()
	is(t, f.Flush(ctx), nil)
	var next [4]uint32
	for _, r := range collect(t, f.Subscribe(ctx, topic, UntilEnd())) {
		equal(t, binary.BigEndian.Uint32(r.Value), next[r.Key[0]])
		next[r.Key[0]]++
	}
	equal(t, next, [4]uint32{3000, 3000, 3000, 3000})
}

func TestFailureIsReportedAndSparesOthers(t *testing.T) {
	ctx, f := setUp(t)
	topic := f.topic(1)
	f.SendAsync(ctx, topic, text("a"))
	bad := f.SendAsync(ctx, topic, Record{Partition: new(1)})
	f.SendAsync(ctx, topic, text("b"))
	is(t, f.Flush(ctx), ErrTopicNotFound)
	is(t, errorOf(bad.Wait(ctx)), ErrTopicNotFound)
	is(t, f.Flush(ctx), nil)
	f.awaitWarning("sending failed")
	equal(t, f.values(topic), []string{"a", "b"})

	f.SendAsync(ctx, unique(), text("lost"))
	failure, _ := errors.AsType[*Error](f.Close())
	is(t, failure, ErrTopicNotFound, failure.Remedy)
	equal(t, failure.Code, codes.NotFound)
	equal(t, strings.Contains(failure.Remedy, " "), true)
}

func TestSendWaitsWhileTheBufferIsFull(t *testing.T) {
	p := startProxy(t)
	ctx, f := setUpAt(t, p.Addr().String())
	topic, large := f.topic(1), Record{Value: make([]byte, 512<<10)}
	p.hold.Lock()
	for range 64 {
		f.SendAsync(ctx, topic, large)
	}
	brief, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	f.SendAsync(brief, topic, large)
	p.hold.Unlock()
	place, err := f.Send(ctx, topic, large)
	is(t, err, nil)
	equal(t, place.Offset, 64)
	is(t, f.Flush(ctx), context.DeadlineExceeded)
}

func TestRecordTimesOut(t *testing.T) {
	p := startProxy(t)
	ctx, f := setUpAt(t, p.Addr().String())
	topic := f.topic(1)
	p.hold.Lock()
	pending := f.SendAsync(ctx, topic, text("old"))
	f.producer.mu.Lock()
	pending.queuedAt -= deliveryTimeout
	notify(f.producer.writers[topic].queue.wake, struct{}{})
	f.producer.mu.Unlock()
	err := f.Flush(ctx)
	p.hold.Unlock()
	is(t, err, ErrTimedOut)
	is(t, errorOf(f.Send(ctx, topic, text("new"))), nil)
	equal(t, f.values(topic), []string{"new"})
}
