package streambus

import (
	"bytes"
	"slices"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const fullAppendBytes = 256 << 10

// A recordQueue holds the records of one topic until they are cut into appends. producer.mu guards it.
type recordQueue struct {
	records []*Pending
	encoded bytes.Buffer // the same records, as fields of an Append message
	size    int
	newest  *Pending // also after it has left the queue
	watched bool     // a timer is set for the send timeout
	scratch []byte
	wake    chan struct{} // signals the first record, and a full append

	maxAppendBytes, partitionCount int // the broker's latest
}

// A batch is one append and its records.
type batch struct {
	message  *pb.ProduceRequest_Append
	records  []*Pending
	doubtful bool
	reported int           // so many records have timed out
	refused  map[int]error // by index; the broker leaves these records out
}

func (q *recordQueue) push(record *Record, pending *Pending) {
	q.scratch = record.encode(slices.Grow(q.scratch[:0], int(pending.size)))
	field := appendBytes(q.encoded.AvailableBuffer(), recordsField, q.scratch)
	q.encoded.Write(field)
	pending.encodedSize = int32(len(field))
	if record.Partition != nil {
		pending.place.Partition = *record.Partition
	}
	wasFull := q.isFull()
	q.records, q.newest = append(q.records, pending), pending
	q.size += int(pending.size)
	if len(q.records) == 1 || q.isFull() != wasFull {
		notify(q.wake, struct{}{})
	}
}

func (q *recordQueue) limit() int { return min(fullAppendBytes, q.maxAppendBytes) }

func (q *recordQueue) isFull() bool { return q.size >= q.limit() }

// isDoubtful reports whether the broker may refuse the record. It then travels alone, so that it fails no other.
func (q *recordQueue) isDoubtful(record *Pending) bool {
	return int(record.size) > q.maxAppendBytes || record.place.Partition >= q.partitionCount
}

// cut removes the next append from a queue that isn't empty.
func (q *recordQueue) cut(number uint64) *batch {
	doubtful := q.isDoubtful(q.records[0])
	var count, size, encodedSize int
	for _, record := range q.records {
		if count > 0 && (doubtful || q.isDoubtful(record) || size+int(record.size) > q.limit()) {
			break
		}
		count, size, encodedSize = count+1, size+int(record.size), encodedSize+int(record.encodedSize)
	}
	message := &pb.ProduceRequest_Append{Number: number, PartitionCount: uint32(q.partitionCount)}
	// Protobuf writes unknown fields as they are.
	message.ProtoReflect().SetUnknown(bytes.Clone(q.encoded.Next(encodedSize)))
	records := q.records[:count:count]
	q.records, q.size = q.records[count:], q.size-size
	return &batch{message: message, records: records, doubtful: doubtful}
}

// dropWhile removes and returns the oldest records, up to the first that doesn't match.
func (q *recordQueue) dropWhile(matches func(*Pending) bool) []*Pending {
	count := 0
	for ; count < len(q.records) && matches(q.records[count]); count++ {
		q.size -= int(q.records[count].size)
		q.encoded.Next(int(q.records[count].encodedSize))
	}
	dropped := q.records[:count:count]
	q.records = q.records[count:]
	return dropped
}
