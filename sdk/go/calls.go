package streambus

import (
	"cmp"
	"context"
	"io"
	"iter"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

const (
	callTimeout     = 30 * time.Second
	redriveTimeout  = time.Minute
	deliveryTimeout = 2 * time.Minute
)

// invoke makes a unary call, with the retries and the time limit that suit the request.
func invoke[Response any](ctx context.Context, c *connection, method string, request proto.Message) (*Response, error) {
	limit := callTimeout
	if end, ok := request.(*pb.EndTransactionRequest); ok && end.Commit {
		limit = deliveryTimeout
	} else if _, ok := request.(*pb.RedriveQueueRequest); ok {
		limit = redriveTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, timeoutError(limit))
	defer cancel()
	response := new(Response)
	err := c.retry(ctx, method, func(ctx context.Context, try *attempt) error {
		var trailer metadata.MD
		var reached peer.Peer // stays empty if no connection was up
		err := try.channel.Invoke(ctx, method, request, response, grpc.Trailer(&trailer), grpc.Peer(&reached))
		if err == nil {
			try.progress()
			return nil
		}
		failure := callError(err, trailer)
		try.last = !isRepeatable(request) && reached.Addr != nil && !failure.safe
		return failure
	})
	if err != nil {
		return nil, err
	}
	return response, nil
}

func isRepeatable(request proto.Message) bool {
	switch request := request.(type) {
	case *pb.PutKeyRequest, *pb.DeleteStreamRequest, *pb.DeleteTopicRequest, *pb.DeleteGroupRequest:
		return false
	case *pb.CreateTopicRequest:
		return request.IfNotExists
	}
	return true
}

// receive passes each response to take, until the call ends or take returns false.
func receive[Response any](stream grpc.ServerStreamingClient[Response], take func(*Response) bool) error {
	for {
		response, err := stream.Recv()
		if err != nil && err != io.EOF {
			return callError(err, stream.Trailer())
		}
		if err == io.EOF || !take(response) {
			return nil
		}
	}
}

// An inbox offers the responses of a two-way call to a select statement.
type inbox[Response any] struct {
	responses chan *Response
	err       error // why the call ended; never nil once responses is closed
}

func newInbox[Response any](ctx context.Context, stream grpc.ServerStreamingClient[Response]) *inbox[Response] {
	in := &inbox[Response]{responses: make(chan *Response, 2*maxOpenAppends)}
	go func() {
		defer close(in.responses)
		err := receive(stream, func(response *Response) bool {
			select {
			case in.responses <- response:
				return true
			case <-ctx.Done():
				return false
			}
		})
		in.err = cmp.Or[error](context.Cause(ctx), err, networkError("the broker ended the call"))
	}()
	return in
}

// sequence makes an iterator of what read emits. If read fails, its error is the last element.
func sequence[T any](read func(emit func(T) bool) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		if err := read(func(item T) bool { return yield(item, nil) }); err != nil {
			var none T
			yield(none, err)
		}
	}
}

// pages iterates over a list that the broker returns in pages.
func pages[T any](fetch func(after string) (items []T, next string, err error)) iter.Seq2[T, error] {
	return sequence(func(emit func(T) bool) error {
		for after := ""; ; {
			items, next, err := fetch(after)
			for _, item := range items {
				if !emit(item) {
					return nil
				}
			}
			if err != nil || next == "" {
				return err
			}
			after = next
		}
	})
}
