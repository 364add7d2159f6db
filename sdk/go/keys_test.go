package streambus

import (
	"fmt"
	"sync"
	"testing"
)

func TestKeys(t *testing.T) {
	ctx, f := setUp(t)
	topic := unique()
	is(t, f.Admin().CreateTopic(ctx, TopicSpec{Name: topic, Configs: map[string]string{"key.index": "latest"}}), nil)
	keys, header := f.Keys(topic), Header{"by", []byte("ada")}
	is(t, errorOf(keys.Put(ctx, "a", nil, IfPresent())), ErrKeyChanged)
	is(t, errorOf(keys.Put(ctx, "a", nil, IfAbsent())), nil)
	is(t, errorOf(keys.Put(ctx, "a", nil, IfAbsent())), ErrKeyChanged)
	place, err := keys.Put(ctx, "a", []byte("2"), IfOffset(0), WithHeaders(header))
	is(t, err, nil)
	equal(t, place, Place{0, 1})
	entry, err := keys.Get(ctx, "a")
	is(t, err, nil)
	equal(t, *entry, Entry{[]byte("a"), []byte("2"), []Header{header}, entry.Time, 1})

	for i := range 1100 {
		f.SendAsync(ctx, topic, Record{Key: fmt.Appendf(nil, "b/%04d", i), Value: []byte{1}})
	}
	is(t, f.Flush(ctx), nil)
	listed := collect(t, keys.List(ctx, "b/"))
	equal(t, len(listed), 1100)
	equal(t, string(listed[1099].Key), "b/1099")

	is(t, keys.Delete(ctx, "a", IfOffset(0)), ErrKeyChanged)
	is(t, keys.Delete(ctx, "a"), nil)
	is(t, errorOf(keys.Get(ctx, "a")), ErrKeyNotFound)
}

func TestCancelledReadsBreakNoWrite(t *testing.T) {
	ctx, f := setUp(t)
	topic, table := f.topic(1, "a"), unique()
	is(t, f.Admin().CreateTopic(ctx, TopicSpec{Name: table, Configs: map[string]string{"key.index": "latest"}}), nil)
	var tasks sync.WaitGroup
	for range 32 {
		tasks.Go(func() {
			for range 100 {
				f.first(topic, 1)
				is(t, errorOf(f.Keys(table).Put(ctx, "a", []byte("1"))), nil)
			}
		})
	}
	tasks.Wait()
	equal(t, len(f.warnings), 0)
	entry, err := f.Keys(table).Get(ctx, "a")
	is(t, err, nil)
	equal(t, entry.Offset, 3199)
}
