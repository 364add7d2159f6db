//! The driver for the behaviour test that all SDKs share; see test/sdk/README.md.

mod queues;
mod telemetry;

use std::process::ExitCode;
use std::time::{Duration, Instant, UNIX_EPOCH};
use std::{env, fmt, fs, future, io, thread};

use futures_util::{StreamExt, TryStreamExt};
use streambus::{
    Bytes, Client, Compression, Consumer, HandlerError, Rebalance, Receipt, Received, Record, Result, Start,
};
use tokio::runtime::Builder;
use tokio::sync::mpsc;

fn main() -> ExitCode {
    let is_single = is_set("DRIVER_ONE_THREAD", "on");
    let mut runtime = if is_single { Builder::new_current_thread() } else { Builder::new_multi_thread() };
    runtime.enable_all().build().expect("a runtime starts").block_on(report())
}

async fn report() -> ExitCode {
    let provider = telemetry::install();
    let arguments: Vec<_> = env::args().skip(1).collect();
    let result = run(&arguments.iter().map(String::as_str).collect::<Vec<_>>()).await;
    if let Some(Err(error)) = provider.map(|provider| provider.shutdown()) {
        eprintln!("{error}");
    }
    let Err(error) = result else { return ExitCode::SUCCESS };
    eprintln!("{error}");
    println!("error {}", error.name());
    ExitCode::FAILURE
}

async fn run(arguments: &[&str]) -> Result<()> {
    let &[command, servers, ref rest @ ..] = arguments else { usage() };
    let client = &connect(servers).await?;
    match (command, rest) {
        ("produce", [topic]) => produce(client, topic).await,
        ("subscribe", [topic]) => subscribe(client, topic).await,
        ("consume", [group, topic, dead, work_ms]) => {
            consume(client, consumer(client, group, topic, dead), number(work_ms)).await
        }
        ("consume-batches", [group, topic, dead, max]) => {
            consume_batches(consumer(client, group, topic, dead).max_batch_records(number(max))).await
        }
        ("add", [queue]) => queues::add(client, queue).await,
        ("redrive", [queue, filter]) => queues::redrive(client.queue(*queue), filter).await,
        ("work", [queue, concurrency, timeout_ms]) => {
            queues::work(client, queue, number(concurrency), number(timeout_ms)).await
        }
        ("iterate", [group, topic]) => iterate(consumer(client, group, topic, "")).await,
        ("transform", [group, topic, dead, to, id]) => {
            transform(client, consumer(client, group, topic, dead), to, id).await
        }
        ("bench", [topic, count, bytes]) => bench(client, topic, number(count), number(bytes)).await,
        _ => usage(),
    }
}

async fn connect(servers: &str) -> Result<Client> {
    let mut builder = Client::builder(servers).discovery(!is_set("DRIVER_DISCOVERY", "off"));
    if let Some(path) = env::var_os("DRIVER_TOKEN_FILE") {
        builder = builder.token_with(move || future::ready(fs::read_to_string(&path)));
    }
    if let Ok(name) = env::var("DRIVER_NAME") {
        builder = builder.name(name);
    }
    if let Some(timeout) = duration("DRIVER_CONNECT_TIMEOUT_MS") {
        builder = builder.connect_timeout(timeout);
    }
    if let Some(timeout) = duration("DRIVER_SEND_TIMEOUT_MS") {
        builder = builder.send_timeout(timeout);
    }
    if is_set("DRIVER_COMPRESSION", "gzip") {
        builder = builder.compression(Compression::Gzip);
    }
    builder.connect().await
}

fn is_set(name: &str, value: &str) -> bool {
    env::var(name).is_ok_and(|actual| actual == value)
}

fn duration(name: &str) -> Option<Duration> {
    env::var(name).ok().map(|ms| Duration::from_millis(number(&ms)))
}

fn start() -> Start {
    duration("DRIVER_FROM_MS").map_or(Start::Earliest, |since| Start::At(UNIX_EPOCH + since))
}

fn usage() -> ! {
    eprintln!("test/sdk/README.md lists the driver's arguments");
    std::process::exit(2)
}

fn number<T: std::str::FromStr>(text: &str) -> T {
    text.parse().unwrap_or_else(|_| usage())
}

fn input() -> mpsc::Receiver<String> {
    let (sender, receiver) = mpsc::channel(64);
    thread::spawn(move || io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.blocking_send(line)));
    receiver
}

async fn end_of_input() {
    let mut lines = input();
    while lines.recv().await.is_some() {}
}

/// With `DRIVER_CLOSE_MS`, it closes the client instead, and never completes.
async fn stop_at_end_of_input(client: Client) {
    end_of_input().await;
    if let Some(limit) = duration("DRIVER_CLOSE_MS") {
        tokio::spawn(client.close_with_timeout(limit));
        future::pending().await
    }
}

async fn obey(client: &Client, value: &str) -> Result<(), HandlerError> {
    if value == "close" {
        client.clone().close().await?;
    }
    match value {
        "close" | "forward" => {
            tokio::time::sleep(Duration::from_millis(300)).await;
            client.send("results", Record::new(value.to_owned())).await?;
        }
        "hang" => future::pending().await,
        "wrapped" => return Err(Silent(io::Error::other("the disk is full")).into()),
        _ => {}
    }
    Ok(())
}

