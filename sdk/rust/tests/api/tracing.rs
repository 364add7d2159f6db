use opentelemetry::global;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::SdkTracerProvider;

use crate::*;

#[tokio::test]
async fn a_record_that_a_handler_sends_continues_the_trace() -> Result<()> {
    global::set_tracer_provider(SdkTracerProvider::builder().build());
    global::set_text_map_propagator(TraceContextPropagator::new());
    let ((client, topic), (_, to)) = (setup(1).await?, setup(1).await?);
    let parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    client.send(&topic, Record::new("a").header("traceparent", parent)).await?;
    let consumer = consumer(&client, &topic).shutdown_on(first(1, client.subscription(&to)));
    consumer.run(async |_| Ok(client.send(&to, Record::new("b")).await.map(drop)?)).await?;

    let copy = client.subscription(&to).open().await?.try_next().await?.unwrap();
    let child = str::from_utf8(copy.header("traceparent").unwrap()).unwrap();
    assert_eq!(child[..36], parent[..36]);
    assert_ne!(child, parent);
    Ok(())
}
