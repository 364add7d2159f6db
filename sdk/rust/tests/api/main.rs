//! Tests the public API against the broker at `STREAMBUS_TEST_SERVER`. The tests in test/sdk add outages and TLS.

mod client;
mod groups;
mod outages;
mod queues;
mod records;
mod resources;
#[cfg(feature = "opentelemetry")]
mod tracing;
mod transactions;

use std::io::Write;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt};
use streambus::{Client, Consumer, NewTopic, Received, Record, Result, Subscription};

fn server() -> String {
    std::env::var("STREAMBUS_TEST_SERVER").expect("set STREAMBUS_TEST_SERVER to a broker's gRPC address")
}

/// Connects, and creates a topic. Tests use its name for their group and transactional id, too.
async fn setup(partitions: u32) -> Result<(Client, String)> {
    // The test's runtime drops this task, unless the test hangs.
    tokio::spawn(async {
        tokio::time::sleep(Duration::from_secs(120)).await;
        let _ = writeln!(std::io::stderr(), "the test {:?} hangs", std::thread::current().name());
        std::process::exit(1);
    });
    let client = streambus::connect(server()).await?;
    let topic = format!("rust-{:x}", fastrand::u64(..));
    client.admin().create_topic(NewTopic::new(&topic).partitions(partitions)).await?;
    Ok((client, topic))
}

async fn fill(client: &Client, topic: &str, partition: u32, values: &[&'static str]) -> Result<()> {
    for &value in values {
        client.enqueue(topic, Record::new(value).partition(partition)).await?;
    }
    client.flush().await
}

fn text(record: Received) -> String {
    record.text().unwrap().into()
}

async fn all(subscription: Subscription) -> Result<Vec<String>> {
    subscription.until_end().open().await?.map_ok(text).try_collect().await
}

async fn first(count: usize, subscription: Subscription) -> Result<Vec<String>> {
    subscription.open().await?.take(count).map_ok(text).try_collect().await
}

fn consumer(client: &Client, topic: &str) -> Consumer {
    client.consumer(topic, [topic]).attempts(2).backoff(Duration::ZERO, Duration::ZERO)
}

async fn committed(client: &Client, topic: &str) -> Result<Option<i64>> {
    let group = client.admin().describe_group(topic).await?;
    Ok(group.partitions.iter().find(|lag| lag.topic == topic).unwrap().committed_offset)
}
