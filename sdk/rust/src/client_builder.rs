//! The options of a client, and the parsing of addresses.

use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt, TryFutureExt};
use tonic::transport::Endpoint;

use crate::connection::{CONNECT_TIMEOUT, Connection};
use crate::tls::Tls;
use crate::token::Token;
use crate::{BoxError, Client, Error, Pem, Result};

/// The options of a [`Client`]; see [`Client::builder`].
#[derive(Clone, Debug)]
#[must_use = "call `connect`"]
pub struct ClientBuilder {
    servers: String,
    token: Token,
    allow_insecure_token: bool,
    tls: Tls,
}

impl ClientBuilder {
    pub(crate) fn new(servers: String) -> Self {
        let token = Token::Fixed(std::env::var_os("STREAMBUS_TOKEN").unwrap_or_default().to_string_lossy().into());
        Self { servers, token, allow_insecure_token: false, tls: Tls::from_env() }
    }

    /// Authenticates with this token. The default is `STREAMBUS_TOKEN`.
    pub fn token(self, token: impl Into<String>) -> Self {
        Self { token: Token::Fixed(token.into()), ..self }
    }

    /// Calls `function` for the first token, and again whenever the broker rejects one.
    pub fn token_with<F, E>(self, function: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: Into<BoxError> + 'static,
    {
        Self { token: Token::Function(Arc::new(move || function().map_err(Into::into).boxed())), ..self }
    }

    /// Allows sending the token without TLS to other hosts than loopback, where the network can read it.
    pub fn allow_insecure_token(self) -> Self {
        Self { allow_insecure_token: true, ..self }
    }

    /// Turns TLS on, and trusts these authorities instead of the system's. The default is `STREAMBUS_TLS_CA`.
    pub fn tls_ca(mut self, certificates: Pem) -> Self {
        self.tls.ca = Some(certificates);
        self
    }

    /// Turns TLS on, with a client certificate. The defaults are `STREAMBUS_TLS_CERT` and `STREAMBUS_TLS_KEY`.
    pub fn tls_identity(mut self, certificate: Pem, key: Pem) -> Self {
        (self.tls.certificate, self.tls.key) = (Some(certificate), Some(key));
        self
    }

    /// Connects to the first broker that is serving. It tries each address once.
    pub async fn connect(self) -> Result<Client> {
        Ok(Client::new(Connection::open(self.endpoints()?, self.token).await?))
    }

    fn endpoints(&self) -> Result<Vec<Endpoint>> {
        let servers = self.servers.to_ascii_lowercase();
        let secure = servers.contains("https://") || !self.tls.sources().is_empty();
        let has_token = !matches!(&self.token, Token::Fixed(token) if token.trim().is_empty());
        let endpoints = servers.trim().trim_end_matches(',').split(',').map(str::trim).map(|address| {
            let endpoint = parse(address, if secure { "https" } else { "http" }).ok_or_else(|| {
                let remedy = "Use HOST, HOST:PORT or https://HOST:PORT, with a port from 1 to 65535.";
                let shown = address.rsplit_once('@').map_or(address.into(), |(_, host)| format!("...@{host}"));
                Error::usage(format!("{shown:?} is not a valid address"), remedy)
            })?;
            if secure {
                return self.tls.secure(endpoint);
            }
            if has_token && !self.allow_insecure_token && !endpoint.uri().host().is_some_and(is_loopback) {
                let reason = format!("the token would travel to {address} without TLS");
                return Err(Error::usage(reason, "Use https://, or call allow_insecure_token()."));
            }
            Ok(endpoint)
        });
        endpoints.collect()
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn completes_addresses() {
        let endpoints = Client::builder(" LocalHost, http://127.0.0.1:7/ ,[::1],::1,[::1]:8,").endpoints().unwrap();
        let addresses: Vec<_> = endpoints.iter().map(|endpoint| endpoint.uri().authority().unwrap().as_str()).collect();
        assert_eq!(addresses, ["localhost:10400", "127.0.0.1:7", "[::1]:10400", "[::1]:10400", "[::1]:8"]);
    }

    #[test]
    fn names_an_invalid_address() {
        for address in ["", ":1", "a:", "a:0", "a:-1", "a:65536", "a b", "a/b", "a:1/b", "ws://a:1", "a:1:2"] {
            let error = Client::builder(address).endpoints().unwrap_err();
            assert_eq!(error.reason(), format!("{address:?} is not a valid address"));
        }
    }

    #[test]
    fn keeps_a_token_secret() {
        let builder = Client::builder("localhost,broker.invalid").token("secret");
        assert!(!format!("{builder:?}").contains("secret"));
        assert_eq!(builder.endpoints().unwrap_err().reason(), "the token would travel to broker.invalid without TLS");
        assert_eq!(builder.allow_insecure_token().endpoints().unwrap().len(), 2);
    }
}
