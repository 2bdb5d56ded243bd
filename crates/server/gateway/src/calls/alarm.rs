//! Alarms: those that clients raise, and that of a full store, which ends by itself as soon as there is space.

use crate::api::etcdserverpb as pb;
use crate::condition::Condition;
use crate::gateway::{Gateway, unexpected};
use pb::alarm_request::AlarmAction;
use std::sync::Arc;
use synod_etcd::{Alarm, AlarmKind, AlarmRequest, Answer, Operation, Revision};
use tonic::{Code, Status};

pub(super) async fn alarm(gateway: Arc<Gateway>, request: pb::AlarmRequest) -> Result<pb::AlarmResponse, Status> {
    let kind = match request.alarm() {
        pb::AlarmType::None => None,
        pb::AlarmType::Nospace => Some(AlarmKind::NoSpace),
        pb::AlarmType::Corrupt => Some(AlarmKind::Corrupt),
    };
    let named = kind.map(|kind| Alarm { kind, member: request.member_id });
    let (revision, alarms) = match (request.action(), named) {
        (AlarmAction::Get, _) => {
            let Condition { revision, mut alarms, .. } = gateway.condition().await?;
            alarms.retain(|alarm| kind.is_none_or(|kind| alarm.kind == kind));
            (revision, alarms)
        }
        (AlarmAction::Activate, Some(alarm)) => ask(&gateway, AlarmRequest::Raise(alarm)).await?,
        (AlarmAction::Deactivate, Some(alarm)) => disarm(&gateway, alarm).await?,
        (AlarmAction::Activate | AlarmAction::Deactivate, None) => (gateway.must_be_root().await?, Vec::new()),
    };
    let member = |alarm: Alarm| pb::AlarmMember { member_id: alarm.member, alarm: type_of(alarm.kind).into() };
    Ok(pb::AlarmResponse { header: Some(gateway.header(revision)), alarms: alarms.into_iter().map(member).collect() })
}

/// etcd's name for the kind of an alarm.
pub(crate) fn name_of(alarm: &Alarm) -> &'static str {
    type_of(alarm.kind).as_str_name()
}

/// An alarm as etcd writes it among the errors of a status, with the space at the end.
pub(super) fn as_error(alarm: &Alarm) -> String {
    let member = if alarm.member == 0 { String::new() } else { format!("memberID:{} ", alarm.member) };
    format!("{member}alarm:{} ", name_of(alarm))
}

/// Disarming is what operators of etcd try first. If that cannot end the alarm, the refusal or the log says what can.
async fn disarm(gateway: &Gateway, alarm: Alarm) -> Result<(Revision, Vec<Alarm>), Status> {
    let outcome = ask(gateway, AlarmRequest::Disarm(alarm)).await;
    let is_decided = outcome.as_ref().err().is_none_or(|status| status.code() == Code::PermissionDenied);
    if alarm.kind != AlarmKind::NoSpace || !is_decided {
        return outcome;
    }
    let Ok(condition) = gateway.condition().await else { return outcome };
    let Some(cause) = condition.obstacles.cause_of_implied_alarm() else { return outcome };
    let remedy = format!("disarming does not end this alarm, because {cause}");
    if outcome.is_ok() {
        tracing::warn!("{remedy}");
    }
    outcome.map_err(|denial| Status::permission_denied(format!("{} (synod: {remedy})", denial.message())))
}

async fn ask(gateway: &Gateway, request: AlarmRequest) -> Result<(Revision, Vec<Alarm>), Status> {
    match gateway.call(Operation::Alarm(request)).await? {
        Answer::Alarms { revision, alarms } => Ok((revision, alarms)),
        _ => Err(unexpected()),
    }
}

fn type_of(kind: AlarmKind) -> pb::AlarmType {
    match kind {
        AlarmKind::NoSpace => pb::AlarmType::Nospace,
        AlarmKind::Corrupt => pb::AlarmType::Corrupt,
    }
}
