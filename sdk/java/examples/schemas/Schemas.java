import io.streambus.NewRecord;
import io.streambus.NewTopic;
import io.streambus.Receipt;
import io.streambus.Start;
import io.streambus.StreamBus;
import java.io.IOException;
import java.util.Map;
import org.apache.flink.avro.shaded.org.apache.avro.SchemaBuilder;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecordBuilder;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroDeserializationSchema;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroSerializationSchema;

/** Writes an Avro record and reads it back. Pass the gRPC address and the registry's URL. */
public class Schemas {
  private static final String TOPIC = "orders-avro";

  public static void main(String[] args) throws IOException {
    String registry = args[1];
    var schema =
        SchemaBuilder.record("Order").fields().requiredString("id").requiredInt("cents").endRecord();
    // The serializer registers the schema with its first record.
    var serializer =
        ConfluentRegistryAvroSerializationSchema.forGeneric(TOPIC + "-value", schema, registry);
    var deserializer = ConfluentRegistryAvroDeserializationSchema.forGeneric(schema, registry);

    try (var client = StreamBus.connect(args[0])) {
      client.admin().createTopicIfAbsent(NewTopic.of(TOPIC)).join();
      var order = new GenericRecordBuilder(schema).set("id", "a-1").set("cents", 1250).build();
      Receipt receipt = client.send(TOPIC, NewRecord.of(serializer.serialize(order))).join();

      var start = Start.offsets(Map.of(receipt.partition(), receipt.offset()));
      try (var records =
          client.subscription(TOPIC).partitions(receipt.partition()).from(start).open()) {
        var read = deserializer.deserialize(records.iterator().next().value());
        System.out.println(read.get("id") + " " + read.get("cents"));
      }
    }
  }
}
