//! The driver's commands for work queues.

use std::time::{Duration, UNIX_EPOCH};

use streambus::{HandlerError, Job, Queue, Record, Result};

use crate::{end_of_input, input, number, usage};

pub async fn add(queue: Queue) -> Result<()> {
    let mut lines = input();
    while let Some(line) = lines.recv().await {
        let [key, value, when] = line.split(' ').collect::<Vec<_>>()[..] else { usage() };
        let job = Record::new(value.to_owned()).key(key.to_owned()).header("from", "driver");
        let id = match when.strip_prefix('@') {
            Some(ms) => queue.add_at(job, UNIX_EPOCH + Duration::from_millis(number(ms))).await?,
            None => queue.add_after(job, Duration::from_millis(number(when))).await?,
        };
        println!("added {id} {}", queue.why(&id).await?.reason);
    }
    let info = queue.describe().await?;
    println!("unfinished {}", info.waiting + info.delayed);
    Ok(())
}

pub async fn work(queue: Queue, concurrency: usize, timeout_ms: u64) -> Result<()> {
    let worker = queue
        .worker()
        .concurrency(concurrency)
        .timeout(Duration::from_millis(timeout_ms))
        .order_by_key()
        .attempts(3)
        .backoff(Duration::from_millis(10), Duration::from_millis(50))
        .dead_letters("dead")
        .shutdown_on(end_of_input());
    // Spawning shows that the future can move between threads.
    tokio::spawn(worker.run(handle)).await.expect("a handler's panic stays in the worker")
}

async fn handle(job: Job) -> Result<(), HandlerError> {
    let value = job.text()?;
    let key = str::from_utf8(job.key.as_deref().unwrap_or_default())?;
    let line = format!("{} {} {key} {value}", job.id, job.attempt);
    println!("begin {line}");
    match (value, value.parse()) {
        ("poison", _) => panic!("the job is poison"),
        ("reject", _) => return Err(HandlerError::permanent("the job is useless")),
        ("later", _) => return Err(HandlerError::retry_after("the job is early", Duration::from_secs(3600))),
        (_, Ok(ms)) if job.attempt == 1 => tokio::time::sleep(Duration::from_millis(ms)).await,
        _ => {}
    }
    println!("end {line}");
    Ok(())
}
