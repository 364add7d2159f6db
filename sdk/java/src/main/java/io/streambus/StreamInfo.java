package io.streambus;

import io.streambus.v1.Lifetime;
import io.streambus.v1.StreamState;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * The state of a stream.
 *
 * @param contentType the type that it was created with
 * @param nextOffset its end
 * @param closed whether it is finished, and takes no more appends
 * @param ttl its time to live, if it has one
 * @param expiry when it expires, if that is fixed
 */
public record StreamInfo(
    String contentType,
    String nextOffset,
    boolean closed,
    Optional<Duration> ttl,
    Optional<Instant> expiry) {
  static StreamInfo of(StreamState state) {
    var lifetime = Optional.of(state.getLifetime());
    return new StreamInfo(
        state.getContentType(),
        state.getNextOffset(),
        state.getClosed(),
        lifetime
            .filter(Lifetime::hasTtlSeconds)
            .map(l -> Duration.ofSeconds(Integer.toUnsignedLong(l.getTtlSeconds()))),
        lifetime
            .filter(Lifetime::hasExpiresAtMs)
            .map(l -> Instant.ofEpochMilli(l.getExpiresAtMs())));
  }
}
