//! Counts calls, their outcomes and their bytes. Each call that begins is counted once when it ends.

use super::{Label, buckets};
use crate::descriptors::DESCRIPTORS;
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::Frame;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;
use prost_reflect::MethodDescriptor;
use std::sync::{Arc, LazyLock, OnceLock};
use tokio::time::Instant;
use tonic::body::Body;
use tonic::{Code, Status};

/// The labels of a method: its service, its name and its type.
type Labels = [Label; 3];

/// The methods that exist, in the order of their paths. Others are not counted, so that no client can make up series.
static METHODS: LazyLock<Vec<(String, MethodDescriptor)>> = LazyLock::new(|| {
    let methods = DESCRIPTORS.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    let path_of = |method: &MethodDescriptor| format!("/{}/{}", method.parent_service().full_name(), method.name());
    let mut methods: Vec<_> = methods.map(|method| (path_of(&method), method)).collect();
    methods.sort_by(|(one, _), (other, _)| one.cmp(other));
    methods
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
    started: Family<Labels, Counter>,
    handled: Family<[Label; 4], Counter>,
    seconds: Family<Labels, Histogram, fn() -> Histogram>,
    /// The members of these families for each of the [`METHODS`], so that a call need not look them up.
    series: Vec<Series>,
    received_bytes: Counter,
    sent_bytes: Counter,
}

/// The series of one method.
struct Series {
    labels: Labels,
    started: Counter,
    handled: [Counter; CODES.len()],
    /// It exists from the end of the first call on.
    seconds: OnceLock<Histogram>,
}

/// A call that has begun. It counts as cancelled if it is dropped before its status was sent.
pub(crate) struct Counted {
    calls: Arc<Calls>,
    /// The position of its method. `None` if the method does not exist, or once the call was counted.
    method: Option<usize>,
    begun: Instant,
}

impl Default for Calls {
    /// As in etcd, the counters of all methods and codes exist from the start. Queries subtract and divide them, and
    /// `rate` misses the step with which a series appears.
    fn default() -> Self {
        let started = Family::<Labels, Counter>::default();
        let handled = Family::<[Label; 4], Counter>::default();
        let series_of = |labels @ [service, name, kind]: Labels| Series {
            labels,
            started: started.get_or_create_owned(&labels),
            handled: CODES.map(|code| handled.get_or_create_owned(&[service, name, kind, ("grpc_code", code)])),
            seconds: OnceLock::new(),
        };
        Self {
            series: METHODS.iter().map(|(path, method)| series_of(labels(path, method))).collect(),
            started,
            handled,
            seconds: Family::new_with_constructor(buckets),
            received_bytes: Counter::default(),
            sent_bytes: Counter::default(),
        }
    }
}

impl Calls {
    /// Counts the beginning of a call with this path.
    pub(crate) fn begin(self: &Arc<Self>, path: &str) -> Counted {
        let method = METHODS.binary_search_by(|(known, _)| known.as_str().cmp(path)).ok();
        if let Some(method) = method {
            self.series[method].started.inc();
        }
        Counted { calls: self.clone(), method, begun: Instant::now() }
    }

    /// Counts the bytes of a request as they arrive.
    pub(crate) fn count_received(
        &self,
        body: Body,
    ) -> impl hyper::body::Body<Data = Bytes, Error = Status> + Unpin + use<> {
        let received = self.received_bytes.clone();
        body.map_frame(move |frame: Frame<Bytes>| {
            received.inc_by(frame.data_ref().map_or(0, |data| data.len() as u64));
            frame
        })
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
    /// Counts bytes of the call's answers.
    pub(crate) fn sends(&self, bytes: usize) {
        self.calls.sent_bytes.inc_by(bytes as u64);
    }

    /// Counts the end of the call, unless it has ended before.
    pub(crate) fn end(&mut self, code: Code) {
        let Some(method) = self.method.take() else { return };
        let Series { labels, handled, seconds, .. } = &self.calls.series[method];
        let seconds = seconds.get_or_init(|| self.calls.seconds.get_or_create_owned(labels));
        seconds.observe(self.begun.elapsed().as_secs_f64());
        handled[code as usize].inc();
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.end(Code::Cancelled);
    }
}

fn labels(path: &'static str, method: &MethodDescriptor) -> Labels {
    let (service, name) = path[1..].split_once('/').unwrap_or_default();
    let kind = match (method.is_client_streaming(), method.is_server_streaming()) {
        (false, false) => "unary",
        (false, true) => "server_stream",
        (true, false) => "client_stream",
        (true, true) => "bidi_stream",
    };
    [("grpc_service", service), ("grpc_method", name), ("grpc_type", kind)]
}
