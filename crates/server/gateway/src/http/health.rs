//! `/health`, and `/livez` and `/readyz` with their checks, in etcd's words.
//!
//! Liveness is the gateway's own and never waits for replicas: to restart a gateway does not bring them back.

use super::pages::{JSON, TEXT, page};
use crate::calls::alarm::name_of;
use crate::gateway::Gateway;
use crate::ranges::Consistency;
use crate::responses::{is_refusal, no_leader};
use hyper::{Response, StatusCode, Uri};
use serde_json::json;
use synod_etcd::{AlarmKind, Error, KeyRange, RangeRequest};
use tokio::task::JoinSet;
use tonic::body::Body;

#[derive(Clone, Copy)]
enum Check {
    /// The gateway answers.
    Alive,
    /// No client has raised the alarm CORRUPT.
    Sound,
    /// The replicas answer a read.
    Read(Consistency),
}

/// The page, the name and the meaning of each check.
const CHECKS: [(&str, &str, Check); 5] = [
    ("livez", "serializable_read", Check::Alive),
    ("readyz", "data_corruption", Check::Sound),
    ("readyz", "serializable_read", Check::Read(Consistency::Serializable)),
    ("readyz", "linearizable_read", Check::Read(Consistency::Linearizable)),
    ("readyz", "non_learner", Check::Alive),
];

/// Fails for an alarm that is not excluded, and then for want of a quorum, unless the query says `serializable=true`.
pub(super) async fn health(gateway: &Gateway, uri: &Uri) -> Response<Body> {
    let (condition, reached) = match values(uri, "serializable").next() {
        Some("true") if !gateway.backend.health.is_shut_out() => (gateway.glance().await, Ok(())),
        Some(_) | None => gateway.examine().await,
    };
    let alarms = condition.unwrap_or_default().alarms;
    let reason = match (alarms.iter().map(name_of).find(|name| !is_excluded(uri, name)), reached) {
        (Some(name), _) => format!("ALARM {name}"),
        (None, Err(why)) if why.message() == no_leader().message() => "RAFT NO LEADER".to_owned(),
        (None, Err(why)) => format!("RANGE ERROR:{}", why.message()),
        (None, Ok(())) => String::new(),
    };
    let is_healthy = reason.is_empty();
    let code = if is_healthy { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    gateway.metrics.count_health(code);
    page(code, JSON, json!({ "health": is_healthy.to_string(), "reason": reason }).to_string())
}

/// All checks of a page that are not excluded, or the one that the path names. `None` if there is no such page.
pub(super) async fn checks(gateway: &Gateway, uri: &Uri) -> Option<Response<Body>> {
    let path = uri.path().strip_prefix('/')?;
    let (wanted, only) = path.split_once('/').map_or((path, None), |(wanted, name)| (wanted, Some(name)));
    // Side by side, because each may wait for the replicas.
    let mut running = JoinSet::new();
    let mut exists = false;
    for (position, (kind, name, check)) in CHECKS.into_iter().enumerate() {
        let is_named = kind == wanted && only.is_none_or(|only| only == name);
        exists |= is_named;
        if is_named && (only.is_some() || !is_excluded(uri, name)) {
            let gateway = gateway.itself();
            running.spawn(async move { (position, kind, name, run(&gateway, check).await) });
        }
    }
    if !exists {
        return None;
    }
    let mut outcomes = running.join_all().await;
    outcomes.sort_unstable();
    let mut report = String::new();
    for (_, kind, name, outcome) in &outcomes {
        gateway.metrics.count_check([("type", kind), ("name", name)], outcome);
        report +=
            &outcome.as_ref().map_or_else(|why| format!("[-]{name} failed: {why}\n"), |()| format!("[+]{name} ok\n"));
    }
    Some(if outcomes.iter().any(|(.., outcome)| outcome.is_err()) {
        page(StatusCode::SERVICE_UNAVAILABLE, TEXT, report + "\n")
    } else if values(uri, "verbose").next().is_some() {
        page(StatusCode::OK, TEXT, report + "ok\n")
    } else {
        page(StatusCode::OK, TEXT, "ok\n".to_owned())
    })
}

async fn run(gateway: &Gateway, check: Check) -> Result<(), String> {
    match check {
        Check::Alive => Ok(()),
        Check::Sound => {
            let alarms = gateway.glance().await.unwrap_or_default().alarms;
            let corrupt = alarms.iter().find(|alarm| alarm.kind == AlarmKind::Corrupt);
            corrupt.map_or(Ok(()), |alarm| Err(format!("alarm activated: {}", name_of(alarm))))
        }
        Check::Read(consistency) => {
            let read = async {
                if consistency == Consistency::Linearizable {
                    gateway.check_quorum()?;
                }
                let request =
                    RangeRequest { range: KeyRange::one(&b"health"[..]), count_only: true, ..RangeRequest::default() };
                gateway.range_with(consistency, request).await
            };
            let outcome = match read.await {
                // The replicas have answered, although the gateway's key may not read this key.
                Err(why) if is_refusal(&why, Error::PermissionDenied) && !gateway.backend.health.is_shut_out() => {
                    gateway.check_suspension().await
                }
                read => read.map(drop),
            };
            outcome.map_err(|why| why.message().to_owned())
        }
    }
}

fn is_excluded(uri: &Uri, name: &str) -> bool {
    values(uri, "exclude").any(|excluded| excluded == name)
}

/// The values that the query gives a name. None of those that matter has a character that needs escaping.
fn values<'a>(uri: &'a Uri, name: &'a str) -> impl Iterator<Item = &'a str> {
    let pairs = uri.query().unwrap_or_default().split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.filter(move |(given, _)| *given == name).map(|(_, value)| value)
}
