use streambus::{Bytes, Chunk, Condition, ErrorKind, Items, Lifetime, Start, StreamOptions};

use crate::*;

#[tokio::test]
async fn reads_writes_and_lists_keys() -> Result<()> {
    let (client, topic) = setup(2).await?;
    client.admin().configure_topic(&topic, [("key.index", "latest")]).await?;
    let keys = client.keys(&topic);
    let old = Condition::Offset(keys.put("a", "1").await?.offset);
    keys.write(Record::new("2").key("a"), old).await?;
    for (key, condition) in [("a", old), ("a", Condition::Absent), ("b", Condition::Exists)] {
        assert_eq!(keys.write(Record::new("3").key(key), condition).await.unwrap_err().kind(), ErrorKind::KeyChanged);
    }
    assert_eq!(keys.get("a").await?.unwrap().value, "2");

    let names: Vec<_> = (1000..3500).map(|number| format!("k/{number}")).collect();
    for name in &names {
        client.enqueue(&topic, Record::new("v").key(name.clone())).await?;
    }
    client.flush().await?;
    assert_eq!(keys.list("k/").map_ok(|entry| entry.key).try_collect::<Vec<_>>().await?, names);
    keys.delete("a").await?;
    assert_eq!(keys.get("a").await?, None);
    Ok(())
}

#[tokio::test]
async fn cancelled_reads_break_no_write() -> Result<()> {
    let ((client, topic), (_, table)) = (setup(1).await?, setup(1).await?);
    client.admin().configure_topic(&table, [("key.index", "latest")]).await?;
    fill(&client, &topic, 0, &["a"]).await?;
    let work = async || {
        for _ in 0..100 {
            first(1, client.subscription(&topic)).await?;
            client.keys(&table).put("a", "1").await?;
        }
        Result::<()>::Ok(())
    };
    futures_util::future::try_join_all((0..32).map(|_| work())).await?;
    assert_eq!(client.keys(&table).get("a").await?.unwrap().offset, 3199);
    Ok(())
}

async fn parts(chunks: Items<Chunk>) -> Result<Vec<Bytes>> {
    chunks.map_ok(|chunk| chunk.parts).try_concat().await
}

#[tokio::test]
async fn appends_follows_and_forks_a_stream() -> Result<()> {
    let (client, path) = setup(1).await?;
    let (mut stream, fork) = (client.stream(&path), client.stream(format!("{path}/fork")));
    let (json, lifetime) =
        (StreamOptions::default().content_type("application/json"), Lifetime::Ttl(Duration::from_secs(600)));
    assert_eq!(stream.create(json.lifetime(lifetime)).await?.lifetime, Some(lifetime));
    let follower = tokio::spawn(parts(stream.follow(None)));
    let middle = stream.append("[1,2]").await?.next_offset;
    stream.append("{broken").await.unwrap_err();
    stream.append("3").await?;
    assert!(stream.close().await?.closed);
    assert_eq!(stream.append("4").await.unwrap_err().kind(), ErrorKind::StreamClosed);
    assert_eq!(follower.await.unwrap()?, ["1", "2", "3"]);
    assert_eq!(parts(stream.read(Some(&middle))).await?, ["3"]);

    fork.create(StreamOptions::default().fork(&path, Some(&middle))).await?;
    assert_eq!(parts(fork.read(None)).await?, ["1", "2"]);
    fork.delete().await?;
    assert_eq!(client.stream(format!("{path}/fork")).describe().await.unwrap_err().kind(), ErrorKind::StreamNotFound);
    Ok(())
}

#[tokio::test]
async fn manages_topics_and_groups() -> Result<()> {
    let (client, name) = setup(1).await?;
    let admin = client.admin();
    assert_eq!(admin.create_topic(&name).await.unwrap_err().kind(), ErrorKind::TopicAlreadyExists);
    fill(&client, &name, 0, &["a", "b"]).await?;
    assert_eq!(admin.reset_offsets(&name, &name, Start::Last(1)).await?, [(0, 1)].into());
    assert_eq!(admin.preview_reset(&name, &name, Start::Latest).await?, [(0, 2)].into());
    assert_eq!(admin.describe_group(&name).await?.partitions[0].records, 1);
    assert!(admin.list_groups().try_collect::<Vec<_>>().await?.contains(&name));
    admin.delete_group(&name).await?;
    assert_eq!(admin.describe_group(&name).await.unwrap_err().kind(), ErrorKind::GroupNotFound);

    admin.grow_topic(&name, 2).await?;
    fill(&client, &name, 1, &["c"]).await?;
    let topic = admin.describe_topic(&name).await?;
    assert_eq!(topic.partitions.iter().map(|partition| partition.end_offset).collect::<Vec<_>>(), [2, 1]);
    assert_eq!(admin.ensure_topic(&name).await?, topic.id);
    assert!(admin.list_topics().try_collect::<Vec<_>>().await?.contains(&name));
    admin.delete_topic(&name).await?;
    assert_eq!(admin.describe_topic(&name).await.unwrap_err().kind(), ErrorKind::UnknownTopicOrPartition);
    Ok(())
}
