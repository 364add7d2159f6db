package io.streambus;

import static java.lang.System.Logger.Level.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.streambus.v1.AppendStreamRequest;
import io.streambus.v1.AppendStreamResponse;
import io.streambus.v1.DeleteStreamRequest;
import io.streambus.v1.DescribeStreamRequest;
import io.streambus.v1.ReadStreamRequest;
import io.streambus.v1.ReadStreamResponse;
import io.streambus.v1.StreamName;
import io.streambus.v1.StreamServiceGrpc;
import java.util.Collection;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;

/**
 * A small log with a path; see docs/using/streams.md. The appends of one handle are stored once and
 * in order, so keep the handle while you write. It is thread-safe.
 */
public final class DurableStream {
  /** The offset of a stream's beginning. */
  public static final String BEGINNING = "";

  /** The offset of a stream's current end. */
  public static final String NOW = "now";

  private final Connection connection;
  private final StreamName name;
  private final AppendStreamRequest.Writer.Builder writer =
      AppendStreamRequest.Writer.newBuilder().setId(UUID.randomUUID().toString());
  private CompletableFuture<?> lastAppend = CompletableFuture.completedFuture(null);

  DurableStream(Connection connection, String topic, String path) {
    this.connection = connection;
    name = StreamName.newBuilder().setTopic(topic).setPath(path).build();
  }

  /** Creates the stream, unless it exists with the same settings. */
  public CompletableFuture<StreamInfo> create(NewStream settings) {
    var request = settings.wire.toBuilder().setName(name).build();
    return connection
        .call(StreamServiceGrpc.getCreateStreamMethod(), request)
        .thenApply(answer -> {
          if (!answer.getExisted()) {
            raiseEpoch();
          }
          return StreamInfo.of(answer.getState());
        });
  }

  /** Appends text. A JSON stream takes one value, or an array of messages. */
  public CompletableFuture<StreamInfo> append(String body) {
    return append(body.getBytes(UTF_8));
  }

  /** Appends bytes. */
  public CompletableFuture<StreamInfo> append(byte[] body) {
    return enqueue(AppendStreamRequest.newBuilder().setBody(ByteString.copyFrom(body)));
  }

  /** Closes the stream for good, after this handle's earlier appends. Its followers end. */
  public CompletableFuture<StreamInfo> finish() {
    return enqueue(AppendStreamRequest.newBuilder().setClose(true));
  }

  /** Reads from an offset, such as {@link #BEGINNING}, to the current end. */
  public Subscription<StreamChunk> read(String offset) {
    return subscribe(ReadStreamRequest.newBuilder().setOffset(offset));
  }

  /** Reads from an offset, and waits for more until the stream is finished. */
  public Subscription<StreamChunk> follow(String offset) {
    return subscribe(ReadStreamRequest.newBuilder().setOffset(offset).setLive(true));
  }

  /** Reads the state of the stream. */
  public CompletableFuture<StreamInfo> describe() {
    var request = DescribeStreamRequest.newBuilder().setName(name).build();
    return connection
        .call(StreamServiceGrpc.getDescribeStreamMethod(), request)
        .thenApply(answer -> StreamInfo.of(answer.getState()));
  }

  /** Deletes the stream. */
  public CompletableFuture<Void> delete() {
    var request = DeleteStreamRequest.newBuilder().setName(name).build();
    return connection
        .callOnce(StreamServiceGrpc.getDeleteStreamMethod(), request)
        .thenApply(answer -> null);
  }

  private synchronized CompletableFuture<StreamInfo> enqueue(AppendStreamRequest.Builder request) {
    Map<String, String> context = connection.tracing.activeContext();
    return connection.track(() -> {
      var append =
          lastAppend.thenComposeAsync(previous -> send(request, context), connection.workers);
      lastAppend =
          append.exceptionally(error -> {
            raiseEpoch();
            Connection.LOG.log(
                WARNING,
                "An append to "
                    + name.getPath()
                    + " failed: "
                    + Futures.unwrap(error).getMessage());
            return null;
          });
      return append.thenApply(answer -> StreamInfo.of(answer.getState()));
    });
  }

  private synchronized CompletableFuture<AppendStreamResponse> send(
      AppendStreamRequest.Builder request, Map<String, String> context) {
    request.setName(name).setWriter(writer);
    writer.setSequence(writer.getSequence() + 1);
    return new UnaryCall<>(connection, StreamServiceGrpc.getAppendStreamMethod(), request.build())
        .metadata(context)
        .start();
  }

  /** Counts from 0 again, when the broker may expect another sequence than ours. */
  private synchronized void raiseEpoch() {
    writer.setEpoch(writer.getEpoch() + 1).setSequence(0);
  }

  private Subscription<StreamChunk> subscribe(ReadStreamRequest.Builder request) {
    connection.checkOpen();
    return new Subscription<>(new StreamFeed(connection, request.setName(name)));
  }

  private static final class StreamFeed
      extends Feed<ReadStreamRequest, ReadStreamResponse, StreamChunk> {
    private final ReadStreamRequest.Builder request;
    private boolean closed;

    StreamFeed(Connection connection, ReadStreamRequest.Builder request) {
      super(connection, StreamServiceGrpc.getReadStreamMethod(), request.getName().getPath());
      this.request = request;
    }

    @Override
    ReadStreamRequest request() {
      return request.build();
    }

    @Override
    boolean accept(ReadStreamResponse response, Collection<StreamChunk> items) {
      if (response.getNextOffset().isEmpty()) {
        return false;
      }
      request.setOffset(response.getNextOffset());
      closed = response.getClosed();
      items.add(new StreamChunk(response));
      return true;
    }

    @Override
    boolean mayEnd() {
      return closed || !request.getLive();
    }
  }
}
