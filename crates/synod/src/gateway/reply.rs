//! What the gateway answers: each outcome of a call has a status of its own.

use super::json::{self, Integers};
use super::revocation::Revocation;
use crate::{CallError, Failure};
use bytes::Bytes;
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt, Full};
use hyper::header::{CONTENT_TYPE, HeaderValue, RETRY_AFTER, X_CONTENT_TYPE_OPTIONS};
use hyper::{Response, StatusCode};
use schemars::JsonSchema;
use serde::Serialize;
use std::convert::Infallible;
use synod_kernel::request::MAX_RESULT_BYTES;

/// Characters of a field or a cause, at most. Both can quote the request.
const QUOTED_MAX: usize = 1000;
/// An answer up to this many bytes is too long only beside the other large answers of its batch.
const ANSWER_BYTES_MAX: u64 = MAX_RESULT_BYTES as u64 - 128;

/// The status of an unknown outcome. It must be no success, and none that clients or proxies repeat by themselves, as
/// they do with 408, 429 and those from 500 on.
pub(super) const UNKNOWN_OUTCOME: StatusCode = StatusCode::FAILED_DEPENDENCY;

pub(super) type Body = BoxBody<Bytes, Infallible>;

/// A status with its JSON.
#[derive(Clone, Debug)]
pub(super) struct Reply {
    pub(super) status: StatusCode,
    pub(super) body: Bytes,
}

/// Why there is no answer.
#[derive(Serialize, JsonSchema)]
pub(super) struct NoAnswer {
    outcome: CallOutcome,
    /// Whether the cause passes by itself, so that the same request should be sent again.
    #[schemars(default)]
    retry: bool,
    /// The reason, as a sentence.
    cause: String,
    /// Where the JSON of the request is wrong, or what JSON cannot express of the answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<String>,
}

/// Whether the service has executed the operation. The service may have declined an operation that it has executed.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum CallOutcome {
    NotExecuted,
    Unknown,
    Executed,
}

impl Reply {
    /// The operation was executed, and this is its answer.
    pub(super) fn answer(answer: &impl Serialize, integers: Integers) -> Self {
        match json::write(answer, integers) {
            Ok(body) => Self { status: StatusCode::OK, body: format!("{body}\n").into() },
            Err(why) => Self::no_answer(StatusCode::GONE, false, Some(&why.field), &format!("executed, but {why}")),
        }
    }

    /// Nothing has changed, and nothing will.
    pub(super) fn refusal(status: StatusCode, cause: &str) -> Self {
        let passes = matches!(
            status,
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS
        );
        Self::no_answer(status, passes, None, cause)
    }

    /// A refusal that names the field which has caused it.
    pub(super) fn refusal_at(status: StatusCode, field: &str, cause: &str) -> Self {
        Self::no_answer(status, false, Some(field), cause)
    }

    /// A refusal for a temporary cause, with the status 503.
    pub(super) fn unavailable(cause: &str) -> Self {
        Self::refusal(StatusCode::SERVICE_UNAVAILABLE, cause)
    }

    /// The replicas no longer admit the gateway's key.
    pub(super) fn shut_out() -> Self {
        Self::refusal(StatusCode::FORBIDDEN, "the replicas refuse this gateway's key: it is revoked or not registered")
    }

    /// The operation may have been executed, or may still be. A repetition under its key finds that out.
    pub(super) fn unknown_yet(cause: &str) -> Self {
        Self::no_answer(UNKNOWN_OUTCOME, true, None, &format!("{cause}; repeat the call with the same key"))
    }

    /// The operation may have been executed, and no repetition will tell.
    pub(super) fn unknown(cause: &str) -> Self {
        let cause = format!("{cause}; read the state to learn whether the call has taken effect");
        Self::no_answer(UNKNOWN_OUTCOME, false, None, &cause)
    }

    /// The reply to a call that may write.
    pub(super) fn of_call(error: &CallError, revocation: &Revocation) -> Self {
        let cause = &error.to_string();
        match error {
            CallError::NotExecuted(_) if revocation.is_final() => Self::shut_out(),
            CallError::NotExecuted(_)
            | CallError::Failed(Failure::AnswerTooLong { bytes: ..=ANSWER_BYTES_MAX, .. }) => Self::unavailable(cause),
            CallError::Failed(Failure::NotPermitted) => Self::refusal(StatusCode::FORBIDDEN, cause),
            CallError::Failed(_) => Self::refusal(StatusCode::UNPROCESSABLE_ENTITY, cause),
            CallError::Unknown | CallError::RefusedOrForgotten | CallError::FallenBehind { .. } => Self::unknown(cause),
            CallError::NotUnderstood | CallError::NoReceipt(_) => {
                let cause = format!("{cause}; read the state to learn whether it has changed anything");
                Self::no_answer(StatusCode::GONE, false, None, &cause)
            }
        }
    }

    /// The reply to a read, which changes nothing whatever comes of it.
    pub(super) fn of_read(error: &CallError, revocation: &Revocation) -> Self {
        match error {
            CallError::Failed(_) | CallError::NotExecuted(_) | CallError::NotUnderstood => {
                Self::of_call(error, revocation)
            }
            CallError::FallenBehind { .. } => Self::unavailable(&error.to_string()),
            _ if revocation.is_final() => Self::shut_out(),
            _ => Self::unavailable("too few replicas have answered in time"),
        }
    }

    fn no_answer(status: StatusCode, retry: bool, field: Option<&str>, cause: &str) -> Self {
        let outcome = match status {
            UNKNOWN_OUTCOME => CallOutcome::Unknown,
            StatusCode::GONE => CallOutcome::Executed,
            _ => CallOutcome::NotExecuted,
        };
        let short = |text: &str| text.chars().take(QUOTED_MAX).collect();
        let body = serde_json::to_string(&NoAnswer { outcome, retry, cause: short(cause), field: field.map(short) });
        Self { status, body: format!("{}\n", body.expect("text is JSON")).into() }
    }
}

impl From<Reply> for Response<Body> {
    fn from(Reply { status, body }: Reply) -> Self {
        let mut response = response("application/json", Full::new(body).boxed());
        *response.status_mut() = status;
        if matches!(status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS) {
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}

/// A response with the status 200.
pub(super) fn response(kind: &'static str, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}
