package streambus

import (
	"bytes"
	"iter"
	"testing"
	"time"
)

func joined(t *testing.T, chunks iter.Seq2[Chunk, error]) (all string) {
	t.Helper()
	for _, chunk := range collect(t, chunks) {
		all += string(bytes.Join(chunk.Parts, nil))
	}
	return all
}

func TestStreams(t *testing.T) {
	ctx, f := setUp(t)
	path := unique()
	stream, fork, asJSON := f.Stream(path), f.StreamIn("streams", unique()), WithContentType("application/json")
	is(t, stream.Create(ctx, asJSON, WithTTL(time.Hour)), nil)
	offset, err := stream.Append(ctx, []byte("[1,2]"))
	is(t, err, nil)
	state, err := stream.Describe(ctx)
	is(t, err, nil)
	equal(t, state, StreamState{ContentType: "application/json", NextOffset: offset, TTL: time.Hour})
	equal(t, errorOf(stream.Append(ctx, []byte("{"))) != nil, true)
	is(t, errorOf(stream.Append(ctx, []byte("3"))), nil)

	var followed string
	for chunk, err := range stream.Follow(ctx, offset) {
		is(t, err, nil)
		if followed += string(bytes.Join(chunk.Parts, nil)); len(chunk.Parts) > 0 && followed == "3" {
			is(t, stream.Finish(ctx, []byte("4")), nil)
		}
	}
	equal(t, followed, "34")
	is(t, errorOf(stream.Append(ctx, []byte("5"))), ErrStreamClosed)

	for range 2 {
		is(t, fork.Create(ctx, asJSON, ForkOf(path, offset), WithExpiry(time.Now().Add(time.Hour))), nil)
		is(t, errorOf(fork.Append(ctx, []byte("9"))), nil)
		equal(t, joined(t, fork.Read(ctx, "")), "129")
		is(t, fork.Delete(ctx), nil)
		is(t, errorOf(fork.Describe(ctx)), ErrStreamNotFound)
	}
}
