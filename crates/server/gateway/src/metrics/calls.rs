//! Counts calls, their outcomes and their bytes, from the outside: each call that begins is counted once when it ends.

use super::{Label, buckets};
use crate::descriptors::DESCRIPTORS;
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::Frame;
use hyper::{HeaderMap, Request, Response};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;
use prost_reflect::MethodDescriptor;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use tokio::time::Instant;
use tonic::Code;
use tonic::body::Body;

/// The labels of a method: its service, its name and its type.
type Method = [Label; 3];

/// The methods that exist, by their paths. Others are not counted, so that no client can make up series.
static METHODS: LazyLock<BTreeMap<String, MethodDescriptor>> = LazyLock::new(|| {
    let methods = DESCRIPTORS.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    methods.map(|method| (format!("/{}/{}", method.parent_service().full_name(), method.name()), method)).collect()
});

/// gRPC's codes by their numbers, as etcd spells them.
const CODES: [&str; 17] = [
    "OK",
    "Canceled",
    "Unknown",
    "InvalidArgument",
    "DeadlineExceeded",
    "NotFound",
    "AlreadyExists",
    "PermissionDenied",
    "ResourceExhausted",
    "FailedPrecondition",
    "Aborted",
    "OutOfRange",
    "Unimplemented",
    "Internal",
    "Unavailable",
    "DataLoss",
    "Unauthenticated",
];

pub(crate) struct Calls {
    started: Family<Method, Counter>,
    handled: Family<[Label; 4], Counter>,
    seconds: Family<Method, Histogram, fn() -> Histogram>,
    received_bytes: Counter,
    sent_bytes: Counter,
}

/// A call that has begun. It counts as cancelled if it is dropped before its status was sent.
pub(crate) struct Counted {
    calls: Arc<Calls>,
    /// `None` if the method does not exist, or once the call was counted.
    method: Option<Method>,
    begun: Instant,
}

impl Default for Calls {
    /// As in etcd, the counters of all methods and codes exist from the start. Queries subtract and divide them, and
    /// `rate` misses the step with which a series appears.
    fn default() -> Self {
        let calls = Self {
            started: Family::default(),
            handled: Family::default(),
            seconds: Family::new_with_constructor(buckets),
            received_bytes: Counter::default(),
            sent_bytes: Counter::default(),
        };
        for method @ [service, name, kind] in METHODS.iter().map(|(path, method)| labels(path, method)) {
            calls.started.get_or_create(&method).inc_by(0);
            for code in CODES {
                calls.handled.get_or_create(&[service, name, kind, ("grpc_code", code)]).inc_by(0);
            }
        }
        calls
    }
}

impl Calls {
    /// Counts the beginning of a call, and the bytes of its request as they arrive.
    pub(crate) fn begin(self: &Arc<Self>, request: Request<Body>) -> (Request<Body>, Counted) {
        let method = METHODS.get_key_value(request.uri().path()).map(|(path, method)| labels(path, method));
        if let Some(method) = &method {
            self.started.get_or_create(method).inc();
        }
        let received = self.received_bytes.clone();
        let count = move |frame| {
            received.inc_by(bytes_of(&frame));
            frame
        };
        (
            request.map(|body| Body::new(body.map_frame(count))),
            Counted { calls: self.clone(), method, begun: Instant::now() },
        )
    }

    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register("grpc_server_started", "Calls that have begun", self.started.clone());
        registry.register("grpc_server_handled", "Calls that have ended", self.handled.clone());
        registry.register("grpc_server_handling_seconds", "How long calls took", self.seconds.clone());
        registry.register("etcd_network_client_grpc_received_bytes", "Bytes of requests", self.received_bytes.clone());
        registry.register("etcd_network_client_grpc_sent_bytes", "Bytes of answers", self.sent_bytes.clone());
    }
}

impl Counted {
    /// Follows the response to the call's status, which is in its headers or else in its trailers.
    pub(crate) fn follow(mut self, response: Response<Body>) -> Response<Body> {
        if self.look_at(response.headers()) {
            return response;
        }
        let count = move |frame: Frame<Bytes>| {
            self.calls.sent_bytes.inc_by(bytes_of(&frame));
            if let Some(trailers) = frame.trailers_ref() {
                self.look_at(trailers);
            }
            frame
        };
        response.map(|body| Body::new(body.map_frame(count)))
    }

    /// Ends the call if these headers have its status, and says whether they do.
    fn look_at(&mut self, headers: &HeaderMap) -> bool {
        headers.get("grpc-status").inspect(|code| self.end(Code::from_bytes(code.as_bytes()))).is_some()
    }

    fn end(&mut self, code: Code) {
        let Some(method @ [service, name, kind]) = self.method.take() else { return };
        self.calls.seconds.get_or_create(&method).observe(self.begun.elapsed().as_secs_f64());
        self.calls.handled.get_or_create(&[service, name, kind, ("grpc_code", CODES[code as usize])]).inc();
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.end(Code::Cancelled);
    }
}

fn labels(path: &'static str, method: &MethodDescriptor) -> Method {
    let (service, name) = path[1..].split_once('/').unwrap_or_default();
    let kind = match (method.is_client_streaming(), method.is_server_streaming()) {
        (false, false) => "unary",
        (false, true) => "server_stream",
        (true, false) => "client_stream",
        (true, true) => "bidi_stream",
    };
    [("grpc_service", service), ("grpc_method", name), ("grpc_type", kind)]
}

fn bytes_of(frame: &Frame<Bytes>) -> u64 {
    frame.data_ref().map_or(0, |data| data.len() as u64)
}
