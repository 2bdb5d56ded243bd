//! Asks a cluster with a retention about its history. Each answer counts only if f+1 replicas give it.

use super::standing::Standing;
use crate::ceremony::connection::{self, unexpected_answer};
use crate::ceremony::retention::has_name;
use crate::ceremony::text::{fingerprint, label, misuse, shown};
use crate::failure::{Cause, Failure};
use crate::genesis::is_etcd;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use synod_client::Client;
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest, Progress};
use synod_etcd::{Answer, Operation};
use synod_governance::audit::{Account, AuditAnswer, AuditQuestion, OPERATORS, Sighting, Status};
use synod_governance::{Denial, SystemAnswer, SystemOperation};
use synod_kernel::descriptor::{ClientEntry, Retention};
use synod_kernel::{ClientId, Digest, Encode};

/// A client of a cluster that has a retention.
pub(crate) struct Auditor {
    pub(crate) client: Client,
    pub(crate) retention: Retention,
}

/// The clients that are served or have something charged to them.
#[derive(Default)]
pub(crate) struct Names(pub(crate) BTreeMap<ClientId, ClientEntry>);

impl Auditor {
    pub(crate) async fn connect(dir: &Path, timeout: Duration) -> Result<Self, Failure> {
        Self::of(connection::connect(&connection::open(dir).await?, timeout).await?)
    }

    pub(crate) fn of(client: Client) -> Result<Self, Failure> {
        let why = "this cluster records no history; give it a retention with `synod change propose --edition 2027`";
        let retention =
            client.cluster().contents().retention().ok_or_else(|| Failure::new(Cause::Configuration, why))?;
        Ok(Self { client, retention })
    }

    /// Whether the records name keys, and changes can be undone.
    pub(crate) fn has_store(&self) -> bool {
        self.client.cluster().service().is_some_and(is_etcd)
    }

    pub(crate) fn check_store(&self) -> Result<(), Failure> {
        let why = "this needs the service etcd. Of another service, `synod audit log` shows who has called what";
        if self.has_store() { Ok(()) } else { Err(Failure::new(Cause::Configuration, why)) }
    }

    /// The result of an operation that changes nothing. It is ordered only if it has to be.
    async fn read(&self, operation: Bytes) -> Result<Bytes, Failure> {
        match self.client.query(operation.clone()).await {
            Some(found) => Ok(found.result),
            None => connection::call(&self.client, vec![operation]).await?.pop().ok_or_else(unexpected_answer),
        }
    }

    /// The answer, or why it was denied.
    pub(crate) async fn try_ask(&self, question: AuditQuestion) -> Result<Result<AuditAnswer, Denial>, Failure> {
        match SystemAnswer::parse(&self.read(SystemOperation::Audit(question).encoded()).await?) {
            Some(SystemAnswer::Audit(answer)) => Ok(Ok(answer)),
            Some(SystemAnswer::Denied(why)) => Ok(Err(why)),
            Some(_) | None => Err(unexpected_answer()),
        }
    }

    pub(crate) async fn ask(&self, question: AuditQuestion) -> Result<AuditAnswer, Failure> {
        self.try_ask(question).await?.map_err(|why| Failure::new(Cause::Failed, why))
    }

    /// The answer of the store, which may be a refusal.
    pub(crate) async fn try_store(&self, request: &HistoryRequest) -> Result<HistoryAnswer, Failure> {
        HistoryAnswer::parse(&self.read(request.to_bytes().into()).await?).ok_or_else(unexpected_answer)
    }

    pub(crate) async fn ask_store(&self, request: &HistoryRequest) -> Result<HistoryAnswer, Failure> {
        match self.try_store(request).await? {
            HistoryAnswer::Refused(why) => Err(Failure::new(Cause::Failed, why)),
            answer => Ok(answer),
        }
    }

    /// Where the log and the cluster's clock stand.
    pub(super) async fn standing(&self) -> Result<Standing, Failure> {
        let question = Standing::question(&self.client.cluster(), (0, Digest::ZERO), Sighting::default());
        Standing::of(self.ask(question).await?).ok_or_else(unexpected_answer)
    }

    /// Where the log stands, with the seal that covers so many records.
    pub(crate) async fn status(&self, seal: u64) -> Result<Status, Failure> {
        let answer = self.ask(AuditQuestion::Status { seal, after: Digest::ZERO }).await?;
        if let AuditAnswer::Status(status) = answer { Ok(status) } else { Err(unexpected_answer()) }
    }

    /// The bytes that count for the quota of the store; 0 for another service.
    pub(crate) async fn stored_bytes(&self) -> Result<u64, Failure> {
        if !self.has_store() {
            return Ok(0);
        }
        let answer = Answer::parse(&self.read(Operation::Status.to_bytes().into()).await?);
        Ok(if let Ok(Answer::Status { bytes, .. }) = answer { bytes } else { 0 })
    }

    /// The last undo; none also if this client may not know it.
    pub(crate) async fn last_undo(&self) -> Result<Option<Progress>, Failure> {
        if !self.has_store() {
            return Ok(None);
        }
        match self.try_store(&HistoryRequest::Progress).await? {
            HistoryAnswer::Progress(progress) => Ok(progress),
            HistoryAnswer::Refused(HistoryError::NotAllowed) => Ok(None),
            _ => Err(unexpected_answer()),
        }
    }

    pub(crate) async fn accounts(&self) -> Result<Vec<Account>, Failure> {
        let mut all: Vec<Account> = Vec::new();
        loop {
            let after = all.last().map(|last| ClientId::new(last.client.key));
            match self.ask(AuditQuestion::Accounts { after }).await? {
                AuditAnswer::Accounts(page) if page.is_empty() => return Ok(all),
                AuditAnswer::Accounts(page) => all.extend(page),
                _ => return Err(unexpected_answer()),
            }
        }
    }

    pub(crate) async fn names(&self) -> Result<Names, Failure> {
        let served = connection::clients(&self.client).await?.into_iter().map(|client| client.entry());
        let entries = self.accounts().await?.into_iter().map(|account| account.client).chain(served);
        Ok(Names(entries.map(|entry| (ClientId::new(entry.key), entry)).collect()))
    }
}

impl Names {
    /// The client with this name or this fingerprint.
    pub(crate) fn find(&self, name: &str) -> Result<ClientId, Failure> {
        if name == "(operators)" {
            return Ok(OPERATORS);
        }
        let found: Vec<_> = self.0.iter().filter(|(id, entry)| **id != OPERATORS && has_name(entry, name)).collect();
        match found[..] {
            [(id, _)] => Ok(*id),
            [] => {
                let why = format_args!("there is no client {}; see `synod audit status`", shown(name));
                Err(Failure::new(Cause::Failed, why))
            }
            _ => Err(misuse(format_args!(
                "several clients are or were called {name}; give the fingerprint from `synod audit status`"
            ))),
        }
    }

    /// A client as one word. No name of a client is shown with parentheses.
    pub(crate) fn label(&self, client: ClientId) -> String {
        match self.0.get(&client) {
            _ if client == OPERATORS => "(operators)".to_owned(),
            Some(entry) if self.0.values().filter(|other| other.name == entry.name).count() > 1 => {
                format!("{}({})", label(&entry.name), fingerprint(&[entry.key, entry.transport_key]))
            }
            Some(entry) => label(&entry.name),
            None => format!("(key {client})"),
        }
    }
}
