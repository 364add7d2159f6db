package streambus

import (
	"context"
	"crypto/rand"
	"iter"
	"time"

	"google.golang.org/protobuf/proto"

	pb "streambus.example/streambus.git/sdk/go/internal/streambusv1"
)

// A Stream is a handle for one small log; see docs/using/streams.md. It is safe for concurrent use.
// Each handle is a writer that the broker remembers, so reuse it.
type Stream struct {
	conn     *connection
	name     *pb.StreamName
	writerID string

	appending       semaphore // guards the rest
	epoch, sequence uint64
}

// StreamState describes a stream.
type StreamState struct {
	ContentType string
	NextOffset  string
	Closed      bool
	TTL         time.Duration // zero if it has none
	ExpiresAt   time.Time     // zero if it has none
}

// A Chunk is a piece of a stream.
type Chunk struct {
	Parts      [][]byte // pieces of bytes, or one JSON message each; may be empty
	NextOffset string   // where to continue
	UpToDate   bool
	Closed     bool
}

// A StreamOption configures [Stream.Create].
type StreamOption func(*streamConfig)

type streamConfig struct {
	validator
	request pb.CreateStreamRequest
}

// WithContentType sets the stream's media type. The default is application/octet-stream.
func WithContentType(contentType string) StreamOption {
	return func(c *streamConfig) { c.request.ContentType = contentType }
}

// WithTTL makes the stream expire when it has been unused for this long, in whole seconds.
func WithTTL(d time.Duration) StreamOption {
	return func(c *streamConfig) {
		seconds := c.duration("the TTL", d, time.Second)
		c.request.Lifetime = &pb.Lifetime{Kind: &pb.Lifetime_TtlSeconds{TtlSeconds: seconds}}
	}
}

// WithExpiry makes the stream expire at this time.
func WithExpiry(at time.Time) StreamOption {
	return func(c *streamConfig) {
		c.request.Lifetime = &pb.Lifetime{Kind: &pb.Lifetime_ExpiresAtMs{ExpiresAtMs: at.UnixMilli()}}
	}
}

// ForkOf starts the stream with another one of the same topic, up to an offset. An empty offset is its end.
func ForkOf(path, offset string) StreamOption {
	return func(c *streamConfig) { c.request.ForkPath, c.request.ForkOffset = path, offset }
}

// Stream returns a handle for a stream in the topic "streams".
func (c *Client) Stream(path string) *Stream { return c.StreamIn("", path) }

// StreamIn returns a handle for a stream in another topic.
func (c *Client) StreamIn(topic, path string) *Stream {
	name := &pb.StreamName{Topic: topic, Path: path}
	return &Stream{conn: c.conn, name: name, writerID: rand.Text(), appending: make(semaphore, 1)}
}

// Create creates the stream. It also succeeds if the stream exists with the same options.
func (s *Stream) Create(ctx context.Context, options ...StreamOption) error {
	settings := streamConfig{request: pb.CreateStreamRequest{Name: s.name}}
	for _, option := range options {
		option(&settings)
	}
	if settings.err != nil {
		return settings.err
	}
	response, err := invoke[pb.CreateStreamResponse](ctx, s.conn, pb.StreamService_CreateStream_FullMethodName,
		&settings.request)
	if err != nil || response.Existed {
		return err
	}
	// A stream that was recreated doesn't know this writer's sequence.
	if err := s.appending.acquire(ctx); err != nil {
		return err
	}
	defer s.appending.release()
	s.epoch, s.sequence = s.epoch+1, 0
	return nil
}

// Append stores the body once, and returns the offset after it. A JSON stream takes a value, or an array of messages.
func (s *Stream) Append(ctx context.Context, body []byte) (nextOffset string, err error) {
	return s.append(ctx, &pb.AppendStreamRequest{Body: body})
}

// Finish appends a last body, which may be nil, and closes the stream for all writers.
func (s *Stream) Finish(ctx context.Context, body []byte) error {
	_, err := s.append(ctx, &pb.AppendStreamRequest{Body: body, Close: true})
	return err
}

func (s *Stream) append(ctx context.Context, request *pb.AppendStreamRequest) (string, error) {
	if err := s.appending.acquire(ctx); err != nil {
		return "", err
	}
	defer s.appending.release()
	request.Name = s.name
	request.Writer = &pb.AppendStreamRequest_Writer{Id: s.writerID, Epoch: s.epoch, Sequence: s.sequence}
	response, err := invoke[pb.AppendStreamResponse](ctx, s.conn, pb.StreamService_AppendStream_FullMethodName, request)
	s.sequence++
	if err != nil {
		// The body may be stored, so the next sequence of this epoch is unknown.
		s.epoch, s.sequence = s.epoch+1, 0
	}
	return response.GetState().GetNextOffset(), err
}

// Read iterates from an offset to the stream's current end. "" is the beginning. An error is the last element.
func (s *Stream) Read(ctx context.Context, offset string) iter.Seq2[Chunk, error] {
	return s.read(ctx, &pb.ReadStreamRequest{Name: s.name, Offset: offset})
}

// Follow is like [Stream.Read], but waits for more until the stream is closed. The offset "now" is its current end.
func (s *Stream) Follow(ctx context.Context, offset string) iter.Seq2[Chunk, error] {
	return s.read(ctx, &pb.ReadStreamRequest{Name: s.name, Offset: offset, Live: true})
}

func (s *Stream) read(ctx context.Context, first *pb.ReadStreamRequest) iter.Seq2[Chunk, error] {
	return sequence(func(emit func(Chunk) bool) error {
		request := proto.CloneOf(first)
		return s.conn.retry(ctx, "read "+s.name.Path, func(ctx context.Context, try *attempt) error {
			stream, err := pb.NewStreamServiceClient(try.channel).ReadStream(ctx, proto.CloneOf(request))
			if err != nil {
				return callError(err, nil)
			}
			return receive(stream, func(response *pb.ReadStreamResponse) bool {
				try.progress()
				if response.NextOffset == "" {
					return true
				}
				request.Offset = response.NextOffset
				return emit(Chunk{response.Parts, response.NextOffset, response.UpToDate, response.Closed})
			})
		})
	})
}

// Describe returns the state of the stream, or [ErrStreamNotFound].
func (s *Stream) Describe(ctx context.Context) (StreamState, error) {
	response, err := invoke[pb.DescribeStreamResponse](ctx, s.conn, pb.StreamService_DescribeStream_FullMethodName,
		&pb.DescribeStreamRequest{Name: s.name})
	found := response.GetState()
	state := StreamState{
		ContentType: found.GetContentType(), NextOffset: found.GetNextOffset(), Closed: found.GetClosed(),
		TTL: time.Duration(found.GetLifetime().GetTtlSeconds()) * time.Second,
	}
	if ms := found.GetLifetime().GetExpiresAtMs(); ms != 0 {
		state.ExpiresAt = time.UnixMilli(ms)
	}
	return state, err
}

// Delete deletes the stream.
func (s *Stream) Delete(ctx context.Context) error {
	_, err := invoke[pb.DeleteStreamResponse](ctx, s.conn, pb.StreamService_DeleteStream_FullMethodName,
		&pb.DeleteStreamRequest{Name: s.name})
	return err
}
