import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The soak's client in Java. load.ts describes its lines. It has the library's default settings. */
public class Probe {
  public static void main(String[] args) throws IOException {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    Map<String, Object> login = Map.of(
        "bootstrap.servers", args[0],
        "security.protocol", "SASL_SSL",
        "ssl.truststore.type", "PEM",
        "ssl.truststore.location", System.getenv("STREAMBUS_TLS_CA"),
        "sasl.mechanism", "SCRAM-SHA-512",
        "sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=shop password=\""
            + System.getenv("STREAMBUS_TOKEN") + "\";",
        "enable.metrics.push", false);
    new Thread(() -> consume(login, args[1])).start();
    produce(login, args[1]);
  }

  private static void produce(Map<String, Object> login, String topic) throws IOException {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (var producer = new KafkaProducer<>(login, new StringSerializer(), new StringSerializer())) {
      int count = 0;
      for (String text = input.readLine(); text != null; text = input.readLine()) {
        int line = count++;
        String[] words = text.split(" ");
        producer.send(new ProducerRecord<>(topic, words[0], words[1]), (place, error) -> System.out.println(
            error == null
                ? "stored " + line + " " + place.partition() + " " + place.offset()
                : "failed " + line + " " + error.getClass().getSimpleName()));
      }
    }
  }

  private static void consume(Map<String, Object> login, String topic) {
    var settings = new HashMap<>(login);
    settings.putAll(Map.of("group.id", topic, "auto.offset.reset", "earliest"));
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (true) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          String place = topic + " " + record.partition() + " " + record.offset();
          System.out.println("end " + place + " 1 " + record.value());
        }
      }
    }
  }
}
