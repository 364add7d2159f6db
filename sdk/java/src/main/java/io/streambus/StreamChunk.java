package io.streambus;

import com.google.protobuf.ByteString;
import io.streambus.v1.ReadStreamResponse;
import java.util.List;

/** A piece of a stream. It may be empty, and report only the stream's state. */
public final class StreamChunk {
  private final ReadStreamResponse wire;

  StreamChunk(ReadStreamResponse wire) {
    this.wire = wire;
  }

  /** Returns the content of a stream of bytes. A chunk may end within a character. */
  public byte[] bytes() {
    return ByteString.copyFrom(wire.getPartsList()).toByteArray();
  }

  /** Returns the messages of a JSON stream. */
  public List<String> messages() {
    return wire.getPartsList().stream().map(ByteString::toStringUtf8).toList();
  }

  /** Returns the offset at which a later reader can continue. */
  public String nextOffset() {
    return wire.getNextOffset();
  }

  /** Returns whether the reader has caught up with the writers. */
  public boolean upToDate() {
    return wire.getUpToDate();
  }

  /** Returns whether this is the end of a finished stream. */
  public boolean closed() {
    return wire.getClosed();
  }
}
