package io.streambus;

import io.streambus.v1.Record;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** An immutable record from the broker. */
public sealed class StoredRecord permits ReceivedRecord {
  private final Record wire;

  StoredRecord(Record wire) {
    this.wire = wire;
  }

  /** Returns a copy of the key, or null if there is none. */
  public byte @Nullable [] key() {
    return wire.hasKey() ? wire.getKey().toByteArray() : null;
  }

  /** Returns the key as UTF-8 text, or null if there is none. */
  public @Nullable String keyText() {
    return wire.hasKey() ? wire.getKey().toStringUtf8() : null;
  }

  /** Returns a copy of the value, or null for a tombstone. */
  public byte @Nullable [] value() {
    return wire.hasValue() ? wire.getValue().toByteArray() : null;
  }

  /** Returns the value as UTF-8 text, or null for a tombstone. */
  public @Nullable String text() {
    return wire.hasValue() ? wire.getValue().toStringUtf8() : null;
  }

  /** Returns all headers, in order. */
  public List<Header> headers() {
    return wire.getHeadersList().stream().map(Header::new).toList();
  }

  /** Returns the text of the last header with this name. */
  public Optional<String> header(String name) {
    for (int i = wire.getHeadersCount() - 1; i >= 0; i--) {
      if (wire.getHeaders(i).getKey().equals(name)) {
        return Optional.ofNullable(new Header(wire.getHeaders(i)).text());
      }
    }
    return Optional.empty();
  }

  /** Returns the time that the producer or the broker gave the record. */
  public Instant timestamp() {
    return Instant.ofEpochMilli(wire.getTimestampMs());
  }

  /** Returns the record's offset in its partition. */
  public long offset() {
    return wire.hasOrigin() ? wire.getOrigin().getOffset() : wire.getOffset();
  }

  @Override
  public String toString() {
    return "offset " + offset();
  }
}
