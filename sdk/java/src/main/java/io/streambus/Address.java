package io.streambus;

import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The address of a broker. The scheme is empty if the program named none. */
record Address(String scheme, String host, int port) {
  private static final Pattern FORM =
      Pattern.compile("(?:(https?)://)?([\\w.-]+|\\[[\\p{XDigit}:.]+])(?::(\\d{1,5}))?/?");
  private static final Pattern LOOPBACK =
      Pattern.compile("localhost|127(\\.(25[0-5]|(2[0-4]|1\\d|[1-9]?)\\d)){3}|\\[[0:]+:0*1]");

  static List<Address> parseAll(String servers) {
    return Stream.of(servers.split(",", -1)).map(String::strip).map(Address::parse).toList();
  }

  static Optional<Address> tryParse(String text) {
    try {
      return Optional.of(parse(text));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  private static Address parse(String text) {
    var match = FORM.matcher(text.toLowerCase(Locale.ROOT));
    Check.that(
        match.matches(),
        "The address \""
            + text
            + "\" is invalid; use HOST, HOST:PORT, [IPV6]:PORT or https://HOST:PORT");
    int port = match.group(3) == null ? 10400 : Integer.parseInt(match.group(3));
    Check.between("The port of " + text, port, 1, 65535);
    return new Address(Objects.toString(match.group(1), ""), match.group(2), port);
  }

  Address withoutScheme() {
    return new Address("", host, port);
  }

  boolean isLoopback() {
    return LOOPBACK.matcher(host).matches();
  }

  @Override
  public String toString() {
    return host + ":" + port;
  }
}
