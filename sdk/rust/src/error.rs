//! Errors, and their translation from gRPC statuses.

use std::error::Error as StdError;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, iter};

use percent_encoding::percent_decode;
use tonic::{Code, Status};

use crate::proto;

/// The result of a call to StreamBus.
pub type Result<T, E = Error> = std::result::Result<T, E>;

macro_rules! error_kinds {
    ($($kind:ident $name:literal $meaning:literal)*) => {
        /// The errors that programs usually handle. [`Error::name`] distinguishes the others.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum ErrorKind {
            $(#[doc = concat!("`", $name, "`: ", $meaning)] $kind,)*
            /// Any other error. It may get a kind of its own in a later version.
            Other,
        }

        impl ErrorKind {
            fn named(name: &str) -> Self {
                match name {
                    $($name => Self::$kind,)*
                    _ => Self::Other,
                }
            }
        }
    };
}

error_kinds! {
    Usage "USAGE" "an argument is wrong, or the client or transaction is closed."
    Network "NETWORK_EXCEPTION" "the connection failed."
    TimedOut "REQUEST_TIMED_OUT" "the time limit has passed. The request may still have succeeded."
    TlsHandshakeFailed "TLS_HANDSHAKE_FAILED" "client and broker can't set up TLS."
    AuthenticationRequired "AUTHENTICATION_REQUIRED" "the broker requires a token."
    AuthenticationFailed "SASL_AUTHENTICATION_FAILED" "the broker rejects the token."
    UnknownTopicOrPartition "UNKNOWN_TOPIC_OR_PARTITION" "the topic or partition doesn't exist."
    TopicAlreadyExists "TOPIC_ALREADY_EXISTS" "the name is taken."
    MessageTooLarge "MESSAGE_TOO_LARGE" "the record is larger than the topic accepts."
    OffsetOutOfRange "OFFSET_OUT_OF_RANGE" "the partition has no such offset."
    InvalidFilter "INVALID_FILTER" "the broker can't read the filter."
    GroupNotFound "GROUP_ID_NOT_FOUND" "the group doesn't exist."
    NonEmptyGroup "NON_EMPTY_GROUP" "the group still has members."
    FencedInstanceId "FENCED_INSTANCE_ID" "a newer member has taken the instance id."
    ProducerFenced "PRODUCER_FENCED" "a newer producer has taken the transactional id."
    TransactionAbortable "TRANSACTION_ABORTABLE" "the transaction was aborted, and you can run it again."
    TransactionOutcomeUnknown "TRANSACTION_OUTCOME_UNKNOWN" "the commit may or may not have succeeded."
    KeyChanged "KEY_CHANGED" "the condition doesn't hold, so nothing was written."
    StreamNotFound "STREAM_NOT_FOUND" "the stream doesn't exist."
    StreamClosed "STREAM_CLOSED" "the stream takes no more appends."
}

/// A failure that remains after the client's own retries. It prints its name, what happened, and the remedy.
#[derive(Clone)]
pub struct Error(Arc<Details>);

struct Details {
    code: Code,
    name: String,
    text: String,
    remedy: String,
    had_no_effect: bool,
    turned_away: bool,
    unsent: bool,
}

