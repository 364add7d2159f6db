//! TLS settings, and the PEM files behind them.

use std::path::PathBuf;
use std::{env, fmt, fs};

use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity};

use crate::error::root_cause;
use crate::{Error, Result};

/// Certificates or a private key in PEM format, as UTF-8 or UTF-16 with any line ends.
#[derive(Clone)]
pub struct Pem(Source);

#[derive(Clone)]
enum Source {
    File(PathBuf),
    Bytes(Vec<u8>),
}

impl Pem {
    /// A file, which is read when the client connects.
    pub fn file(path: impl Into<PathBuf>) -> Self {
        Self(Source::File(path.into()))
    }

    /// The content itself.
    pub fn bytes(content: impl Into<Vec<u8>>) -> Self {
        Self(Source::Bytes(content.into()))
    }

    fn from_env(name: &str) -> Option<Self> {
        env::var_os(name).filter(|path| !path.is_empty()).map(Self::file)
    }

    fn read(&self, label: &str) -> Result<String> {
        let text = match &self.0 {
            Source::Bytes(bytes) => normalize(bytes),
            Source::File(path) => normalize(&fs::read(path).map_err(|error| {
                Error::usage(format!("can't read {self:?}: {error}"), "Correct the path or its permissions.")
            })?),
        };
        if !text.contains(&format!("{label}-----")) {
            return Err(Error::usage(format!("{self:?} contains no {label}"), "Use PEM, which has -----BEGIN lines."));
        }
        Ok(text)
    }
}

/// PEM is ASCII, so dropping other bytes removes byte order marks, and decodes UTF-16 in either byte order.
fn normalize(bytes: &[u8]) -> String {
    let text: String = bytes.iter().filter(|byte| matches!(byte, 1..128)).copied().map(char::from).collect();
    text.split(['\r', '\n']).filter(|line| !line.is_empty()).flat_map(|line| [line.trim(), "\n"]).collect()
}

impl fmt::Debug for Pem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Source::File(path) if !path.to_string_lossy().contains("-----BEGIN") => path.fmt(f),
            Source::File(_) => f.write_str("(PEM text in place of a path)"),
            Source::Bytes(bytes) => write!(f, "({} bytes)", bytes.len()),
        }
    }
}

#[derive(Clone, Debug)]
pub struct Tls {
    pub ca: Option<Pem>,
    pub certificate: Option<Pem>,
    pub key: Option<Pem>,
}

impl Tls {
    pub fn from_env() -> Self {
        let [ca, certificate, key] = ["STREAMBUS_TLS_CA", "STREAMBUS_TLS_CERT", "STREAMBUS_TLS_KEY"].map(Pem::from_env);
        Self { ca, certificate, key }
    }

    pub fn sources(&self) -> Vec<&Pem> {
        [&self.ca, &self.certificate, &self.key].into_iter().flatten().collect()
    }

    pub fn read(&self) -> Result<Secure> {
        let config = ClientTlsConfig::new().timeout(crate::connection::CONNECT_TIMEOUT);
        let config = match &self.ca {
            Some(ca) => config.ca_certificate(Certificate::from_pem(ca.read("CERTIFICATE")?)),
            None => config.with_native_roots(),
        };
        let config = match (&self.certificate, &self.key) {
            (None, None) => config,
            (Some(certificate), Some(key)) => {
                config.identity(Identity::from_pem(certificate.read("CERTIFICATE")?, key.read("PRIVATE KEY")?))
            }
            (Some(only), None) | (None, Some(only)) => {
                let reason = format!("a client needs a certificate and its key, but only {only:?} is set");
                return Err(Error::usage(reason, "Set both STREAMBUS_TLS_CERT and STREAMBUS_TLS_KEY."));
            }
        };
        Ok(Secure { config, sources: format!("{:?}", self.sources()) })
    }
}

/// The settings with the content of their files.
pub struct Secure {
    config: ClientTlsConfig,
    sources: String,
}

impl Secure {
    /// The broker's certificate must name the endpoint's host.
    pub fn apply(&self, endpoint: Endpoint) -> Result<Endpoint> {
        let host = endpoint.uri().host().unwrap_or_default().trim_matches(['[', ']']);
        let config = self.config.clone().domain_name(host);
        endpoint.tls_config(config).map_err(|error| {
            let reason = format!("can't set up TLS with {}: {}", self.sources, root_cause(&error));
            Error::usage(reason, "Use complete PEM files, and the certificate's own key without a password.")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_pem_as_editors_save_it() {
        let text = "\u{feff}-----BEGIN CERTIFICATE----- \r\n  QUJD\r\n-----END CERTIFICATE-----";
        let utf16 = |order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect::<Vec<_>>();
        for bytes in [text.into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            let read = Pem::bytes(bytes).read("CERTIFICATE").unwrap();
            assert_eq!(read, "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n");
        }
    }
}
