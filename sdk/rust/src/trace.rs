//! OpenTelemetry spans, and the trace context in headers and metadata.

use std::collections::HashMap;

use opentelemetry::global::{self, BoxedTracer};
use opentelemetry::propagation::Extractor;
use opentelemetry::trace::{FutureExt, SpanContext, SpanKind, Status, TraceContextExt, Tracer as _};
use opentelemetry::{Context, InstrumentationScope, KeyValue};
use tonic::metadata::{AsciiMetadataKey, MetadataMap};

use crate::{Header, Place, Received, Record};

pub struct Tracer(Option<BoxedTracer>);

impl Tracer {
    /// The API doesn't reveal whether a tracer is installed, so the propagator decides whether tracing is on.
    pub fn global() -> Self {
        let on = global::get_text_map_propagator(|propagator| propagator.fields().next().is_some());
        let scope = InstrumentationScope::builder("streambus").with_version(env!("CARGO_PKG_VERSION"));
        Self(on.then(|| global::tracer_with_scope(scope.build())))
    }

    pub fn inject(&self, metadata: &mut MetadataMap) {
        for (name, value) in fields(&Context::current()) {
            if let (Ok(name), Ok(value)) = (name.parse::<AsciiMetadataKey>(), value.parse()) {
                metadata.insert(name, value);
            }
        }
    }

    pub fn send(&self, topic: &str, record: &mut Record) -> Span {
        let Some(tracer) = &self.0 else { return Span(None) };
        let context = start(tracer, "send", SpanKind::Producer, topic, &Context::current());
        if !record.headers.iter().any(|header| header.name == "traceparent") {
            record.headers.extend(fields(&context).map(|(name, value)| Header { name, value: Some(value.into()) }));
        }
        Span(context.span().is_recording().then(|| Box::new(context)))
    }

    pub fn process(&self, group: &str, record: &Received) -> Span {
        let Some(tracer) = &self.0 else { return Span(None) };
        let context = start(tracer, "process", SpanKind::Consumer, &record.topic, &origin(record));
        if context.span().is_recording() {
            context.span().set_attribute(KeyValue::new("messaging.consumer.group.name", group.to_owned()));
            set_place(&context, Place { partition: record.partition, offset: record.offset });
        }
        Span(Some(Box::new(context)))
    }

    /// A batch has many origins, so its span links to them instead of having a parent.
    pub fn process_batch(&self, group: &str, batch: &[Received]) -> Span {
        let (Some(tracer), Some(first)) = (&self.0, batch.first()) else { return Span(None) };
        let context = start(tracer, "process", SpanKind::Consumer, &first.topic, &Context::new());
        if context.span().is_recording() {
            context.span().set_attributes([
                KeyValue::new("messaging.consumer.group.name", group.to_owned()),
                KeyValue::new("messaging.destination.partition.id", first.partition.to_string()),
                KeyValue::new("messaging.batch.message_count", batch.len() as i64),
            ]);
            let origins = batch.iter().map(|record| origin(record).span().span_context().clone());
            origins.filter(SpanContext::is_valid).for_each(|origin| context.span().add_link(origin, Vec::new()));
        }
        Span(Some(Box::new(context)))
    }
}

fn origin(record: &Received) -> Context {
    global::get_text_map_propagator(|propagator| propagator.extract_with_context(&Context::new(), record))
}

fn start(tracer: &BoxedTracer, operation: &'static str, kind: SpanKind, topic: &str, parent: &Context) -> Context {
    let builder = tracer.span_builder(format!("{operation} {topic}")).with_kind(kind).with_attributes([
        KeyValue::new("messaging.system", "streambus"),
        KeyValue::new("messaging.operation.name", operation),
        KeyValue::new("messaging.operation.type", operation),
        KeyValue::new("messaging.destination.name", topic.to_owned()),
    ]);
    parent.with_span(builder.start_with_context(tracer, parent))
}

fn set_place(context: &Context, place: Place) {
    context.span().set_attributes([
        KeyValue::new("messaging.destination.partition.id", place.partition.to_string()),
        KeyValue::new("messaging.streambus.offset", place.offset),
    ]);
}

fn fields(context: &Context) -> impl Iterator<Item = (String, String)> + use<> {
    let mut fields = HashMap::<String, String>::new();
    global::get_text_map_propagator(|propagator| propagator.inject_context(context, &mut fields));
    fields.into_iter().filter(|(_, value)| !value.is_empty())
}

/// Lets a subscriber continue the trace of a record. Consumers do that by themselves.
impl Extractor for Received {
    fn get(&self, key: &str) -> Option<&str> {
        str::from_utf8(self.header(key)?).ok()
    }

    fn keys(&self) -> Vec<&str> {
        self.headers.iter().map(|header| header.name.as_str()).collect()
    }
}

/// Ends when it is dropped.
pub struct Span(Option<Box<Context>>);

impl Span {
    /// Makes the span active whenever the future runs.
    pub async fn around<F: Future>(&self, future: F) -> F::Output {
        match &self.0 {
            Some(context) => future.with_context(Context::clone(context)).await,
            None => future.await,
        }
    }

    pub fn stored(self, place: Place) {
        if let Some(context) = &self.0 {
            set_place(context, place);
        }
    }

    /// An error's text may quote the record, so it is left out.
    pub fn fail(&self, name: &str) {
        if let Some(context) = &self.0 {
            context.span().set_attribute(KeyValue::new("error.type", name.to_owned()));
            context.span().set_status(Status::error(""));
        }
    }
}

impl Drop for Span {
    fn drop(&mut self) {
        if let Some(context) = &self.0 {
            context.span().end();
        }
    }
}
