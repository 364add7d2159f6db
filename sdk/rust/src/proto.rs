//! The messages of the gRPC API, and conversions for its units.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::{Error, Result};

#[allow(dead_code, clippy::all)]
mod generated {
    use super::Method;
    include!("generated/streambus.v1.rs");
}
pub use generated::*;

/// Links a request to its gRPC method.
pub trait Method: prost::Message {
    type Response: prost::Message + Default;
    const PATH: &str;
}

#[derive(prost::Message)]
pub struct HealthCheckRequest {}

#[derive(prost::Message)]
pub struct HealthCheckResponse {
    #[prost(int32, tag = "1")]
    pub status: i32,
}

pub const SERVING: i32 = 1;

impl Method for HealthCheckRequest {
    type Response = HealthCheckResponse;
    const PATH: &str = "/grpc.health.v1.Health/Check";
}

/// Refuses zero as well as an overflow, because the broker would take it for "use the default".
pub fn duration_ms(option: &str, duration: Option<Duration>) -> Result<u32> {
    let Some(duration) = duration else { return Ok(0) };
    match duration.as_millis().try_into() {
        Ok(ms @ 1..) => Ok(ms),
        _ => Err(Error::usage(format!("{option} is {duration:?}"), "Use 1 ms to 49 days.")),
    }
}

pub fn time_ms(time: SystemTime) -> Result<i64> {
    let ms = time.duration_since(UNIX_EPOCH).ok().and_then(|since| since.as_millis().try_into().ok());
    ms.ok_or_else(|| Error::usage(format!("{time:?} is out of range"), "Use a time from 1970 on."))
}

pub fn duration(ms: i64) -> Duration {
    Duration::from_millis(ms.try_into().unwrap_or(0))
}

pub fn time(ms: i64) -> SystemTime {
    UNIX_EPOCH.checked_add(duration(ms)).unwrap_or(UNIX_EPOCH)
}

pub fn non_empty(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}
