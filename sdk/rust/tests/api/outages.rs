use std::future::pending;

use streambus::{ErrorKind, Place};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::*;

const TIMEOUT: Duration = Duration::from_millis(200);

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

/// Forwards one connection to the broker. It holds requests back while the flag is false.
async fn proxy() -> (String, watch::Sender<bool>) {
    let ((listener, address), (flowing, mut flag)) = (listen().await, watch::channel(true));
    tokio::spawn(async move {
        let (mut requests, mut to_client) = listener.accept().await?.0.into_split();
        let (mut responses, mut to_broker) = TcpStream::connect(server()).await?.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut responses, &mut to_client).await });
        let mut buffer = vec![0; 1 << 16];
        while let count @ 1.. = requests.read(&mut buffer).await? {
            let _ = flag.wait_for(|&flowing| flowing).await;
            to_broker.write_all(&buffer[..count]).await?;
        }
        std::io::Result::Ok(())
    });
    (address, flowing)
}

/// On a busy machine, any send may time out.
async fn send_until_stored(client: &Client, topic: &str, value: &'static str) -> Result<Place> {
    loop {
        match client.send(topic, Record::new(value)).await {
            Err(error) if error.kind() == ErrorKind::TimedOut => {}
            result => return result,
        }
    }
}

#[tokio::test]
async fn a_timeout_says_whether_the_record_may_be_stored_and_keeps_the_order() -> Result<()> {
    let ((reader, topic), (address, flowing)) = (setup(1).await?, proxy().await);
    let client = Client::builder(address).discovery(false).send_timeout(TIMEOUT).connect().await?;
    let first = send_until_stored(&client, &topic, "before").await?;
    flowing.send_replace(false);
    for (value, unsent, words) in [("sent", false, "may still be stored"), ("waiting", true, "was not stored")] {
        let error = client.enqueue(&topic, Record::new(value)).await?.await.unwrap_err();
        assert_eq!((error.kind(), error.is_unsent()), (ErrorKind::TimedOut, unsent));
        assert!(error.to_string().contains(words), "{error}");
    }
    assert_eq!(client.flush().await.unwrap_err().kind(), ErrorKind::TimedOut);
    flowing.send_replace(true);
    let last = send_until_stored(&client, &topic, "after").await?;
    let stored = all(reader.subscription(&topic)).await?;
    assert_eq!(stored[first.offset as usize..][..3], ["before", "sent", "after"]);
    assert_eq!(stored.len() as i64, last.offset + 1);
    Ok(())
}

/// Which records time out depends on the machine. Every answer must be true in any case.
#[tokio::test]
async fn answers_stay_true_when_timeouts_split_appends() -> Result<()> {
    let (reader, topic) = setup(1).await?;
    let mut answers = Vec::new();
    let mut timeout = Duration::from_millis(1);
    while timeout < Duration::from_millis(20) || answers.iter().all(Result::is_err) {
        let client = Client::builder(server()).send_timeout(timeout).connect().await?;
        let mut receipts = Vec::new();
        for number in answers.len()..answers.len() + 2000 {
            receipts.push(client.enqueue(&topic, Record::new(number.to_string())).await?);
            tokio::task::yield_now().await;
        }
        answers.extend(futures_util::future::join_all(receipts).await);
        timeout *= 2;
    }
    let stored: Vec<usize> = all(reader.subscription(&topic)).await?.iter().map(|it| it.parse().unwrap()).collect();
    for client in 0..answers.len() / 2000 {
        assert!(stored.iter().filter(|&number| number / 2000 == client).is_sorted_by(|a, b| a < b));
    }
    for (number, answer) in answers.into_iter().enumerate() {
        match answer {
            Ok(place) => assert_eq!(stored[place.offset as usize], number),
            Err(error) if error.is_unsent() => assert!(!stored.contains(&number), "{number} is stored"),
            Err(error) => assert_eq!(error.kind(), ErrorKind::TimedOut),
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_record_that_times_out_fails_its_transaction() -> Result<()> {
    let ((reader, topic), (address, flowing)) = (setup(1).await?, proxy().await);
    let client = Client::builder(address).discovery(false).send_timeout(TIMEOUT).connect().await?;
    let mut producer = client.transactional_producer(&topic).await?;
    let transaction = producer.begin().await?;
    flowing.send_replace(false);
    assert_eq!(transaction.send(&topic, Record::new("late")).await.unwrap_err().kind(), ErrorKind::TimedOut);
    flowing.send_replace(true);
    assert_eq!(transaction.commit().await.unwrap_err().kind(), ErrorKind::TimedOut);
    assert_eq!(all(reader.subscription(&topic)).await?, [""; 0]);
    Ok(())
}

#[tokio::test]
async fn the_connect_timeout_covers_silent_addresses_and_the_token_function() {
    let (_listener, silent) = listen().await;
    let builder = Client::builder(format!("{silent},{silent}")).connect_timeout(TIMEOUT);
    let error = builder.clone().connect().await.unwrap_err();
    assert!(error.to_string().contains(&silent) && !error.to_string().contains("within 5.0s"), "{error}");
    let error = builder.token_with(pending::<std::io::Result<String>>).connect().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::TimedOut);
}
