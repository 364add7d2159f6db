use std::time::{SystemTime, UNIX_EPOCH};

use futures_util::FutureExt;
use streambus::{Code, ErrorKind, Place, Start};

use crate::*;

#[tokio::test]
async fn keeps_every_field() -> Result<()> {
    let (client, topic) = setup(2).await?;
    let time = UNIX_EPOCH + Duration::from_secs(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() - 9);
    let sent = Record::new("").header("a", "1").header("a", "2").timestamp(time).partition(1);
    assert_eq!(client.send(&topic, sent.clone()).await?, Place { partition: 1, offset: 0 });
    client.send(&topic, Record::tombstone("ada").partition(1)).await?;
    let read: Vec<_> = client.subscription(&topic).until_end().open().await?.try_collect().await?;
    assert_eq!((&read[0].key, &read[0].value, read[0].timestamp), (&None, &sent.value, time));
    assert_eq!((&read[0].headers[..2], read[0].header("a")), (&sent.headers[..], Some(&b"2"[..])));
    assert_eq!((&read[1].key, &read[1].value, read[1].offset), (&Some("ada".into()), &None, 1));
    Ok(())
}

#[tokio::test]
async fn waits_when_the_buffer_is_full_and_a_dropped_wait_sends_nothing() -> Result<()> {
    let (client, topic) = setup(1).await?;
    let record = Record::new(vec![0; 511 << 10]);
    // Nothing is sent meanwhile, because the test doesn't yield its only thread.
    let accepted = (0..70).filter_map(|_| client.enqueue(&topic, record.clone()).now_or_never()).count();
    assert_eq!(accepted, 64);
    assert_eq!(client.send(&topic, record).await?.offset, 64);

    // Readers that take nothing must not block the connection.
    let _idle = futures_util::future::try_join_all((0..12).map(|_| client.subscription(&topic).open())).await?;
    assert_eq!(all(client.subscription(&topic)).await?.len(), 65);
    Ok(())
}

#[tokio::test]
async fn a_refused_record_fails_no_other_and_flush_reports_it_once() -> Result<()> {
    let (client, topic) = setup(1).await?;
    let large = Record::new(vec![0; 9 << 20]);
    for record in [Record::new("a"), large, Record::new("b"), Record::new("?").partition(1), Record::new("c")] {
        client.enqueue(&topic, record).await?;
    }
    assert_eq!(client.flush().await.unwrap_err().kind(), ErrorKind::MessageTooLarge);
    client.flush().await?;
    assert_eq!(all(client.subscription(&topic)).await?, ["a", "b", "c"]);
    Ok(())
}

#[tokio::test]
async fn flush_reports_a_failed_send_only_if_its_future_was_dropped() -> Result<()> {
    let (client, _) = setup(1).await?;
    let error = client.send("rust-missing", Record::new("a")).await.unwrap_err();
    assert_eq!((error.kind(), error.code()), (ErrorKind::UnknownTopicOrPartition, Code::NotFound));
    assert!(error.remedy().contains("create the topic"), "{error}");
    client.flush().await?;
    assert!(client.send("rust-missing", Record::new("b")).now_or_never().is_none());
    assert_eq!(client.flush().await.unwrap_err().kind(), ErrorKind::UnknownTopicOrPartition);
    Ok(())
}

#[tokio::test]
async fn subscribes_from_any_start() -> Result<()> {
    let (client, topic) = setup(2).await?;
    fill(&client, &topic, 1, &["other"]).await?;
    fill(&client, &topic, 0, &["tea", "milk", "rum"]).await?;
    let from = |start| client.subscription(&topic).partitions([0]).start(start);
    assert_eq!(all(from(Start::Last(1))).await?, ["rum"]);
    assert_eq!(all(from(Start::Ago(Duration::from_secs(600)))).await?, ["tea", "milk", "rum"]);
    assert_eq!(all(from(Start::Offsets([(0, 1)].into()))).await?, ["milk", "rum"]);
    assert_eq!(all(from(Start::Earliest).filter("milk")).await?, ["milk"]);
    let error = all(from(Start::Offsets([(0, -7)].into()))).await.unwrap_err();
    assert!(error.to_string().contains("-7"), "{error}");

    let mut live = from(Start::Latest).open().await?;
    assert!(live.next().now_or_never().is_none());
    fill(&client, &topic, 0, &["new"]).await?;
    assert_eq!(live.try_next().await?.map(text).unwrap(), "new");
    Ok(())
}

#[tokio::test]
async fn reads_batches_from_a_time() -> Result<()> {
    let (client, topic) = setup(1).await?;
    let at = |ms| UNIX_EPOCH + Duration::from_millis(ms);
    let first_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64 - 9000;
    for ms in first_ms..first_ms + 6 {
        client.enqueue(&topic, Record::new("").timestamp(at(ms))).await?;
    }
    client.flush().await?;
    let batches = client.subscription(&topic).start(Start::At(at(first_ms + 1))).until_end().open_batches(2).await?;
    let offsets = batches.map_ok(|batch| batch.iter().map(|record| record.offset).collect::<Vec<_>>());
    assert_eq!(offsets.try_collect::<Vec<_>>().await?, [vec![1, 2], vec![3, 4], vec![5]]);
    Ok(())
}
