package io.streambus;

import org.jspecify.annotations.Nullable;

/** A header of a record. Several headers may have the same name. */
public final class Header {
  private final io.streambus.v1.Header wire;

  Header(io.streambus.v1.Header wire) {
    this.wire = wire;
  }

  /** Returns the name. */
  public String name() {
    return wire.getKey();
  }

  /** Returns a copy of the value, or null if there is none. */
  public byte @Nullable [] value() {
    return wire.hasValue() ? wire.getValue().toByteArray() : null;
  }

  /** Returns the value as UTF-8 text, or null if there is none. */
  public @Nullable String text() {
    return wire.hasValue() ? wire.getValue().toStringUtf8() : null;
  }

  @Override
  public String toString() {
    return name() + "=" + text();
  }
}
