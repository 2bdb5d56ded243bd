//! The pages for people and monitoring: version, health and metrics.

use crate::ETCD_VERSION;
use crate::calls::alarm;
use crate::gateway::{GLANCE, Gateway};
use crate::metrics;
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use serde_json::json;
use std::sync::Arc;
use synod_etcd::{KeyRange, RangeRequest};
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;

const TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";

pub(super) async fn answer(gateway: Arc<Gateway>, request: Request<Body>) -> Response<Body> {
    if request.method() != Method::GET && request.method() != Method::HEAD {
        let mut response = text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n");
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET"));
        return response;
    }
    let query = request.uri().query().unwrap_or_default();
    let has = |wanted: &str| query.split('&').any(|part| part == wanted || part.strip_suffix('=') == Some(wanted));
    match request.uri().path() {
        "/version" => {
            let versions = json!({ "etcdserver": ETCD_VERSION, "etcdcluster": "3.6.0", "storage": "3.6.0" });
            page(StatusCode::OK, JSON, versions.to_string())
        }
        "/health" => {
            let health = async {
                read(&gateway).await?;
                Ok(alarm::raised(&gateway).await.into_iter().find(|name| !has(&format!("exclude={name}"))))
            };
            let alarm: Result<_, Status> = if has("serializable=true") {
                // Whoever asks so wants to know whether the gateway itself works.
                Ok(timeout(GLANCE, health).await.ok().and_then(Result::ok).flatten())
            } else {
                health.await
            };
            match alarm {
                Ok(None) => page(StatusCode::OK, JSON, json!({ "health": "true", "reason": "" }).to_string()),
                Ok(Some(name)) => unhealthy(&format!("ALARM {name}")),
                Err(error) => unhealthy(&format!("RANGE ERROR:{}", error.message())),
            }
        }
        "/livez" => text(StatusCode::OK, if has("verbose") { "[+]gateway ok\nok\n" } else { "ok\n" }),
        "/readyz" | "/readyz/linearizable_read" => match read(&gateway).await {
            Ok(()) if has("verbose") => text(StatusCode::OK, "[+]linearizable_read ok\nok\n"),
            Ok(()) => text(StatusCode::OK, "ok\n"),
            Err(error) => {
                let reason = format!("[-]linearizable_read failed: {}\n", error.message());
                page(StatusCode::SERVICE_UNAVAILABLE, TEXT, reason)
            }
        },
        "/metrics" => page(StatusCode::OK, "text/plain; version=0.0.4; charset=utf-8", metrics::page(&gateway).await),
        _ => text(StatusCode::NOT_FOUND, "404 page not found\n"),
    }
}

fn unhealthy(reason: &str) -> Response<Body> {
    page(StatusCode::SERVICE_UNAVAILABLE, JSON, json!({ "health": "false", "reason": reason }).to_string())
}

/// Whether the replicas answer.
async fn read(gateway: &Gateway) -> Result<(), Status> {
    gateway.check_quorum()?;
    gateway.range(RangeRequest { range: KeyRange::one(&b"health"[..]), ..RangeRequest::default() }).await.map(drop)
}

pub(super) fn text(code: StatusCode, body: &'static str) -> Response<Body> {
    page(code, TEXT, body.to_owned())
}

fn page(code: StatusCode, kind: &'static str, body: String) -> Response<Body> {
    let mut response = Response::new(Body::new(Full::new(Bytes::from(body))));
    *response.status_mut() = code;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}
