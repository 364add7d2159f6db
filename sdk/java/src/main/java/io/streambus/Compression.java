package io.streambus;

/** How messages are compressed between the client and the broker. */
public enum Compression {
  /** No compression, which is the default. */
  NONE,
  /** The gzip compression of gRPC. It saves bandwidth, and costs processor time on both sides. */
  GZIP
}
