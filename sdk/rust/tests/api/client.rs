use streambus::{Code, Compression, ErrorKind, Pem, Start};

use crate::*;

#[tokio::test]
async fn skips_a_dead_address_and_names_it_if_there_is_no_other() -> Result<()> {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let dead = socket.local_addr().unwrap().to_string();
    streambus::connect(format!("{dead}, {}", server())).await?.admin().describe_cluster().await?;
    let error = streambus::connect(&dead).await.unwrap_err();
    assert_eq!((error.kind(), error.code()), (ErrorKind::Network, Code::Unavailable));
    assert!(error.to_string().contains(&dead) && error.remedy().contains("10400"), "{error}");
    Ok(())
}

#[tokio::test]
async fn explains_bad_options() -> Result<()> {
    let (client, topic) = setup(1).await?;
    let connect = async |builder: streambus::ClientBuilder| builder.connect().await.unwrap_err();
    let run = async |consumer: Consumer| consumer.run(async |_| Ok(())).await.unwrap_err();
    let builder = || Client::builder(server());
    for (error, expected) in [
        (connect(builder().tls_ca(Pem::file("missing.pem"))).await, "can't read \"missing.pem\""),
        (connect(builder().tls_ca(Pem::bytes("hello"))).await, "contains no CERTIFICATE"),
        (connect(builder().token("a\nb")).await, "not one line"),
        (connect(builder().token_with(async || Err("vault is down"))).await, "vault is down"),
        (connect(builder().name("")).await, "name is \"\""),
        (connect(builder().name("café")).await, "name is \"café\""),
        (connect(builder().name("a".repeat(65))).await, "1 to 64"),
        (connect(builder().connect_timeout(Duration::ZERO)).await, "connect_timeout is 0ns"),
        (connect(builder().send_timeout(Duration::from_secs(301))).await, "send_timeout is 301s"),
        (client.subscription(&topic).open_batches(0).await.err().unwrap(), "max_records is 0"),
        (run(consumer(&client, &topic).max_batch_records(0)).await, "max_batch_records is 0"),
        (run(consumer(&client, &topic).concurrency(0)).await, "concurrency is 0"),
        (run(consumer(&client, &topic).attempts(0)).await, "attempts is 0"),
        (run(consumer(&client, &topic).session_timeout(Duration::MAX)).await, "session_timeout is 1844"),
        (run(consumer(&client, &topic).filter("value.a == (")).await, "INVALID_FILTER"),
        (run(consumer(&client, &topic).start(Start::Offsets([(0, 1)].into()))).await, "0:1"),
    ] {
        assert!(error.to_string().contains(expected), "{error}");
    }
    Ok(())
}

#[tokio::test]
async fn close_flushes_and_refuses_later_calls() -> Result<()> {
    let (client, topic) = setup(1).await?;
    let mut records = client.subscription(&topic).open().await?;
    client.enqueue(&topic, Record::new("last")).await?;
    client.clone().close().await?;
    assert_eq!(all(streambus::connect(server()).await?.subscription(&topic)).await?, ["last"]);
    for error in [
        client.send(&topic, Record::new("late")).await.unwrap_err(),
        client.admin().describe_cluster().await.unwrap_err(),
        consumer(&client, &topic).run(async |_| Ok(())).await.unwrap_err(),
        records.try_next().await.unwrap_err(),
    ] {
        assert_eq!(error.to_string(), "USAGE: the client is closed. Connect again.");
    }
    Ok(())
}

#[tokio::test]
async fn futures_can_be_spawned() -> Result<()> {
    let task = tokio::spawn(async {
        let (client, topic) = setup(1).await?;
        let mut producer = client.transactional_producer(&topic).await?;
        producer.begin().await?.commit().await?;
        all(client.subscription(&topic)).await?;
        let stopped = || consumer(&client, &topic).shutdown_on(async {});
        stopped().run(async |_| Ok(client.send(&topic, Record::new("")).await.map(drop)?)).await?;
        stopped().transform(producer, async |_, out| Ok(out.send(&topic, Record::new("")).await.map(drop)?)).await?;
        stopped().on_rebalance(async |_| Ok(())).run_batches(async |_| Ok(())).await?;
        stopped().records()?.close().await?;
        client.close().await
    });
    task.await.unwrap()
}

#[tokio::test]
async fn compressed_records_come_back_unchanged() -> Result<()> {
    let (_, topic) = setup(1).await?;
    let client = Client::builder(server()).name("shop 1").compression(Compression::Gzip).connect().await?;
    let value = "tea ".repeat(100_000);
    client.send(&topic, Record::new(value.clone())).await?;
    assert_eq!(all(client.subscription(&topic)).await?, [value]);
    Ok(())
}
