package streambus

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// Subscribe reads a topic without a group, as fast as the loop takes records. It resumes after a lost connection
// without a gap or a repeat. An error, including that of the context, is the last element.
func (c *Client) Subscribe(ctx context.Context, topic string, options ...SubscribeOption) iter.Seq2[*Received, error] {
	return sequence(func(emit func(*Received) bool) error {
		return c.subscribe(ctx, topic, append(slices.Clip(options), WithMaxBatch(1)),
			func(partition uint32, records []*pb.Record) bool {
				return emit(newReceived(topic, partition, records[0]))
			})
	})
}

// SubscribeBatches is like [Client.Subscribe], but each element holds the records of one partition that arrived
// together; see [WithMaxBatch]. It never waits for more.
func (c *Client) SubscribeBatches(
	ctx context.Context, topic string, options ...SubscribeOption,
) iter.Seq2[[]*Received, error] {
	return sequence(func(emit func([]*Received) bool) error {
		return c.subscribe(ctx, topic, options, func(partition uint32, records []*pb.Record) bool {
			batch := make([]*Received, len(records))
			for i, record := range records {
				batch[i] = newReceived(topic, partition, record)
			}
			return emit(batch)
		})
	})
}

func (c *Client) subscribe(
	ctx context.Context, topic string, options []SubscribeOption, emit func(uint32, []*pb.Record) bool,
) error {
	settings := subscribeConfig{request: pb.SubscribeRequest{Topic: topic}, maxBatch: defaultMaxBatch}
	for _, option := range options {
		option.applySubscribe(&settings)
	}
	if settings.err != nil {
		return settings.err
	}
	s := subscription{&settings.request, map[uint32]int64{}, int(settings.maxBatch), emit}
	return c.conn.retry(ctx, "subscribe "+topic, s.call)
}

// A subscription keeps its request up to date, so that each call continues the previous one.
type subscription struct {
	request  *pb.SubscribeRequest
	next     map[uint32]int64
	maxBatch int
	emit     func(partition uint32, records []*pb.Record) bool
}

func (s *subscription) call(ctx context.Context, try *attempt) error {
	stream, err := pb.NewRecordServiceClient(try.channel).Subscribe(ctx, proto.CloneOf(s.request))
	if err != nil {
		return callError(err, nil)
	}
	var interrupted error
	err = receive(stream, func(response *pb.SubscribeResponse) bool {
		if started := response.GetStarted(); started != nil {
			maps.Copy(s.next, started.Next)
			started.Next = s.next
			s.request.Start = &pb.Start{Kind: &pb.Start_Offsets{Offsets: started}}
			if s.request.Ends == nil {
				s.request.Ends = response.Ends
			}
			return true
		}
		try.progress()
		if delivery := response.GetDelivery(); delivery != nil {
			for records := range slices.Chunk(delivery.Records, s.maxBatch) {
				interrupted = ctx.Err()
				if interrupted != nil || !s.emit(delivery.Partition, records) {
					return false
				}
			}
			s.next[delivery.Partition] = delivery.NextOffset
		}
		return true
	})
	return cmp.Or(err, interrupted)
}