#[derive(Debug)]
struct Silent(io::Error);

impl fmt::Display for Silent {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        Ok(())
    }
}

impl std::error::Error for Silent {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&self.0)
    }
}

async fn produce(client: &Client, topic: &str) -> Result<()> {
    let (sender, mut receipts) = mpsc::unbounded_channel::<Result<Receipt>>();
    let send = async move {
        let mut lines = input();
        while let Some(line) = lines.recv().await {
            let (key, value) = line.split_once(' ').unwrap_or((&line, ""));
            let _ = sender.send(client.enqueue(topic, Record::new(value.to_owned()).key(key.to_owned())).await);
        }
    };
    let print = async {
        for line in 0.. {
            let Some(receipt) = receipts.recv().await else { break };
            match async { receipt?.await }.await {
                Ok(place) => println!("stored {line} {} {}", place.partition, place.offset),
                Err(error) => {
                    eprintln!("{error}");
                    println!("failed {line} {}", error.name());
                }
            }
        }
    };
    tokio::join!(send, print);
    Ok(())
}

async fn subscribe(client: &Client, topic: &str) -> Result<()> {
    let records = futures_util::stream::once(client.subscription(topic).start(start()).open()).try_flatten();
    let print = async |record: Received| {
        println!("record {} {} {}", record.partition, record.offset, record.text().unwrap_or("?"));
        Ok(())
    };
    records.take_until(end_of_input()).try_for_each(print).await
}

fn consumer(client: &Client, group: &str, topic: &str, dead: &str) -> Consumer {
    let consumer = client
        .consumer(group, [topic])
        .start(start())
        .instance_id(env::var("DRIVER_INSTANCE_ID").unwrap_or_default())
        .attempts(3)
        .backoff(Duration::from_millis(10), Duration::from_millis(50))
        .dead_letters(dead)
        .shutdown_on(stop_at_end_of_input(client.clone()));
    if is_set("DRIVER_HOOKS", "on") { consumer.on_rebalance(print_rebalance) } else { consumer }
}

async fn print_rebalance(rebalance: Rebalance) -> Result<(), HandlerError> {
    let (word, place) = match rebalance {
        Rebalance::Assigned(place) => ("assigned", place),
        Rebalance::Revoked(place) => ("revoked", place),
        Rebalance::Lost(place) => ("lost", place),
    };
    println!("{word} {} {}", place.topic, place.partition);
    Ok(())
}

fn describe(record: &Received) -> String {
    let Received { topic, partition, offset, attempt, .. } = record;
    format!("{topic} {partition} {offset} {attempt} {}", record.text().unwrap_or("?"))
}

fn refuse_poison(record: &Received) -> Result<(), HandlerError> {
    if record.text()? == "poison" { Err("poison".into()) } else { Ok(()) }
}

async fn consume(client: &Client, consumer: Consumer, work_ms: u64) -> Result<()> {
    let handler = async |record: Received| {
        let line = describe(&record);
        println!("begin {line}");
        if record.text()? == "crash" {
            std::process::exit(3);
        }
        if work_ms > 0 {
            tokio::time::sleep(Duration::from_millis(work_ms)).await;
        }
        obey(client, record.text()?).await?;
        refuse_poison(&record)?;
        println!("end {line}");
        Ok(())
    };
    consumer.run(handler).await
}

async fn consume_batches(consumer: Consumer) -> Result<()> {
    let handler = async |batch: Vec<Received>| {
        println!("batch {} {} {}", batch[0].topic, batch[0].partition, batch.len());
        batch.iter().for_each(|record| println!("begin {}", describe(record)));
        batch.iter().try_for_each(refuse_poison)?;
        batch.iter().for_each(|record| println!("end {}", describe(record)));
        Ok(())
    };
    consumer.run_batches(handler).await
}

async fn iterate(consumer: Consumer) -> Result<()> {
    let mut records = consumer.records()?;
    while let Some(record) = records.try_next().await? {
        println!("end {}", describe(&record));
    }
    Ok(())
}

async fn transform(client: &Client, consumer: Consumer, to: &str, id: &str) -> Result<()> {
    consumer
        .transform(client.transactional_producer(id).await?, async |record, output| {
            let mut copy = Record::default();
            (copy.key, copy.value) = (record.key.clone(), record.value.clone());
            output.enqueue(to, copy).await?;
            refuse_poison(&record)
        })
        .await
}

async fn bench(client: &Client, topic: &str, count: usize, bytes: usize) -> Result<()> {
    let keys: Vec<Bytes> = (0..1000).map(|index| format!("key-{index}").into()).collect();
    let value = Bytes::from(vec![b'x'; bytes]);
    let round = async || {
        let began = Instant::now();
        for key in keys.iter().cycle().take(count) {
            client.enqueue(topic, Record::new(value.clone()).key(key.clone())).await?;
        }
        client.flush().await.map(|()| began.elapsed())
    };
    round().await?;
    println!("seconds {}", round().await?.as_secs_f64());
    Ok(())
}
