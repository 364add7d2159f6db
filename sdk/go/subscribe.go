package streambus

import (
	"cmp"
	"context"
	"iter"
	"maps"

	"google.golang.org/protobuf/proto"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// Subscribe reads a topic without a group, as fast as the loop takes records. It resumes after a lost connection
// without a gap or a repeat. An error, including that of the context, is the last element.
func (c *Client) Subscribe(ctx context.Context, topic string, options ...SubscribeOption) iter.Seq2[*Received, error] {
	return sequence(func(emit func(*Received) bool) error {
		settings := subscribeConfig{request: pb.SubscribeRequest{Topic: topic}}
		for _, option := range options {
			option.applySubscribe(&settings)
		}
		if settings.err != nil {
			return settings.err
		}
		s := subscription{&settings.request, map[uint32]int64{}, emit}
		return c.conn.retry(ctx, "subscribe "+topic, s.call)
	})
}

// A subscription keeps its request up to date, so that each call continues the previous one.
type subscription struct {
	request *pb.SubscribeRequest
	next    map[uint32]int64
	emit    func(*Received) bool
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
		try.progressed = true
		if delivery := response.GetDelivery(); delivery != nil {
			for _, record := range delivery.Records {
				interrupted = ctx.Err()
				if interrupted != nil || !s.emit(newReceived(s.request.Topic, delivery.Partition, record)) {
					return false
				}
			}
			s.next[delivery.Partition] = delivery.NextOffset
		}
		return true
	})
	return cmp.Or(err, interrupted)
}
