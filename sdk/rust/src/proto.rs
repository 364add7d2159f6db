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

/// Formats a time for `from`, which takes the years 1970 to 9999. Any other time selects the same records as its bound.
pub fn time_text(time: SystemTime) -> String {
    const LAST_MS: u128 = 253_402_300_799_999;
    let ms = time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis().min(LAST_MS);
    let (mut day, mut year, mut month) = (ms / 86_400_000, 1970, 1);
    loop {
        let length = match month {
            2 => 28 + u128::from(year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)),
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        };
        let Some(rest) = day.checked_sub(length) else { break };
        (day, year, month) = (rest, year + month / 12, month % 12 + 1);
    }
    let (hour, minute, second) = (ms / 3_600_000 % 24, ms / 60_000 % 60, ms / 1000 % 60);
    format!("{year}-{month:02}-{:02}T{hour:02}:{minute:02}:{second:02}.{:03}Z", day + 1, ms % 1000)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_times_in_utc() {
        for (time, text) in [
            (UNIX_EPOCH - Duration::from_secs(1), "1970-01-01T00:00:00.000Z"),
            (time(951_868_799_999), "2000-02-29T23:59:59.999Z"),
            (time(1_798_761_600_007), "2027-01-01T00:00:00.007Z"),
            (time(4_107_542_400_000), "2100-03-01T00:00:00.000Z"),
            (time(300_000_000_000_000), "9999-12-31T23:59:59.999Z"),
        ] {
            assert_eq!(time_text(time), text);
        }
    }
}
