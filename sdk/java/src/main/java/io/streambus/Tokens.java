package io.streambus;

import static java.util.Objects.requireNonNull;

import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Keeps the last result of the program's token function. An empty token means none. */
final class Tokens {
  private static final Pattern PADDING = Pattern.compile("(?U)^[\\s\\x{FEFF}]+|[\\s\\x{FEFF}]+$");

  private final Supplier<String> source;
  private final @Nullable Address exposed;
  private volatile String current;

  /** If {@code exposed} is set, it is an address that must not receive a token. */
  Tokens(Supplier<String> source, @Nullable Address exposed) {
    this.source = source;
    this.exposed = exposed;
    current = ask();
  }

  String current() {
    return current;
  }

  /** Returns whether there is now a token other than the refused one. */
  synchronized boolean renew(String refused) {
    if (current.equals(refused)) {
      current = ask();
    }
    return !current.equals(refused);
  }

  private String ask() {
    String token = PADDING.matcher(requireNonNull(source.get(), "token")).replaceAll("");
    Check.that(
        token.matches("[ -~]*"),
        "The token has a line break or a character outside ASCII; copy it again");
    Check.that(
        token.isEmpty() || exposed == null,
        "The token would reach " + exposed + " unencrypted; use https://, or allowInsecureToken()");
    return token;
  }
}
