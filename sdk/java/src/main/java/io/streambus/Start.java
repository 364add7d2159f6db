package io.streambus;

import io.streambus.v1.Offsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;

/** Where reading begins. */
public final class Start {
  final io.streambus.v1.Start wire;

  private Start(io.streambus.v1.Start.Builder wire) {
    this.wire = wire.build();
  }

  /** Begins at the oldest record. */
  public static Start earliest() {
    return new Start(io.streambus.v1.Start.newBuilder());
  }

  /** Begins after the newest record. */
  public static Start latest() {
    return of("latest");
  }

  /** Begins at the first record of this time or later. */
  public static Start at(Instant time) {
    return of(Instant.ofEpochMilli(Check.epochMillis("time", time)).toString());
  }

  /** Begins at the first record that is at most this old, by the broker's clock. */
  public static Start ago(Duration age) {
    return of(
        "-" + Check.between("age", age, Duration.ZERO, Duration.ofDays(36_500)).toMillis() + "ms");
  }

  /** Begins as {@code from} does in the HTTP API: {@code -15m}, {@code -10} or a resume token. */
  public static Start of(String from) {
    return new Start(io.streambus.v1.Start.newBuilder().setFrom(from));
  }

  /** Begins at these offsets, by partition. Other partitions begin at their oldest record. */
  public static Start offsets(Map<Integer, Long> next) {
    var offsets = Offsets.newBuilder();
    next.forEach((partition, offset) ->
        offsets.putNext(
            Check.atLeast("partition", partition, 0), Check.atLeast("offset", offset, 0)));
    return new Start(io.streambus.v1.Start.newBuilder().setOffsets(offsets));
  }
}
