package io.streambus;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.streambus.v1.Record;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** An immutable record to send. It copies arrays, and encodes text as UTF-8. */
public final class NewRecord {
  final Record wire;

  private NewRecord(Record.Builder wire) {
    this.wire = wire.build();
  }

  /** Returns a record without a key. */
  public static NewRecord of(String value) {
    return of(null, value);
  }

  /** Returns a record without a key. */
  public static NewRecord of(byte[] value) {
    return of(null, value);
  }

  /** Returns a record whose key chooses its partition. A null value makes it a tombstone. */
  public static NewRecord of(@Nullable String key, @Nullable String value) {
    var wire = Record.newBuilder();
    if (key != null) {
      wire.setKey(ByteString.copyFromUtf8(key));
    }
    return new NewRecord(value == null ? wire : wire.setValue(ByteString.copyFromUtf8(value)));
  }

  /** Returns a record whose key chooses its partition. A null value makes it a tombstone. */
  public static NewRecord of(byte @Nullable [] key, byte @Nullable [] value) {
    var wire = Record.newBuilder();
    if (key != null) {
      wire.setKey(ByteString.copyFrom(key));
    }
    return new NewRecord(value == null ? wire : wire.setValue(ByteString.copyFrom(value)));
  }

  /** Returns a copy with this key. */
  public NewRecord withKey(String key) {
    return new NewRecord(wire.toBuilder().setKey(ByteString.copyFromUtf8(key)));
  }

  /** Returns a copy with one more header. */
  public NewRecord withHeader(String name, String value) {
    return withHeader(name, value.getBytes(UTF_8));
  }

  /** Returns a copy with one more header. */
  public NewRecord withHeader(String name, byte @Nullable [] value) {
    var header = io.streambus.v1.Header.newBuilder().setKey(name);
    if (value != null) {
      header.setValue(ByteString.copyFrom(value));
    }
    return new NewRecord(wire.toBuilder().addHeaders(header));
  }

  /** Returns a copy that goes to this partition, whatever its key. */
  public NewRecord withPartition(int partition) {
    return new NewRecord(wire.toBuilder().setPartition(Check.atLeast("partition", partition, 0)));
  }

  /** Returns a copy with this time instead of the broker's. */
  public NewRecord withTimestamp(Instant timestamp) {
    return new NewRecord(
        wire.toBuilder().setTimestampMs(Check.epochMillis("timestamp", timestamp)));
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof NewRecord record && wire.equals(record.wire);
  }

  @Override
  public int hashCode() {
    return wire.hashCode();
  }

  @Override
  public String toString() {
    return "NewRecord[" + wire.getValue().size() + " bytes]";
  }
}
