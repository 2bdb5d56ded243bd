//! The pages for people and monitoring: version, health and metrics.

use super::health;
use crate::gateway::Gateway;
use crate::{ETCD_VERSION, metrics};
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use serde_json::json;
use std::sync::Arc;
use tonic::body::Body;

pub(super) const TEXT: &str = "text/plain; charset=utf-8";
pub(super) const JSON: &str = "application/json";

pub(super) async fn answer(gateway: Arc<Gateway>, request: Request<Body>) -> Response<Body> {
    if request.method() != Method::GET && request.method() != Method::HEAD {
        let mut response = text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n");
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET"));
        return response;
    }
    match request.uri().path() {
        "/version" => {
            let versions = json!({ "etcdserver": ETCD_VERSION, "etcdcluster": "3.6.0", "storage": "3.6.0" });
            page(StatusCode::OK, JSON, versions.to_string())
        }
        "/health" => health::health(&gateway, request.uri()).await,
        "/metrics" => page(StatusCode::OK, "text/plain; version=0.0.4; charset=utf-8", metrics::page(&gateway).await),
        _ => {
            let checked = health::checks(&gateway, request.uri()).await;
            checked.unwrap_or_else(|| text(StatusCode::NOT_FOUND, "404 page not found\n"))
        }
    }
}

pub(super) fn text(code: StatusCode, body: &'static str) -> Response<Body> {
    page(code, TEXT, body.to_owned())
}

pub(super) fn page(code: StatusCode, kind: &'static str, body: String) -> Response<Body> {
    let mut response = Response::new(Body::new(Full::new(Bytes::from(body))));
    *response.status_mut() = code;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}
