//! Alarms: those that clients raise, and that of a full store, which ends by itself as soon as there is room.

use crate::api::etcdserverpb as pb;
use crate::gateway::{Gateway, unexpected};
use pb::alarm_request::AlarmAction;
use std::sync::Arc;
use synod_etcd::{Alarm, AlarmKind, AlarmRequest, Answer, Operation, Revision};
use tonic::Status;

pub(super) async fn alarm(gateway: Arc<Gateway>, request: pb::AlarmRequest) -> Result<pb::AlarmResponse, Status> {
    let kind = match request.alarm() {
        pb::AlarmType::None => None,
        pb::AlarmType::Nospace => Some(AlarmKind::NoSpace),
        pb::AlarmType::Corrupt => Some(AlarmKind::Corrupt),
    };
    let named = kind.map(|kind| Alarm { kind, member: request.member_id });
    let (revision, alarms) = match (request.action(), named) {
        (AlarmAction::Get, _) => {
            let (revision, mut alarms) = ask(&gateway, AlarmRequest::List).await?;
            let Answer::Status { bytes, quota, .. } = gateway.call(Operation::Status).await? else {
                return Err(unexpected());
            };
            let full = Alarm { kind: AlarmKind::NoSpace, member: gateway.member_id() };
            alarms.extend((bytes >= quota && !alarms.contains(&full)).then_some(full));
            alarms.retain(|alarm| kind.is_none_or(|kind| alarm.kind == kind));
            (revision, alarms)
        }
        (AlarmAction::Activate, Some(alarm)) => ask(&gateway, AlarmRequest::Raise(alarm)).await?,
        (AlarmAction::Deactivate, Some(alarm)) => ask(&gateway, AlarmRequest::Disarm(alarm)).await?,
        (AlarmAction::Activate | AlarmAction::Deactivate, None) => (gateway.must_be_root().await?, Vec::new()),
    };
    let member = |alarm: Alarm| pb::AlarmMember { member_id: alarm.member, alarm: type_of(alarm.kind).into() };
    Ok(pb::AlarmResponse { header: Some(gateway.header(revision)), alarms: alarms.into_iter().map(member).collect() })
}

/// The names of the alarms that clients have raised, each once; none if the store does not tell.
pub(crate) async fn raised(gateway: &Gateway) -> Vec<&'static str> {
    let (_, alarms) = ask(&gateway.itself(), AlarmRequest::List).await.unwrap_or_default();
    let mut names: Vec<_> = alarms.into_iter().map(|alarm| type_of(alarm.kind).as_str_name()).collect();
    names.dedup();
    names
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
