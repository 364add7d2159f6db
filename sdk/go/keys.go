package streambus

import (
	"cmp"
	"context"
	"iter"
	"time"

	"google.golang.org/grpc/codes"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// Keys reads and writes a topic as a table. The topic needs a key index; see docs/using/keys.md.
type Keys struct {
	conn  *connection
	topic string
}

// An Entry is the latest record of a key.
type Entry struct {
	Key, Value []byte
	Headers    []Header
	Time       time.Time
	Offset     int64 // the version, for [IfOffset]
}

// A PutOption configures [Keys.Put] and [Keys.Delete]. If a condition doesn't hold, they return [ErrKeyChanged].
type PutOption func(*putConfig)

type putConfig struct {
	validator
	request pb.PutKeyRequest
	record  Record
}

// IfOffset writes only if the key's latest record has this offset.
func IfOffset(offset int64) PutOption {
	return func(c *putConfig) { c.request.Condition = &pb.PutKeyRequest_IfOffset{IfOffset: c.offset(offset)} }
}

// IfPresent writes only if the key has a value.
func IfPresent() PutOption {
	return func(c *putConfig) { c.request.Condition = &pb.PutKeyRequest_IfExists{IfExists: true} }
}

// IfAbsent writes only if the key has no value.
func IfAbsent() PutOption {
	return func(c *putConfig) { c.request.Condition = &pb.PutKeyRequest_IfExists{IfExists: false} }
}

// WithHeaders sets the headers of the key's record.
func WithHeaders(headers ...Header) PutOption {
	return func(c *putConfig) { c.record.Headers = headers }
}

// Keys returns a handle for the keys of a topic.
func (c *Client) Keys(topic string) *Keys { return &Keys{c.conn, topic} }

// Get returns the key's entry, or [ErrKeyNotFound].
func (k *Keys) Get(ctx context.Context, key string) (*Entry, error) {
	response, err := invoke[pb.GetKeyResponse](ctx, k.conn, pb.KeyService_GetKey_FullMethodName,
		&pb.GetKeyRequest{Topic: k.topic, Key: []byte(key)})
	if err != nil {
		return nil, err
	}
	if response.Record == nil {
		return nil, newError(codes.NotFound, "KEY_NOT_FOUND", "Check the key, or write it first.",
			"key %q has no value in topic %s", key, k.topic)
	}
	return newEntry(response.Record), nil
}

// Put sets the key's value; nil counts as empty. After [ErrNetwork] or a timeout, read the key to learn the outcome.
func (k *Keys) Put(ctx context.Context, key string, value []byte, options ...PutOption) (Place, error) {
	if value == nil {
		value = []byte{}
	}
	return k.write(ctx, Record{Key: []byte(key), Value: value}, options)
}

// Delete writes a tombstone for the key.
func (k *Keys) Delete(ctx context.Context, key string, options ...PutOption) error {
	_, err := k.write(ctx, Record{Key: []byte(key)}, options)
	return err
}

func (k *Keys) write(ctx context.Context, record Record, options []PutOption) (Place, error) {
	settings := putConfig{request: pb.PutKeyRequest{Topic: k.topic, Record: &pb.Record{}}, record: record}
	for _, option := range options {
		option(&settings)
	}
	if _, err := settings.record.check(); err != nil || settings.err != nil {
		return Place{}, cmp.Or(err, settings.err)
	}
	settings.request.Record.ProtoReflect().SetUnknown(settings.record.encode(nil))
	response, err := invoke[pb.PutKeyResponse](ctx, k.conn, pb.KeyService_PutKey_FullMethodName, &settings.request)
	return Place{int(response.GetPartition()), response.GetOffset()}, err
}

// List iterates over the keys with this prefix, in byte order. An error is the last element.
func (k *Keys) List(ctx context.Context, prefix string) iter.Seq2[*Entry, error] {
	return pages(func(after string) (entries []*Entry, next string, err error) {
		response, err := invoke[pb.ListKeysResponse](ctx, k.conn, pb.KeyService_ListKeys_FullMethodName,
			&pb.ListKeysRequest{Topic: k.topic, Prefix: []byte(prefix), After: after})
		for _, record := range response.GetRecords() {
			entries = append(entries, newEntry(record))
		}
		return entries, response.GetNext(), err
	})
}

func newEntry(record *pb.Record) *Entry {
	return &Entry{record.Key, record.Value, headersOf(record), time.UnixMilli(record.GetTimestampMs()), record.Offset}
}
