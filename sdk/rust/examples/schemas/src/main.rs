//! Writes an Avro record and reads it back, with its schema in the broker's registry.

use std::env;

use futures_util::TryStreamExt;
use schema_registry_converter::async_impl::avro::{AvroDecoder, AvroEncoder};
use schema_registry_converter::async_impl::schema_registry::SrSettings;
use schema_registry_converter::schema_registry_common::{SchemaType, SubjectNameStrategy, SuppliedSchema};
use serde::{Deserialize, Serialize};
use streambus::{Record, Start};

const TOPIC: &str = "orders-avro";
const SCHEMA: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "string"},
    {"name": "cents", "type": "long"}
]}"#;

#[derive(Serialize, Deserialize)]
struct Order {
    id: String,
    cents: i64,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let server = env::var("STREAMBUS_TEST_SERVER").unwrap_or("localhost:10400".into());
    let registry = env::var("STREAMBUS_TEST_REGISTRY").unwrap_or("http://localhost:9400/v1/registry".into());
    let client = streambus::connect(server).await?;
    client.admin().ensure_topic(TOPIC).await?;

    // Keep the encoder and the decoder, because they cache schemas.
    let registry = SrSettings::new(registry);
    let (encoder, decoder) = (AvroEncoder::new(registry.clone()), AvroDecoder::new(registry));

    // The encoder registers the schema for the subject `orders-avro-value`.
    let schema = SuppliedSchema::new(None, SchemaType::Avro, SCHEMA.into());
    let subject = SubjectNameStrategy::TopicNameStrategyWithSchema(TOPIC.into(), false, schema);
    let value = encoder.encode_struct(Order { id: "a-1".into(), cents: 1250 }, &subject).await?;
    let place = client.send(TOPIC, Record::new(value)).await?;

    let start = Start::Offsets([(place.partition, place.offset)].into());
    let mut records = client.subscription(TOPIC).partitions([place.partition]).start(start).open().await?;
    if let Some(record) = records.try_next().await? {
        let order: Order = apache_avro::from_value(&decoder.decode(record.value.as_deref()).await?.value)?;
        println!("{} {}", order.id, order.cents);
    }
    Ok(())
}
