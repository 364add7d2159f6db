// Schemas writes and reads an Avro record with Confluent's serializer, which needs neither cgo nor librdkafka.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"

	streambus "streambus.example/streambus.git/sdk/go"
)

// An Order gives the schema its name and fields.
type Order struct {
	ID    string `avro:"id"`
	Cents int64  `avro:"cents"`
}

func main() {
	ctx, topic := context.Background(), "orders-avro"
	registryURL := cmp.Or(os.Getenv("STREAMBUS_TEST_REGISTRY"), "http://localhost:9400/v1/registry")
	client := must(streambus.Connect(ctx, cmp.Or(os.Getenv("STREAMBUS_TEST_SERVER"), "localhost:10400")))
	defer client.Close()
	check(client.Admin().CreateTopic(ctx, streambus.TopicSpec{Name: topic, IfNotExists: true}))

	registry := must(schemaregistry.NewClient(schemaregistry.NewConfig(registryURL)))
	serializer := must(avrov2.NewSerializer(registry, serde.ValueSerde, avrov2.NewSerializerConfig()))
	value := must(serializer.Serialize(topic, &Order{ID: "a-1", Cents: 1250}))
	place := must(client.Send(ctx, topic, streambus.Record{Value: value}))

	deserializer := must(avrov2.NewDeserializer(registry, serde.ValueSerde, avrov2.NewDeserializerConfig()))
	from := streambus.FromOffsets(map[int]int64{place.Partition: place.Offset})
	for r, err := range client.Subscribe(ctx, topic, from, streambus.UntilEnd()) {
		check(err)
		var order Order
		check(deserializer.DeserializeInto(topic, r.Value, &order))
		fmt.Println(order.ID, order.Cents)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
