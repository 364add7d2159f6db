//! Stands in for `trace.rs` without the feature `opentelemetry`.

use tonic::metadata::MetadataMap;

use crate::{Place, Received, Record};

pub struct Tracer;

impl Tracer {
    pub fn global() -> Self {
        Self
    }

    pub fn inject(&self, _: &mut MetadataMap) {}

    pub fn send(&self, _: &str, _: &mut Record) -> Span {
        Span
    }

    pub fn process(&self, _: &str, _: &Received) -> Span {
        Span
    }

    pub fn process_batch(&self, _: &str, _: &[Received]) -> Span {
        Span
    }
}

pub struct Span;

impl Span {
    pub async fn around<F: Future>(&self, future: F) -> F::Output {
        future.await
    }

    pub fn stored(self, _: Place) {}

    pub fn fail(&self, _: &str) {}
}
