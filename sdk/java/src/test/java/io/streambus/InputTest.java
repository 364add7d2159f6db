package io.streambus;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PublicKey;
import java.security.Signature;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class InputTest {
  @TempDir Path folder;

  private static void assertRefused(String expected, Executable action) {
    String message = assertThrows(IllegalArgumentException.class, action).getMessage();
    assertTrue(message.contains(expected), message);
  }

  @Test
  void userAgentHasThePackagesVersion() {
    assertEquals(Connection.VERSION, System.getProperty("project.version"));
  }

  @Test
  void parsesAddresses() {
    assertEquals(
        "[a:10400, b:1, [::1]:2]", Address.parseAll("a, HTTPS://b:1/ ,[::1]:2").toString());
    var addresses = Address.parseAll("localhost,127.0.0.9,[::1],127.example,127.0.0.999,[1::1]");
    assertEquals(addresses.subList(0, 3), addresses.stream().filter(Address::isLoopback).toList());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "ws://a:9400", "a:0", "a:70000", "a:-1", "a:99999999999", "a/b", "::1"})
  void refusesAddress(String address) {
    assertRefused(address, () -> Address.parseAll(address));
  }

  @Test
  void refusesNames() {
    for (String name : List.of("", " ", "é", "a\nb", "a".repeat(65))) {
      assertRefused("name is \"" + name, () -> StreamBus.builder("localhost").name(name));
    }
  }

  @Test
  void refusesNumbersThatWouldWrap() {
    assertRefused("partition is -1", () -> NewRecord.of("a").withPartition(-1));
    assertRefused("timestamp is", () -> NewRecord.of("a").withTimestamp(Instant.MAX));
    assertRefused("age is PT-1S", () -> Start.ago(Duration.ofSeconds(-1)));
    assertRefused("offset is -2", () -> Start.offsets(Map.of(0, -2L)));
    assertRefused(
        "is PT1200H", () -> StreamBus.builder("localhost").callTimeout(Duration.ofDays(50)));
  }

  @Test
  void trimsRenewsAndGuardsTokens() {
    var tokens = new Tokens(List.of("\uFEFF old\r\n", "old", "new").iterator()::next, null);
    assertEquals("old", tokens.current());
    assertFalse(tokens.renew("old"));
    assertTrue(tokens.renew("old"));
    assertTrue(tokens.renew("old"));
    assertRefused("line break", () -> new Tokens(() -> "a\nb", null));
    assertRefused("a:1 unencrypted", () -> new Tokens(() -> "secret", new Address("", "a", 1)));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "rsa:2048",
        "ec -pkeyopt ec_paramgen_curve:P-256",
        "ec -pkeyopt ec_paramgen_curve:P-384"
      })
  void readsPemFilesInEveryForm(String algorithm) throws Exception {
    openssl("req -x509 -nodes -subj /CN=test -keyout key -out crt -newkey " + algorithm);
    openssl("pkey -in key -traditional -out old");
    openssl("pkey -in key -aes128 -passout pass:secret -out locked");
    var chain = Pem.certificates(folder.resolve("crt"));
    PublicKey partner = chain.get(0).getPublicKey();
    for (String key : List.of("key", "old")) {
      String both = Files.readString(folder.resolve(key)) + Files.readString(folder.resolve("crt"));
      for (String charset : List.of("UTF-8", "UTF-16LE", "UTF-16BE")) {
        Path file =
            Files.writeString(
                folder.resolve("both"),
                "\uFEFF" + both.replace("\n", "\r\n"),
                Charset.forName(charset));
        assertEquals(chain, Pem.certificates(file));
        var signature =
            Signature.getInstance(
                algorithm.startsWith("rsa") ? "SHA256withRSA" : "SHA256withECDSA");
        signature.initSign(Pem.privateKey(file, partner));
        byte[] signed = signature.sign();
        signature.initVerify(partner);
        assertTrue(signature.verify(signed));
      }
    }
    assertRefused("locked is encrypted", () -> Pem.privateKey(folder.resolve("locked"), partner));
    assertRefused("key has no certificate", () -> Pem.certificates(folder.resolve("key")));
    assertRefused("missing can't be read", () -> Pem.certificates(folder.resolve("missing")));
  }

  private void openssl(String arguments) throws Exception {
    var process =
        new ProcessBuilder(("openssl " + arguments).split(" ", -1))
            .directory(folder.toFile())
            .start();
    String errors = new String(process.getErrorStream().readAllBytes(), UTF_8);
    assertEquals(0, process.waitFor(), errors);
  }
}
