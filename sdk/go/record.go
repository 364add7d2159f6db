package streambus

import (
	"slices"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/protowire"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const maxRecordBytes = 16 << 20

// A Record is what a program sends.
type Record struct {
	Key       []byte // records with the same key stay in order; nil means none
	Value     []byte // nil makes a tombstone
	Headers   []Header
	Time      time.Time // zero means the broker's time
	Partition *int      // nil lets the key decide
}

// A Header is a named value that travels with a record. Keys may repeat.
type Header struct {
	Key   string
	Value []byte
}

// A Place locates a record in its topic.
type Place struct {
	Partition int
	Offset    int64
}

// Received is a record that was read. A dead letter that was sent back shows its original topic and place.
type Received struct {
	Topic string
	Place
	Key     []byte
	Value   []byte // nil for a tombstone
	Headers []Header
	Time    time.Time
	Attempt int // counts from 1 in a group, and is 0 elsewhere
}

// Header returns the value of the last header with this key.
func (r *Received) Header(key string) (value []byte, ok bool) { return findHeader(r.Headers, key) }

func findHeader(headers []Header, key string) ([]byte, bool) {
	for _, header := range slices.Backward(headers) {
		if header.Key == key {
			return header.Value, true
		}
	}
	return nil, false
}

func newReceived(topic string, partition uint32, record *pb.Record) *Received {
	r := &Received{
		Topic: topic, Place: Place{int(partition), record.Offset},
		Key: record.Key, Value: record.Value, Headers: headersOf(record), Time: time.UnixMilli(record.GetTimestampMs()),
	}
	if origin := record.Origin; origin != nil {
		r.Topic, r.Place = origin.Topic, Place{int(origin.Partition), origin.Offset}
	}
	return r
}

func headersOf(record *pb.Record) []Header {
	headers := slices.Grow([]Header(nil), len(record.Headers))
	for _, header := range record.Headers {
		headers = append(headers, Header{header.Key, header.Value})
	}
	return headers
}

// check returns the record's size as the broker counts it. It refuses what would fail the rest of an append.
func (r *Record) check() (int, error) {
	size := 32 + len(r.Key) + len(r.Value)
	for _, header := range r.Headers {
		if !utf8.ValidString(header.Key) {
			return 0, usageError("Use valid UTF-8.", "a header has the key %q", header.Key)
		}
		size += 10 + len(header.Key) + len(header.Value)
	}
	if size > maxRecordBytes {
		return 0, newError(codes.InvalidArgument, "MESSAGE_TOO_LARGE", "Split it, or send a reference to it.",
			"the record has %d bytes, and the limit is %d", size, maxRecordBytes)
	}
	if !r.Time.IsZero() && (r.Time.Unix() < 0 || r.Time.Year() > 9999) {
		return 0, usageError("Use a time in the years 1970 to 9999.", "the record's time is %v", r.Time)
	}
	var v validator
	if r.Partition != nil {
		v.count("the partition", *r.Partition, 0)
	}
	return size, v.err
}

// Field numbers of streambus.proto. Record and Header share the first two.
const (
	keyField       = 1
	valueField     = 2
	headersField   = 3
	timestampField = 4
	partitionField = 6
	recordsField   = 3 // of ProduceRequest.Append
)

// encode appends the fields of a Record message. This copies the program's bytes without allocating for each record.
func (r *Record) encode(out []byte) []byte {
	out = appendBytes(appendBytes(out, keyField, r.Key), valueField, r.Value)
	for _, header := range r.Headers {
		var room [128]byte
		fields := appendBytes(appendBytes(room[:0], keyField, []byte(header.Key)), valueField, header.Value)
		out = appendBytes(out, headersField, fields)
	}
	if !r.Time.IsZero() {
		out = appendNumber(out, timestampField, uint64(r.Time.UnixMilli()))
	}
	if r.Partition != nil {
		out = appendNumber(out, partitionField, uint64(*r.Partition))
	}
	return out
}

func appendBytes(out []byte, field protowire.Number, value []byte) []byte {
	if value == nil {
		return out
	}
	return protowire.AppendBytes(protowire.AppendTag(out, field, protowire.BytesType), value)
}

func appendNumber(out []byte, field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(out, field, protowire.VarintType), value)
}
