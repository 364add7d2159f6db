//! The options of a client, and their checks.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt, TryFutureExt};
use tonic::metadata::MetadataMap;
use tonic::transport::Endpoint;

use crate::address::Transport;
use crate::connection::{Connection, Options};
use crate::tls::Tls;
use crate::token::Token;
use crate::{BoxError, Client, Error, Pem, Result};

/// After this time, a partition may forget its producer and store a retried record twice.
const MAX_SEND_TIMEOUT: Duration = Duration::from_secs(300);
const MAX_CONNECT_TIMEOUT: Duration = Duration::from_secs(3600);

/// How messages travel between client and broker; see [`ClientBuilder::compression`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Compression {
    /// Uncompressed.
    #[default]
    None,
    /// With gRPC's gzip compression.
    Gzip,
}

/// The options of a [`Client`]; see [`Client::builder`].
#[derive(Clone, Debug)]
#[must_use = "call `connect`"]
pub struct ClientBuilder {
    servers: String,
    token: Token,
    allow_insecure_token: bool,
    tls: Tls,
    name: Option<String>,
    connect_timeout: Option<Duration>,
    send_timeout: Option<Duration>,
    compression: Compression,
    discovery: bool,
}

impl ClientBuilder {
    pub(crate) fn new(servers: String) -> Self {
        let token = Token::Fixed(std::env::var_os("STREAMBUS_TOKEN").unwrap_or_default().to_string_lossy().into());
        Self {
            servers,
            token,
            allow_insecure_token: false,
            tls: Tls::from_env(),
            name: None,
            connect_timeout: None,
            send_timeout: None,
            compression: Compression::None,
            discovery: true,
        }
    }

    /// Names this client for the broker's console and logs, with 1 to 64 printable ASCII characters.
    pub fn name(self, name: impl Into<String>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    /// Limits [`connect`](Self::connect) as a whole, to at most an hour. By default, each address gets 5 seconds.
    pub fn connect_timeout(self, timeout: Duration) -> Self {
        Self { connect_timeout: Some(timeout), ..self }
    }

    /// Limits each record's wait for buffer space and for its answer, to at most 5 minutes.
    ///
    /// By default, a record gets 2 minutes once it has space. [`Error::is_unsent`] says whether a record that timed out
    /// may still be stored.
    pub fn send_timeout(self, timeout: Duration) -> Self {
        Self { send_timeout: Some(timeout), ..self }
    }

    /// Compresses requests, and asks the broker to compress large responses. It is off by default.
    pub fn compression(self, compression: Compression) -> Self {
        Self { compression, ..self }
    }

    /// Whether to learn the other brokers from the first, which is the default. Turn it off behind a proxy.
    pub fn discovery(self, discovery: bool) -> Self {
        Self { discovery, ..self }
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
        check_timeout("connect_timeout", self.connect_timeout, MAX_CONNECT_TIMEOUT)?;
        check_timeout("send_timeout", self.send_timeout, MAX_SEND_TIMEOUT)?;
        let (metadata, transport) = (self.metadata()?, self.transport()?);
        let endpoints = self.endpoints(&transport)?;
        let Self { token, connect_timeout, send_timeout, compression, discovery, .. } = self;
        let options = Options { token, metadata, transport, connect_timeout, send_timeout, compression, discovery };
        Ok(Client::new(Connection::open(endpoints, options).await?))
    }

    fn metadata(&self) -> Result<MetadataMap> {
        let mut metadata = MetadataMap::new();
        let Some(name) = &self.name else { return Ok(metadata) };
        let printable = name.bytes().all(|byte| matches!(byte, b' '..=b'~'));
        // HTTP/2 forbids spaces around a value.
        match name.trim().parse() {
            Ok(value) if printable && name.len() <= 64 && !name.trim().is_empty() => {
                metadata.insert("streambus-client-name", value);
                Ok(metadata)
            }
            _ => Err(Error::usage(format!("the client's name is {name:?}"), "Use 1 to 64 printable ASCII characters.")),
        }
    }

    fn transport(&self) -> Result<Transport> {
        if self.servers.to_ascii_lowercase().contains("https://") || !self.tls.sources().is_empty() {
            return Ok(Transport::Tls(self.tls.read()?.into()));
        }
        let has_token = !matches!(&self.token, Token::Fixed(token) if token.trim().is_empty());
        Ok(if has_token && !self.allow_insecure_token { Transport::Loopback } else { Transport::Plain })
    }

    fn endpoints(&self, transport: &Transport) -> Result<Vec<Endpoint>> {
        let servers = self.servers.to_ascii_lowercase();
        servers.trim().trim_end_matches(',').split(',').map(|address| transport.endpoint(address.trim())).collect()
    }
}

fn check_timeout(option: &str, timeout: Option<Duration>, max: Duration) -> Result<()> {
    match timeout {
        Some(timeout) if !(Duration::from_millis(1)..=max).contains(&timeout) => {
            Err(Error::usage(format!("{option} is {timeout:?}"), &format!("Use 1ms to {max:?}.")))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn endpoints(builder: &ClientBuilder) -> Result<Vec<Endpoint>> {
        builder.endpoints(&builder.transport()?)
    }

    #[test]
    fn completes_addresses() {
        let endpoints = endpoints(&Client::builder(" LocalHost, http://127.0.0.1:7/ ,[::1],::1,[::1]:8,")).unwrap();
        let addresses: Vec<_> = endpoints.iter().map(|endpoint| endpoint.uri().authority().unwrap().as_str()).collect();
        assert_eq!(addresses, ["localhost:10400", "127.0.0.1:7", "[::1]:10400", "[::1]:10400", "[::1]:8"]);
    }

    #[test]
    fn names_an_invalid_address() {
        for address in ["", ":1", "a:", "a:0", "a:-1", "a:65536", "a b", "a/b", "a:1/b", "ws://a:1", "a:1:2"] {
            let error = endpoints(&Client::builder(address)).unwrap_err();
            assert_eq!(error.reason(), format!("{address:?} is not a valid address"));
        }
    }

    #[test]
    fn keeps_a_token_secret() {
        let builder = Client::builder("localhost,broker.invalid").token("secret");
        assert!(!format!("{builder:?}").contains("secret"));
        assert_eq!(endpoints(&builder).unwrap_err().reason(), "the token would travel to broker.invalid without TLS");
        assert_eq!(endpoints(&builder.allow_insecure_token()).unwrap().len(), 2);
    }
}
