//! Turns the address of a broker into an endpoint, whether the program gave it or the client learned it.

use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

use tonic::transport::Endpoint;

use crate::connection::CONNECT_TIMEOUT;
use crate::tls::Secure;
use crate::{Error, Result};

/// What holds for all addresses of a client.
pub enum Transport {
    Tls(Box<Secure>),
    Plain,
    /// Without TLS, but with a token that must not cross the network.
    Loopback,
}

impl Transport {
    pub fn endpoint(&self, address: &str) -> Result<Endpoint> {
        let endpoint =
            parse(address, if matches!(self, Self::Tls(_)) { "https" } else { "http" }).ok_or_else(|| {
                let remedy = "Use HOST, HOST:PORT or https://HOST:PORT, with a port from 1 to 65535.";
                let shown = address.rsplit_once('@').map_or(address.into(), |(_, host)| format!("...@{host}"));
                Error::usage(format!("{shown:?} is not a valid address"), remedy)
            })?;
        match self {
            Self::Tls(secure) => secure.apply(endpoint),
            Self::Loopback if !endpoint.uri().host().is_some_and(is_loopback) => {
                let reason = format!("the token would travel to {address} without TLS");
                Err(Error::usage(reason, "Use https://, or call allow_insecure_token()."))
            }
            _ => Ok(endpoint),
        }
    }
}

/// Returns `HOST:PORT`.
pub fn of(endpoint: &Endpoint) -> &str {
    endpoint.uri().authority().map_or("", |authority| authority.as_str())
}

fn parse(address: &str, scheme: &str) -> Option<Endpoint> {
    let rest = address.trim_start_matches("https://").trim_start_matches("http://").trim_end_matches('/');
    let (host, port) = match rest.rsplit_once(':') {
        _ if rest.parse::<Ipv6Addr>().is_ok() => (format!("[{rest}]"), 10400),
        Some((host, port)) if !rest.ends_with(']') => (host.into(), port.parse::<u16>().ok()?),
        _ => (rest.into(), 10400),
    };
    let endpoint = Endpoint::from_shared(format!("{scheme}://{host}:{port}")).ok()?;
    if port == 0 || host.is_empty() || endpoint.uri().host() != Some(&host) {
        return None;
    }
    endpoint
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(Duration::from_secs(10))
        .keep_alive_timeout(Duration::from_secs(5))
        .keep_alive_while_idle(true)
        // Only the windows of the calls may fill up, or a few idle readers would block the whole connection.
        .initial_stream_window_size(1 << 20)
        .initial_connection_window_size((1 << 31) - 1)
        .user_agent(concat!("streambus-rust/", env!("CARGO_PKG_VERSION")))
        .ok()
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}
