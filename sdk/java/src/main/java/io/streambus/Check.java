package io.streambus;

import java.time.Duration;
import java.time.Instant;

/** Checks arguments. Protobuf would send a negative number as a huge unsigned one. */
final class Check {
  private Check() {}

  static void that(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }

  static int atLeast(String name, int value, int min) {
    return (int) atLeast(name, (long) value, min);
  }

  static long atLeast(String name, long value, long min) {
    if (value < min) {
      throw new IllegalArgumentException(name + " is " + value + "; use " + min + " or more");
    }
    return value;
  }

  static <T extends Comparable<? super T>> T between(String name, T value, T min, T max) {
    if (value.compareTo(min) < 0 || value.compareTo(max) > 0) {
      throw new IllegalArgumentException(name + " is " + value + "; use " + min + " to " + max);
    }
    return value;
  }

  static int millis(String name, Duration value) {
    return (int) between(name, value, Duration.ofMillis(1), Duration.ofDays(24)).toMillis();
  }

  static long epochMillis(String name, Instant value) {
    return between(name, value, Instant.EPOCH, Instant.ofEpochMilli((1L << 53) - 1)).toEpochMilli();
  }
}
