//! The driver's commands for work queues.

use std::time::{Duration, UNIX_EPOCH};

use streambus::{Client, HandlerError, Job, Queue, Record, Redrive, Result};

use crate::{input, number, obey, stop_at_end_of_input, usage};

pub async fn add(client: &Client, name: &str) -> Result<()> {
    let mut lines = input();
    while let Some(line) = lines.recv().await {
        let [key, value, when] = line.split(' ').collect::<Vec<_>>()[..] else { usage() };
        let job = Record::new(value.to_owned()).key(key.to_owned()).header("from", "driver");
        let queue = client.queue(name);
        let id = match when.strip_prefix('@') {
            Some(ms) => queue.add_at(job, UNIX_EPOCH + Duration::from_millis(number(ms))).await?,
            // A Duration can't be negative.
            None if when.starts_with('-') => queue.add(job).await?,
            None => queue.add_after(job, Duration::from_millis(number(when))).await?,
        };
        println!("added {id} {}", queue.why(&id).await?.reason);
    }
    let info = client.queue(name).describe().await?;
    println!("unfinished {}", info.waiting + info.delayed);
    Ok(())
}

pub async fn redrive(queue: Queue, filter: &str) -> Result<()> {
    let redriven = queue.redrive(Redrive::default().filter(filter)).await?;
    println!("redriven {} {}", redriven.sent, redriven.missing);
    Ok(())
}

pub async fn work(client: &Client, name: &str, concurrency: usize, timeout_ms: u64) -> Result<()> {
    let worker = client
        .queue(name)
        .worker()
        .concurrency(concurrency)
        .timeout(Duration::from_millis(timeout_ms))
        .order_by_key()
        .attempts(3)
        .backoff(Duration::from_millis(10), Duration::from_millis(50))
        .dead_letters("dead")
        .shutdown_on(stop_at_end_of_input(client.clone()));
    let client = client.clone();
    // Spawning shows that the future can move between threads.
    tokio::spawn(worker.run(move |job| handle(client.clone(), job)))
        .await
        .expect("a handler's panic stays in the worker")
}

async fn handle(client: Client, job: Job) -> Result<(), HandlerError> {
    let value = job.text()?;
    let key = str::from_utf8(job.key.as_deref().unwrap_or_default())?;
    let line = format!("{} {} {key} {value}", job.id, job.attempt);
    println!("begin {line}");
    match (value, value.parse()) {
        ("poison", _) => panic!("the job is poison"),
        ("reject", _) => return Err(HandlerError::permanent("the job is useless")),
        ("later", _) => return Err(HandlerError::retry_after("the job is early", Duration::from_secs(3600))),
        (_, Ok(ms)) if job.attempt == 1 => tokio::time::sleep(Duration::from_millis(ms)).await,
        _ if let Some(ms) = value.strip_prefix("block-") => {
            tokio::time::sleep(Duration::from_millis(10)).await;
            std::thread::sleep(Duration::from_millis(number(ms)));
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        _ => obey(&client, value).await?,
    }
    println!("end {line}");
    Ok(())
}
