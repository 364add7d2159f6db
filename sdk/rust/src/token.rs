//! Tokens: where they come from, and their form in a request.

use std::fmt;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use tonic::metadata::AsciiMetadataValue;

use crate::{BoxError, Code, Error, Result};

#[derive(Clone)]
pub enum Token {
    Fixed(String),
    Function(Arc<dyn Fn() -> BoxFuture<'static, Result<String, BoxError>> + Send + Sync>),
}

impl Token {
    /// Returns the value for `authorization`, or `None` if the token is empty.
    pub async fn authorization(&self) -> Result<Option<AsciiMetadataValue>> {
        let token = match self {
            Self::Fixed(token) => token.clone(),
            Self::Function(function) => function().await.map_err(|error| {
                let reason = format!("the token function failed: {error}");
                Error::new(Code::Unauthenticated, "AUTHENTICATION_REQUIRED", reason, "Make it return a token.")
            })?,
        };
        let token = token.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
        match AsciiMetadataValue::try_from(format!("Bearer {token}")) {
            _ if token.is_empty() => Ok(None),
            Ok(mut value) if token.is_ascii() => {
                value.set_sensitive(true);
                Ok(Some(value))
            }
            _ => Err(Error::usage("the token is not one line of ASCII", "Pass the token alone.")),
        }
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(..)")
    }
}
