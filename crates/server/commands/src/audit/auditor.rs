//! Asks about the history of a cluster with a retention: its replicas, or a snapshot of its state.
//!
//! An answer of the replicas counts only if f+1 of them give it, and a snapshot only if f+1 of them have signed it.

use super::saved::SavedState;
use super::standing::{LastCheck, Standing};
use crate::ceremony::connection::{self, unexpected_answer};
use crate::ceremony::names::Names;
use crate::failure::{Cause, Failure};
use crate::genesis::is_etcd;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use synod_client::Client;
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest, Progress};
use synod_etcd::{Answer, Operation, Revision};
use synod_governance::audit::{Account, AuditAnswer, AuditQuestion, Sighting, Status};
use synod_governance::{Denial, Registration, SystemAnswer, SystemOperation};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Cluster, Retention};
use synod_kernel::{ClientId, Digest, Encode};

/// Asks about a history.
pub(crate) struct Auditor {
    source: Source,
    pub(crate) retention: Retention,
}

/// What answers the questions.
enum Source {
    Replicas(Client),
    Snapshot(Box<SavedState>),
}

impl Auditor {
    /// Asks the replicas, with the rights of this client.
    pub(crate) fn of(client: Client) -> Result<Self, Failure> {
        let why = "this cluster records no history; give it a retention with `synod change propose --edition 2028`";
        let retention =
            client.cluster().contents().retention().ok_or_else(|| Failure::new(Cause::Configuration, why))?;
        Ok(Self { source: Source::Replicas(client), retention })
    }

    /// Reads a snapshot, which hides nothing from whoever has it.
    pub(super) fn of_snapshot(state: SavedState) -> Self {
        Self { retention: state.retention, source: Source::Snapshot(Box::new(state)) }
    }

    /// The descriptors up to that of the epoch whose state answers.
    pub(crate) fn chain(&self) -> Arc<Chain> {
        match &self.source {
            Source::Replicas(client) => client.chain(),
            Source::Snapshot(state) => state.chain.clone(),
        }
    }

    /// The cluster in that epoch.
    pub(crate) fn cluster(&self) -> Arc<Cluster> {
        self.chain().current().clone()
    }

    /// Whether the answers come from a snapshot, so that nothing can be undone there.
    pub(super) fn is_offline(&self) -> bool {
        matches!(self.source, Source::Snapshot(_))
    }

    /// Whether the records name keys, and changes can be undone.
    pub(crate) fn has_store(&self) -> bool {
        self.cluster().service().is_some_and(is_etcd)
    }

    pub(crate) fn check_store(&self) -> Result<(), Failure> {
        let why = "this needs the service etcd. Of another service, `synod audit log` shows who has called what";
        if self.has_store() { Ok(()) } else { Err(Failure::new(Cause::Configuration, why)) }
    }

    /// The result of an operation that changes nothing. It is ordered only if it has to be.
    async fn read(&self, operation: Bytes) -> Result<Bytes, Failure> {
        let client = match &self.source {
            Source::Replicas(client) => client,
            Source::Snapshot(state) => return state.read(&operation),
        };
        match client.query(operation.clone()).await {
            Some(found) => Ok(found.result),
            None => connection::call(client, vec![operation]).await?.pop().ok_or_else(unexpected_answer),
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
        let question = Standing::question(&self.cluster(), LastCheck::NONE, Sighting::default());
        Standing::of(self.ask(question).await?).ok_or_else(unexpected_answer)
    }

    /// Where the log stands, with the seal that covers the first `seal` records.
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

    /// The newest revision of the store.
    pub(crate) async fn revision(&self) -> Result<Revision, Failure> {
        let answer = Answer::parse(&self.read(Operation::Status.to_bytes().into()).await?);
        if let Ok(Answer::Status { revision, .. }) = answer { Ok(revision) } else { Err(unexpected_answer()) }
    }

    /// The oldest revision that a reader of the store can name.
    pub(crate) async fn compacted(&self) -> Result<Revision, Failure> {
        match Answer::parse(&self.read(Operation::Status.to_bytes().into()).await?) {
            Ok(Answer::Status { compact_revision, .. }) => Ok(compact_revision),
            _ => Err(unexpected_answer()),
        }
    }

    /// The last undo. None if there was no undo, or if this client may not see it.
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
        read_accounts(async |question| self.ask(question).await).await
    }

    /// Under an edition, the bytes that count for each account's budget of history. Displaced values may not count.
    pub(super) async fn counted_history(&self) -> Result<BTreeMap<ClientId, u64>, Failure> {
        let mut all = BTreeMap::new();
        let mut after = None;
        while self.cluster().contents().edition().is_some() {
            let AuditAnswer::Usage(page) = self.ask(AuditQuestion::Usage { after, now_ms: 0 }).await? else {
                return Err(unexpected_answer());
            };
            all.extend(page.iter().map(|usage| (usage.account_id(), usage.history.used_bytes)));
            let last = page.last().map(|usage| ClientId::new(usage.client.key));
            if last <= after {
                break;
            }
            after = last;
        }
        Ok(all)
    }

    /// The clients that are served. Of the replicas, only an operator learns of other clients than itself.
    pub(crate) async fn clients(&self) -> Result<Vec<Registration>, Failure> {
        match &self.source {
            Source::Replicas(client) => connection::clients(client).await,
            Source::Snapshot(state) => state.clients(),
        }
    }

    pub(crate) async fn names(&self) -> Result<Names, Failure> {
        let read = async |question: SystemOperation| match &self.source {
            Source::Replicas(client) => connection::query(client, &question).await,
            Source::Snapshot(state) => SystemAnswer::parse(&state.read(&question.encoded()).ok()?),
        };
        let mut names = Names::recall(&self.chain(), read).await;
        names.add(self.accounts().await?.into_iter().filter(|it| !it.is_shared()).map(|it| it.client));
        names.add(self.clients().await?.iter().map(Registration::entry));
        Ok(names)
    }
}

/// All accounts, from whatever answers the question for a page.
pub(crate) async fn read_accounts(
    ask: impl AsyncFn(AuditQuestion) -> Result<AuditAnswer, Failure>,
) -> Result<Vec<Account>, Failure> {
    let mut all: Vec<Account> = Vec::new();
    loop {
        let after = all.last().map(|last| ClientId::new(last.client.key));
        let AuditAnswer::Accounts(page) = ask(AuditQuestion::Accounts { after }).await? else {
            return Err(unexpected_answer());
        };
        match page.last() {
            None => return Ok(all),
            Some(last) if Some(ClientId::new(last.client.key)) <= after => return Err(unexpected_answer()),
            Some(_) => all.extend(page),
        }
    }
}
