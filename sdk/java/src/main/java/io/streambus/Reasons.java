package io.streambus;

import static java.lang.System.Logger.Level.WARNING;

import java.util.ArrayDeque;
import java.util.List;

/** Describes what a handler has thrown. The exception's own methods may fail, too. */
final class Reasons {
  private static final int MAX_LENGTH = 1000;
  private static final int MAX_CAUSES = 20;

  private Reasons() {}

  /** Includes the causes and suppressed exceptions that the error's own text leaves out. */
  static String of(Throwable error) {
    var reason = new StringBuilder();
    var rest = new ArrayDeque<>(List.of(error));
    for (int seen = 0; seen < MAX_CAUSES && !rest.isEmpty(); seen++) {
      Throwable next = rest.remove();
      String text = next.getClass().getName();
      try {
        rest.addAll(List.of(next.getSuppressed()));
        if (next.getCause() != null) {
          rest.addFirst(next.getCause());
        }
        text = next.toString().isBlank() ? text : next.toString();
      } catch (Throwable e) {
        // The class has to do.
      }
      if (reason.indexOf(text) < 0) {
        reason.append(seen == 0 ? "" : "; from ").append(text);
      }
    }
    if (reason.length() > MAX_LENGTH) {
      boolean splitsPair = Character.isHighSurrogate(reason.charAt(MAX_LENGTH - 1));
      reason.setLength(splitsPair ? MAX_LENGTH - 1 : MAX_LENGTH);
    }
    return reason.toString();
  }

  static void log(String what, Throwable error) {
    try {
      Connection.LOG.log(WARNING, what, error);
    } catch (Throwable e) {
      // The broker still gets the reason, and the other handlers go on.
    }
  }
}
