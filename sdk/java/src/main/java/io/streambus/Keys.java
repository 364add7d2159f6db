package io.streambus;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import io.streambus.v1.GetKeyRequest;
import io.streambus.v1.KeyServiceGrpc;
import io.streambus.v1.ListKeysRequest;
import io.streambus.v1.ListKeysResponse;
import io.streambus.v1.PutKeyRequest;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * A topic with a key index, as a table; see docs/using/keys.md. A write whose condition doesn't
 * hold fails with {@code KEY_CHANGED}. After the code {@code UNAVAILABLE} or {@code
 * DEADLINE_EXCEEDED}, read the key before you repeat a write. Writing a null value deletes the key.
 */
public final class Keys {
  private final Connection connection;
  private final String topic;

  Keys(Connection connection, String topic) {
    this.connection = connection;
    this.topic = requireNonNull(topic, "topic");
  }

  /** Reads the latest record of a key, if the key has a value. */
  public CompletableFuture<Optional<StoredRecord>> get(String key) {
    return get(key.getBytes(UTF_8));
  }

  /** Reads the latest record of a key, if the key has a value. */
  public CompletableFuture<Optional<StoredRecord>> get(byte[] key) {
    var request = GetKeyRequest.newBuilder().setTopic(topic).setKey(ByteString.copyFrom(key));
    return connection
        .call(KeyServiceGrpc.getGetKeyMethod(), request.build())
        .thenApply(answer ->
            answer.hasRecord()
                ? Optional.of(new StoredRecord(answer.getRecord()))
                : Optional.empty());
  }

  /** Sets the record's key to its value. */
  public CompletableFuture<Receipt> put(NewRecord record) {
    return write(record, PutKeyRequest.newBuilder());
  }

  /** Writes only if the key has no value. */
  public CompletableFuture<Receipt> putIfAbsent(NewRecord record) {
    return write(record, PutKeyRequest.newBuilder().setIfExists(false));
  }

  /** Writes only if the key has a value. */
  public CompletableFuture<Receipt> replace(NewRecord record) {
    return write(record, PutKeyRequest.newBuilder().setIfExists(true));
  }

  /** Writes only if the key's latest record still has this offset. */
  public CompletableFuture<Receipt> replace(NewRecord record, long expectedOffset) {
    Check.atLeast("expectedOffset", expectedOffset, 0);
    return write(record, PutKeyRequest.newBuilder().setIfOffset(expectedOffset));
  }

  /** Deletes a key by writing a tombstone. */
  public CompletableFuture<Receipt> delete(String key) {
    return put(NewRecord.of(key, null));
  }

  /** Lists the latest record of each key with this prefix. It blocks to fetch each page. */
  public Stream<StoredRecord> list(String prefix) {
    return list(prefix.getBytes(UTF_8));
  }

  /** Lists the latest record of each key with this prefix. It blocks to fetch each page. */
  public Stream<StoredRecord> list(byte[] prefix) {
    var request =
        ListKeysRequest.newBuilder().setTopic(topic).setPrefix(ByteString.copyFrom(prefix));
    return Stream.iterate(
            fetch(request),
            Objects::nonNull,
            page -> page.getNext().isEmpty() ? null : fetch(request.setAfter(page.getNext())))
        .flatMap(page -> page.getRecordsList().stream())
        .map(StoredRecord::new);
  }

  private ListKeysResponse fetch(ListKeysRequest.Builder request) {
    return Futures.await(connection.call(KeyServiceGrpc.getListKeysMethod(), request.build()));
  }

  private CompletableFuture<Receipt> write(NewRecord record, PutKeyRequest.Builder request) {
    Check.that(record.wire.hasKey(), "The record has no key; use NewRecord.of(key, value)");
    request.setTopic(topic).setRecord(record.wire);
    var call =
        new UnaryCall<>(connection, KeyServiceGrpc.getPutKeyMethod(), request.build())
            .atMostOnce()
            .metadata(connection.tracing.activeContext());
    return connection
        .track(call::start)
        .thenApply(answer -> new Receipt(answer.getPartition(), answer.getOffset()));
  }
}
