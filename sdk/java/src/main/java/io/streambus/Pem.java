package io.streambus;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/** Reads certificates and private keys from PEM files. */
final class Pem {
  private static final Pattern BLOCK =
      Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \\1-----", Pattern.DOTALL);
  private static final int SEQUENCE = 0x30;
  private static final int OCTET_STRING = 0x04;

  private Pem() {}

  static ChannelCredentials credentials(
      @Nullable Path ca, @Nullable Path certificate, @Nullable Path key) {
    Check.that(
        (certificate == null) == (key == null),
        "Only one of STREAMBUS_TLS_CERT and STREAMBUS_TLS_KEY is set; set both or neither");
    var credentials = TlsChannelCredentials.newBuilder();
    try {
      if (ca != null) {
        KeyStore store = emptyStore();
        for (Certificate authority : certificates(ca)) {
          store.setCertificateEntry("ca" + store.size(), authority);
        }
        var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store);
        credentials.trustManager(factory.getTrustManagers());
      }
      if (certificate != null) {
        var chain = certificates(certificate).toArray(Certificate[]::new);
        KeyStore store = emptyStore();
        store.setKeyEntry("client", privateKey(key, chain[0].getPublicKey()), new char[0], chain);
        var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, new char[0]);
        credentials.keyManager(factory.getKeyManagers());
      }
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalArgumentException("The TLS files can't be used: " + e.getMessage(), e);
    }
    return credentials.build();
  }

  static List<Certificate> certificates(Path file) {
    var found = new ArrayList<Certificate>();
    var block = BLOCK.matcher(read(file));
    try {
      while (block.find()) {
        if (block.group(1).endsWith("CERTIFICATE")) {
          var der = new ByteArrayInputStream(Base64.getMimeDecoder().decode(block.group(2)));
          found.add(CertificateFactory.getInstance("X.509").generateCertificate(der));
        }
      }
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      throw new IllegalArgumentException(file + " has a damaged certificate; copy it again", e);
    }
    Check.that(
        !found.isEmpty(), file + " has no certificate; use a PEM file with BEGIN CERTIFICATE");
    return found;
  }

  static PrivateKey privateKey(Path file, PublicKey partner) {
    var block =
        BLOCK
            .matcher(read(file))
            .results()
            .filter(b -> b.group(1).endsWith("PRIVATE KEY"))
            .findFirst()
            .orElse(null);
    Check.that(block != null, file + " has no private key; use a PEM file with BEGIN PRIVATE KEY");
    Check.that(
        !block.group().contains("ENCRYPTED"), file + " is encrypted; decrypt it with openssl pkey");
    try {
      byte[] der = Base64.getMimeDecoder().decode(block.group(2));
      byte[] pkcs8 = block.group(1).equals("PRIVATE KEY") ? der : toPkcs8(der, partner);
      return KeyFactory.getInstance(partner.getAlgorithm())
          .generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      throw new IllegalArgumentException(
          file + " has no valid " + partner.getAlgorithm() + " key; use the key of the certificate",
          e);
    }
  }

  /** Wraps a traditional RSA or EC key, which Java can't read, with the public key's algorithm. */
  private static byte[] toPkcs8(byte[] key, PublicKey partner) {
    byte[] info = partner.getEncoded();
    int start = 2 + (info[1] < 0 ? info[1] & 0x7f : 0);
    var content = new ByteArrayOutputStream();
    content.writeBytes(new byte[] {2, 1, 0}); // Version 0.
    content.writeBytes(Arrays.copyOfRange(info, start, start + 2 + info[start + 1]));
    content.writeBytes(der(OCTET_STRING, key));
    return der(SEQUENCE, content.toByteArray());
  }

  private static byte[] der(int tag, byte[] content) {
    var out = new ByteArrayOutputStream();
    out.write(tag);
    if (content.length > 0xff) {
      out.write(0x82);
      out.write(content.length >> 8);
    } else if (content.length > 0x7f) {
      out.write(0x81);
    }
    out.write(content.length);
    out.writeBytes(content);
    return out.toByteArray();
  }

  private static String read(Path file) {
    try {
      // PEM is ASCII, so UTF-16 only adds zero bytes. A byte order mark lies outside the blocks.
      return Files.readString(file, ISO_8859_1).replace("\0", "");
    } catch (IOException e) {
      throw new IllegalArgumentException(
          file + " can't be read; check the path and its permissions", e);
    }
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    return store;
  }
}
