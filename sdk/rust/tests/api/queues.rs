//! What the shared behaviour test leaves out of work queues.

use streambus::{HandlerError, Job, Record, connect};

#[tokio::test]
async fn a_worker_reports_its_job_after_the_client_is_closed() {
    let server = std::env::var("STREAMBUS_TEST_SERVER").unwrap();
    let name = format!("jobs-{}", fastrand::u64(..));
    let client = connect(&server).await.unwrap();
    let queue = client.queue(&name);
    queue.add(Record::new("tea")).await.unwrap();
    let handler = async |_: Job| -> Result<(), HandlerError> { Ok(client.clone().close().await?) };
    queue.work(handler).await.unwrap();
    client.close().await.unwrap();
    assert_eq!(queue.describe().await.unwrap_err().name(), "USAGE");
    let info = connect(&server).await.unwrap().queue(&name).describe().await.unwrap();
    assert_eq!((info.done, info.workers), (1, 0));
}

#[tokio::test]
async fn closing_in_the_workers_own_task_gives_back_the_jobs_that_have_not_started() {
    let server = std::env::var("STREAMBUS_TEST_SERVER").unwrap();
    let name = format!("jobs-{}", fastrand::u64(..));
    let (client, queue) = (connect(&server).await.unwrap(), connect(&server).await.unwrap().queue(&name));
    queue.add(Record::new("tea")).await.unwrap();
    let second = queue.add(Record::new("milk")).await.unwrap();
    let handler = async |_: Job| -> Result<(), HandlerError> { Ok(client.clone().close().await?) };
    client.queue(&name).worker().concurrency(2).run(handler).await.unwrap();
    assert_eq!((queue.describe().await.unwrap().done, queue.why(second).await.unwrap().attempts), (1, 0));
}
