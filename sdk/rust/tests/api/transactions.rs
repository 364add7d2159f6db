use futures_util::FutureExt;
use streambus::{ErrorKind, Output};

use crate::*;

#[tokio::test]
async fn shows_only_committed_records() -> Result<()> {
    let (client, topic) = setup(1).await?;
    let mut producer = client.transactional_producer(&topic).await?;
    for end in ["abort", "drop", "refused here", "refused there", "dropped commit", "commit"] {
        let transaction = producer.begin().await?;
        transaction.enqueue(&topic, Record::new(end)).await?;
        match end {
            "abort" => transaction.abort().await?,
            "drop" => drop(transaction),
            "dropped commit" => assert!(transaction.commit().now_or_never().is_none()),
            "commit" => transaction.commit().await?,
            _ => {
                let size = if end == "refused here" { 17 << 20 } else { 9 << 20 };
                transaction.send(&topic, Record::new(vec![0; size])).await.unwrap_err();
                transaction.enqueue(&topic, Record::new("after a failure")).await?;
                assert_eq!(transaction.commit().await.unwrap_err().kind(), ErrorKind::MessageTooLarge);
            }
        }
    }
    assert_eq!(first(2, client.subscription(&topic)).await?, ["dropped commit", "commit"]);
    Ok(())
}

#[tokio::test]
async fn a_fenced_producer_is_finished() -> Result<()> {
    let (client, topic) = setup(1).await?;
    let mut old = client.transactional_producer(&topic).await?;
    let transaction = old.begin().await?;
    transaction.send(&topic, Record::new("old")).await?;
    client.transactional_producer(&topic).await?;
    assert_eq!(transaction.commit().await.unwrap_err().kind(), ErrorKind::ProducerFenced);
    assert_eq!(old.begin().await.unwrap_err().kind(), ErrorKind::ProducerFenced);
    Ok(())
}

#[tokio::test]
async fn transforms_around_a_failing_record() -> Result<()> {
    let ((client, topic), (_, to), (_, dead)) = (setup(1).await?, setup(1).await?, setup(1).await?);
    fill(&client, &topic, 0, &["a", "b", "c", "poison", "d"]).await?;
    let handler = async |record: Received, output: Output| {
        output.enqueue(&to, Record::new(record.text()?.to_uppercase())).await?;
        if record.text()? == "poison" { Err("poison".into()) } else { Ok(()) }
    };
    let consumer = consumer(&client, &topic).dead_letters(&dead).shutdown_on(first(4, client.subscription(&to)));
    consumer.transform(client.transactional_producer(&topic).await?, handler).await?;
    assert_eq!(all(client.subscription(&to)).await?, ["A", "B", "C", "D"]);
    assert_eq!(all(client.subscription(dead)).await?, ["poison"]);
    assert_eq!(committed(&client, &topic).await?, Some(5));
    Ok(())
}

#[tokio::test]
async fn a_fenced_transform_fails_without_a_dead_letter() -> Result<()> {
    let ((client, topic), (_, dead)) = (setup(1).await?, setup(1).await?);
    fill(&client, &topic, 0, &["a"]).await?;
    let old = client.transactional_producer(&topic).await?;
    client.transactional_producer(&topic).await?;
    let result = consumer(&client, &topic).attempts(1).dead_letters(&dead).transform(old, async |_, _| Ok(())).await;
    assert_eq!(result.unwrap_err().kind(), ErrorKind::ProducerFenced);
    assert_eq!(all(client.subscription(dead)).await?, [""; 0]);
    Ok(())
}
