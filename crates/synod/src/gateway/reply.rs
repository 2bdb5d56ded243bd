//! What the gateway answers: each outcome of a call has a status of its own.

use super::json;
use crate::{CallError, Failure};
use bytes::Bytes;
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt, Full};
use hyper::header::{CONTENT_TYPE, HeaderValue, X_CONTENT_TYPE_OPTIONS};
use hyper::{Response, StatusCode};
use schemars::JsonSchema;
use serde::Serialize;
use std::convert::Infallible;

/// Characters of a field or a cause, at most. Both can quote the request.
const QUOTED_MAX: usize = 1000;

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
    /// The reason, as a sentence.
    cause: String,
    /// Where the JSON of the request is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<String>,
}

/// Whether the operation has taken effect.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum CallOutcome {
    NotExecuted,
    Unknown,
    Executed,
}

impl Reply {
    /// The operation was executed, and this is its answer.
    pub(super) fn answer(answer: &impl Serialize) -> Self {
        match json::write(answer) {
            Ok(body) => Self { status: StatusCode::OK, body: format!("{body}\n").into() },
            Err(why) => Self::no_answer(StatusCode::GONE, None, &format!("executed, but the answer is no JSON: {why}")),
        }
    }

    /// Nothing has changed, and nothing will.
    pub(super) fn refusal(status: StatusCode, cause: &str) -> Self {
        Self::refusal_at(status, None, cause)
    }

    /// The same because of a field.
    pub(super) fn refusal_at(status: StatusCode, field: Option<String>, cause: &str) -> Self {
        Self::no_answer(status, field, cause)
    }

    /// The operation may have been executed, or may still be.
    pub(super) fn unknown(cause: &str) -> Self {
        Self::no_answer(StatusCode::ACCEPTED, None, cause)
    }

    /// The reply to a call that may write.
    pub(super) fn of_call(error: &CallError) -> Self {
        let status = match error {
            CallError::NotExecuted(_) => StatusCode::SERVICE_UNAVAILABLE,
            CallError::Failed(Failure::NotPermitted) => StatusCode::FORBIDDEN,
            CallError::Failed(_) => StatusCode::UNPROCESSABLE_ENTITY,
            CallError::Unknown => StatusCode::ACCEPTED,
            CallError::AnswerForgotten | CallError::NotUnderstood | CallError::NoReceipt(_) => StatusCode::GONE,
        };
        Self::no_answer(status, None, &error.to_string())
    }

    /// The reply to a read, which changes nothing whatever comes of it.
    pub(super) fn of_read(error: &CallError) -> Self {
        match error {
            CallError::Failed(_) | CallError::NotExecuted(_) | CallError::NotUnderstood => Self::of_call(error),
            _ => Self::refusal(StatusCode::SERVICE_UNAVAILABLE, "too few replicas have answered in time"),
        }
    }

    /// Whether the operation has taken effect, or may have.
    pub(super) fn may_have_effect(&self) -> bool {
        matches!(self.status, StatusCode::OK | StatusCode::ACCEPTED | StatusCode::GONE)
    }

    fn no_answer(status: StatusCode, field: Option<String>, cause: &str) -> Self {
        let outcome = match status {
            StatusCode::ACCEPTED => CallOutcome::Unknown,
            StatusCode::GONE => CallOutcome::Executed,
            _ => CallOutcome::NotExecuted,
        };
        let short = |text: &str| text.chars().take(QUOTED_MAX).collect();
        let body = json::write(&NoAnswer { outcome, cause: short(cause), field: field.as_deref().map(short) });
        Self { status, body: format!("{}\n", body.expect("text is JSON")).into() }
    }
}

impl From<Reply> for Response<Body> {
    fn from(Reply { status, body }: Reply) -> Self {
        let mut response = response("application/json", Full::new(body).boxed());
        *response.status_mut() = status;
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