impl Error {
    /// The error as a value to match on.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::named(self.name())
    }

    /// The gRPC status code.
    pub fn code(&self) -> Code {
        self.0.code
    }

    /// The name in `docs/reference/errors.md`, such as `KEY_CHANGED`.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// What to do about it.
    pub fn remedy(&self) -> &str {
        &self.0.remedy
    }

    /// Whether a send timed out before its record left the client, so that the record will never be stored.
    ///
    /// After any other timeout, the record may be stored.
    pub fn is_unsent(&self) -> bool {
        self.0.unsent
    }

    pub(crate) fn had_no_effect(&self) -> bool {
        self.0.had_no_effect
    }

    /// What happened, without name and remedy.
    pub(crate) fn reason(&self) -> &str {
        self.0.text.trim_start_matches(self.name()).trim_end_matches(self.remedy()).trim_matches([':', '.', ' '])
    }

    pub(crate) fn new(code: Code, name: &str, reason: impl AsRef<str>, remedy: &str) -> Self {
        Self(Arc::new(Details::new(code, name, reason.as_ref(), remedy)))
    }

    pub(crate) fn usage(reason: impl AsRef<str>, remedy: &str) -> Self {
        Self::new(Code::InvalidArgument, "USAGE", reason, remedy)
    }

    pub(crate) fn closed() -> Self {
        Self::new(Code::FailedPrecondition, "USAGE", "the client is closed", "Connect again.")
    }

    pub(crate) fn silent() -> Self {
        Self::broken("the broker has fallen silent")
    }

    pub(crate) fn broken(reason: impl AsRef<str>) -> Self {
        Self(Arc::new(Details::broken(reason.as_ref())))
    }

    pub(crate) fn unexpected(reason: impl AsRef<str>) -> Self {
        Self::new(Code::Internal, "UNKNOWN_SERVER_ERROR", reason, CHECK_PORT)
    }

    pub(crate) fn timed_out(limit: Duration, last: Option<&Error>) -> Self {
        Self(Arc::new(Details::timed_out(format!("the request did not succeed within {limit:?}"), last, CHECK_EFFECT)))
    }

    pub(crate) fn unanswered(limit: Duration, last: Option<&Error>) -> Self {
        let reason = format!("the record got no answer within {limit:?}, and may still be stored");
        Self(Arc::new(Details::timed_out(reason, last, CHECK_EFFECT)))
    }

    pub(crate) fn unsent(limit: Duration, last: Option<&Error>) -> Self {
        let reason = format!("the record could not be sent within {limit:?}, and was not stored");
        let details = Details::timed_out(reason, last, "Check the broker, and send the record again.");
        Self(Arc::new(Details { unsent: true, ..details }))
    }

    pub(crate) fn from_problem(problem: proto::Problem) -> Self {
        Self::new(Code::Aborted, &problem.name, problem.message, &problem.remedy)
    }

    pub(crate) fn from_refusal(problem: proto::Problem) -> Self {
        Self::new(Code::InvalidArgument, &problem.name, problem.message, &problem.remedy)
    }

    /// For a call that has no response yet. After a GOAWAY, h2 fails only the streams that the broker never accepted.
    pub(crate) fn from_opening(status: Status) -> Self {
        let is_turned_away = |cause: &(dyn StdError + 'static)| {
            cause.downcast_ref::<h2::Error>().is_some_and(|error| error.is_go_away() && error.is_remote())
                || cause.downcast_ref::<hyper::Error>().is_some_and(hyper::Error::is_canceled)
        };
        if !chain(&status).any(is_turned_away) {
            return Self::from_status(status);
        }
        Self(Arc::new(Details { had_no_effect: true, turned_away: true, ..Details::broken(&root_cause(&status)) }))
    }

    /// Whether the connection was closing, so that the call never began. A new connection may well take it.
    pub(crate) fn is_turned_away(&self) -> bool {
        self.0.turned_away
    }

    pub(crate) fn from_status(status: Status) -> Self {
        let trailer = |name| Some(percent_decode(status.metadata().get(name)?.as_bytes()).decode_utf8_lossy());
        let code = status.code();
        // Tonic reports a broken connection or stream with any of these codes.
        let broken = matches!(code, Code::Unavailable | Code::Unknown | Code::Internal | Code::Cancelled);
        let details = match (trailer("streambus-error"), status.source()) {
            (Some(name), _) => Details {
                code,
                name: name.into(),
                text: status.message().into(),
                remedy: trailer("streambus-remedy").unwrap_or_default().into(),
                had_no_effect: trailer("streambus-retry").is_some_and(|retry| retry == "safe"),
                turned_away: false,
                unsent: false,
            },
            (None, Some(source)) => Details {
                had_no_effect: chain(source).any(|cause| cause.is::<tonic::ConnectError>()),
                ..Details::broken(&root_cause(source))
            },
            (None, None) if broken => Details::broken(status.message()),
            (None, None) => Details::new(code, "UNKNOWN_SERVER_ERROR", status.message(), CHECK_PORT),
        };
        Self(Arc::new(details))
    }
}

const CHECK_PORT: &str = "Check that the address is the gRPC port of an up-to-date StreamBus broker.";
const CHECK_EFFECT: &str = "Check the broker. Before you repeat a write, check whether it took effect.";

impl Details {
    fn new(code: Code, name: &str, reason: &str, remedy: &str) -> Self {
        let text = format!("{name}: {}. {remedy}", reason.trim_end_matches('.'));
        Self {
            code,
            name: name.into(),
            text,
            remedy: remedy.into(),
            had_no_effect: false,
            turned_away: false,
            unsent: false,
        }
    }

    fn timed_out(reason: String, last: Option<&Error>, remedy: &str) -> Self {
        let last = last.map(|error| format!("; the last error was {}: {}", error.name(), error.reason()));
        Self::new(Code::DeadlineExceeded, "REQUEST_TIMED_OUT", &(reason + &last.unwrap_or_default()), remedy)
    }

    fn broken(reason: &str) -> Self {
        Self::new(Code::Unavailable, "NETWORK_EXCEPTION", reason, CHECK_EFFECT)
    }
}

pub(crate) fn chain<'a>(error: &'a (dyn StdError + 'static)) -> impl Iterator<Item = &'a (dyn StdError + 'static)> {
    iter::successors(Some(error), |&error| error.source())
}

pub(crate) fn root_cause(error: &(dyn StdError + 'static)) -> String {
    chain(error).last().unwrap_or(error).to_string()
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.text)
    }
}

// People read this form, too: `main` and `unwrap` print it.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self} ({:?})", self.code())
    }
}

impl StdError for Error {}
