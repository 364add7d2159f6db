use std::cell::{Cell, RefCell};

use streambus::{HandlerError, Rebalance, Start, TopicPartition};
use tokio::sync::{Barrier, mpsc};
use tokio_util::sync::CancellationToken;

use crate::*;

#[tokio::test]
async fn retries_errors_and_panics_but_no_permanent_error() -> Result<()> {
    let ((client, topic), (_, dead)) = (setup(1).await?, setup(1).await?);
    fill(&client, &topic, 0, &["error", "panic", "permanent", "good"]).await?;
    let (stop, seen) = (CancellationToken::new(), RefCell::new(Vec::new()));
    let handler = async |record: Received| {
        seen.borrow_mut().push((record.offset, record.attempt));
        match record.text()? {
            "error" => return Err("é".repeat(5000).into()),
            "panic" => panic!("on purpose"),
            "permanent" => return Err(HandlerError::permanent("useless")),
            _ => stop.cancel(),
        }
        Ok(())
    };
    consumer(&client, &topic).dead_letters(&dead).shutdown_on(stop.clone().cancelled_owned()).run(handler).await?;
    assert_eq!(seen.take(), [(0, 1), (0, 2), (1, 1), (1, 2), (2, 1), (3, 1)]);
    assert_eq!(all(client.subscription(dead)).await?, ["error", "panic", "permanent"]);
    assert_eq!(committed(&client, &topic).await?, Some(4));
    Ok(())
}

#[tokio::test]
async fn a_handler_that_fails_because_the_client_closes_leaves_its_record() -> Result<()> {
    let ((client, topic), (other, dead)) = (setup(1).await?, setup(1).await?);
    fill(&client, &topic, 0, &["a", "b", "c"]).await?;
    let handler = async |record: Received| {
        if record.offset == 1 {
            client.clone().close().await?;
            return Err("the program is stopping".into());
        }
        Ok(())
    };
    consumer(&client, &topic).attempts(1).dead_letters(&dead).run(handler).await?;
    assert_eq!(committed(&other, &topic).await?, Some(1));
    assert_eq!(all(other.subscription(dead)).await?, [""; 0]);
    Ok(())
}

#[tokio::test]
async fn a_dropped_consumer_hands_over_at_its_unfinished_record() -> Result<()> {
    let (client, topic) = setup(1).await?;
    fill(&client, &topic, 0, &["a", "b", "c", "d"]).await?;
    let seen = RefCell::new(Vec::new());
    for stuck_offset in [2, 3] {
        let stuck = CancellationToken::new();
        let run = consumer(&client, &topic).start(Start::Ago(Duration::from_secs(600))).run(async |record| {
            seen.borrow_mut().push(record.offset);
            if record.offset == stuck_offset {
                stuck.cancel();
                std::future::pending().await
            }
            Ok(())
        });
        stuck.run_until_cancelled(run).await.transpose()?;
    }
    assert_eq!(seen.take(), [0, 1, 2, 2, 3]);
    Ok(())
}

#[tokio::test]
async fn runs_as_many_handlers_as_allowed() -> Result<()> {
    let (client, topic) = setup(6).await?;
    for partition in 0..6 {
        fill(&client, &topic, partition, &["a"]).await?;
    }
    let (stop, pair, begun, ended) = (CancellationToken::new(), Barrier::new(2), Cell::new(0), Cell::new(0));
    let peak = Cell::new(0);
    let handler = async |_| {
        begun.set(begun.get() + 1);
        peak.set(peak.get().max(begun.get() - ended.get()));
        pair.wait().await;
        client.admin().describe_cluster().await?;
        if ended.replace(ended.get() + 1) == 5 {
            stop.cancel();
        }
        Ok(())
    };
    consumer(&client, &topic).concurrency(2).shutdown_on(stop.clone().cancelled_owned()).run(handler).await?;
    assert_eq!((peak.get(), begun.get()), (2, 6));
    Ok(())
}

#[tokio::test]
async fn a_failed_batch_shrinks_until_only_its_bad_record_fails() -> Result<()> {
    let ((client, topic), (_, dead)) = (setup(1).await?, setup(1).await?);
    fill(&client, &topic, 0, &["a", "b", "poison", "c", "d", "e"]).await?;
    let (stop, seen) = (CancellationToken::new(), RefCell::new(Vec::new()));
    let handler = async |batch: Vec<Received>| {
        let values: String = batch.into_iter().map(text).collect();
        seen.borrow_mut().push(values.clone());
        if values.ends_with('e') {
            stop.cancel();
        }
        if values.contains("poison") { Err("poison".into()) } else { Ok(()) }
    };
    let batches = consumer(&client, &topic).attempts(1).max_batch_records(4).dead_letters(&dead);
    batches.shutdown_on(stop.clone().cancelled_owned()).run_batches(handler).await?;
    assert_eq!(seen.take(), ["abpoisonc", "ab", "poisonc", "poison", "cde"]);
    assert_eq!(all(client.subscription(dead)).await?, ["poison"]);
    assert_eq!(committed(&client, &topic).await?, Some(6));
    Ok(())
}

#[tokio::test]
async fn a_loop_finishes_a_record_only_by_asking_for_the_next_or_committing() -> Result<()> {
    let (client, topic) = setup(1).await?;
    fill(&client, &topic, 0, &["a", "b", "c"]).await?;
    let next = async |records: &mut streambus::Records| {
        records.try_next().await.unwrap().map(|record| (record.offset, record.attempt)).unwrap()
    };
    let mut records = consumer(&client, &topic).records()?;
    assert_eq!([next(&mut records).await, next(&mut records).await], [(0, 1), (1, 1)]);
    drop(records);

    let mut records = consumer(&client, &topic).records()?;
    assert_eq!(next(&mut records).await.0, 1);
    records.close().await?;
    assert_eq!(committed(&client, &topic).await?, Some(1));

    let mut records = consumer(&client, &topic).records()?;
    assert_eq!(next(&mut records).await, (1, 1));
    records.fail("try again");
    assert_eq!(next(&mut records).await, (1, 2));
    records.commit();
    records.close().await?;
    assert_eq!(committed(&client, &topic).await?, Some(2));
    Ok(())
}

#[tokio::test]
async fn hooks_surround_the_records_and_a_failed_one_stops_the_consumer() -> Result<()> {
    let (client, topic) = setup(1).await?;
    fill(&client, &topic, 0, &["a"]).await?;
    let partition = TopicPartition { topic: topic.as_str().into(), partition: 0 };
    let (events, mut seen) = mpsc::unbounded_channel();
    let hooked = |fails: bool| {
        let events = events.clone();
        consumer(&client, &topic).on_rebalance(move |rebalance| {
            events.send(rebalance).unwrap();
            async move { if fails { Err("no state".into()) } else { Ok(()) } }
        })
    };
    let error = hooked(true).run(async |_| Ok(())).await.unwrap_err();
    assert!(error.to_string().contains("no state"), "{error}");
    assert_eq!(seen.try_recv(), Ok(Rebalance::Assigned(partition.clone())));
    assert_eq!(seen.try_recv(), Ok(Rebalance::Revoked(partition.clone())));

    let mut records = hooked(false).records()?;
    assert_eq!(records.try_next().await?.map(text).unwrap(), "a");
    assert_eq!((seen.try_recv(), seen.len()), (Ok(Rebalance::Assigned(partition.clone())), 0));
    records.close().await?;
    assert_eq!((seen.try_recv(), seen.len()), (Ok(Rebalance::Revoked(partition)), 0));
    Ok(())
}
