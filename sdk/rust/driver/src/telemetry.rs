//! Prints the SDK's warnings, and exports spans to `DRIVER_OTLP_ENDPOINT`.

use opentelemetry::global;
use opentelemetry_otlp::WithExportConfig;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{Sampler, SdkTracerProvider, SpanData, SpanExporter};
use tokio::runtime::Handle;

pub fn install() -> Option<SdkTracerProvider> {
    log::set_logger(&Stderr).expect("this is the only logger");
    log::set_max_level(log::LevelFilter::Warn);

    let url = format!("{}/v1/traces", std::env::var("DRIVER_OTLP_ENDPOINT").ok()?.trim_end_matches('/'));
    let exporter = opentelemetry_otlp::SpanExporter::builder().with_http().with_endpoint(url).build();
    let provider = SdkTracerProvider::builder()
        .with_sampler(Sampler::AlwaysOn)
        .with_resource(Resource::builder().with_service_name("driver-rust").build())
        .with_batch_exporter(OnTokio(exporter.expect("DRIVER_OTLP_ENDPOINT must be a URL"), Handle::current()))
        .build();
    global::set_text_map_propagator(TraceContextPropagator::new());
    global::set_tracer_provider(provider.clone());
    Some(provider)
}

/// Lets the exporter's thread use hyper, which tonic has already compiled.
#[derive(Debug)]
struct OnTokio(opentelemetry_otlp::SpanExporter, Handle);

impl SpanExporter for OnTokio {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        self.1.block_on(self.0.export(batch))
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.0.set_resource(resource);
    }
}

struct Stderr;

impl log::Log for Stderr {
    fn enabled(&self, _: &log::Metadata) -> bool {
        true
    }

    fn log(&self, record: &log::Record) {
        eprintln!("{} {}", record.level(), record.args());
    }

    fn flush(&self) {}
}
