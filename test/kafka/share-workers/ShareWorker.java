import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Does what each job's value says, and prints each delivery and each acceptance that the broker has confirmed. */
public class ShareWorker {
  public static void main(String[] args) {
    String name = System.getenv("KAFKA_GROUP");
    Map<String, Object> config = Map.of("bootstrap.servers", System.getenv("KAFKA_BROKERS"), "group.id", name,
      "share.acknowledgement.mode", "explicit");
    var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(name));
    var renewed = new HashSet<String>();
    while (true) {
      var accepted = new HashMap<String, TopicPartition>();
      for (var job : consumer.poll(Duration.ofMillis(100))) {
        short count = job.deliveryCount().orElseThrow();
        String value = job.value();
        // The next poll returns a renewed job again.
        if (value.startsWith("slow") && renewed.add(value)) {
          consumer.acknowledge(job, AcknowledgeType.RENEW);
          continue;
        }
        System.out.println("got " + value + " " + count);
        if (value.startsWith("bad")) consumer.acknowledge(job, AcknowledgeType.REJECT);
        else if (value.startsWith("poison") || (value.startsWith("flaky") && count == 1)) consumer.acknowledge(job, AcknowledgeType.RELEASE);
        else {
          consumer.acknowledge(job, AcknowledgeType.ACCEPT);
          accepted.put(value + " " + count, new TopicPartition(name, job.partition()));
        }
      }
      consumer.commitSync().forEach((partition, error) -> accepted.forEach((value, place) -> {
        if (error.isEmpty() && place.equals(partition.topicPartition())) System.out.println("done " + value);
      }));
    }
  }
}
