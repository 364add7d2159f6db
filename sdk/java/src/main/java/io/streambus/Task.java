package io.streambus;

/** A call into the program, which may throw anything. */
interface Task {
  void run() throws Exception;
}
