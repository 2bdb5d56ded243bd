//! What all calls share: the store, the header of answers, and the limits.

use crate::api::etcdserverpb as pb;
use crate::backend::Backend;
use crate::bookmarks::Bookmarks;
use crate::condition::LastCondition;
use crate::leases::Leases;
use crate::limits::{self, Limited};
use crate::logins::LastAuthentication;
use crate::long::Pool;
use crate::members::{Members, this_machine};
use crate::metrics::Metrics;
use crate::missing_rights::{Denials, Need};
use crate::passwords::Passwords;
use crate::responses::{behind, cut_off, no_leader, refused, shut_out, timed_out, unanswered};
use crate::tls::RefusalLog;
use crate::tokens::Tokens;
use crate::watches::{Feed, Past, Permits, Reader};
use crate::{ListenUrl, Options};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{
    Answer, AuthRequest, AuthResponse, Caller, Error, KeyRange, Operation, RangeRequest, Request, RequestOp, Revision,
    TxnRequest,
};
use synod_kernel::Encode;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_net::http::Stopping;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tonic::Status;

/// How often it is checked whether there is a quorum, while an operation takes long.
const QUORUM_CHECK: Duration = Duration::from_millis(500);
/// How often it is asked whether another gateway has changed users or roles.
const RIGHTS_CHECK: Duration = Duration::from_secs(60);
/// After how many checks without a quorum in a row an operation is given up.
const QUORUM_MISSES: u32 = 3;
/// Calls that wait for the store at a time, at most. Further ones wait for their turn.
pub(crate) const CALLS_MAX: usize = 1024;

/// How long a client that accepts an old answer waits for a new one, while there seems to be a quorum.
const FRESH_READ_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a page about the gateway itself waits for the replicas.
pub(crate) const GLANCE: Duration = Duration::from_secs(1);

/// A gateway, as one of its clients may use it. All share the rest.
#[derive(Clone)]
pub(crate) struct Gateway {
    pub(crate) backend: Arc<Backend>,
    pub(crate) feed: Arc<Feed>,
    pub(crate) past: Arc<Past>,
    pub(crate) permits: Arc<Permits>,
    pub(crate) leases: Arc<Leases>,
    pub(crate) members: Arc<Members>,
    pub(crate) long_answers: Pool,
    pub(crate) stream_answers: Pool,
    pub(crate) bookmarks: Arc<Bookmarks>,
    /// Tells that a compaction has left something to remove.
    pub(crate) compactions: Arc<Notify>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) last_condition: Arc<LastCondition>,
    pub(crate) last_authentication: Arc<LastAuthentication>,
    pub(crate) denials: Arc<Denials>,
    pub(crate) calls: Arc<Semaphore>,
    /// Lets one snapshot be sent at a time.
    pub(crate) snapshots: Arc<Semaphore>,
    pub(crate) passwords: Arc<Passwords>,
    pub(crate) tokens: Arc<Tokens>,
    pub(crate) refusals: Arc<RefusalLog>,
    /// Tells watches that users, roles or the rights of the gateway's key have changed.
    pub(crate) rights: Arc<watch::Sender<()>>,
    pub(crate) options: Arc<Options>,
    pub(crate) stopping: Stopping,
    /// Whose rights count; `None` for those of the gateway itself.
    pub(crate) caller: Option<Caller>,
    /// Whether the client is a [stranger](crate::logins), which is served only with a login.
    pub(crate) is_for_stranger: bool,
}

impl Gateway {
    /// A gateway whose clients come in at these URLs.
    pub(crate) fn new(backend: impl Into<Backend>, urls: &[ListenUrl], options: Options, stopping: Stopping) -> Self {
        let backend = backend.into();
        let long_answers = Pool::new(options.memory.long_answers_bytes);
        let rights = Arc::<watch::Sender<()>>::default();
        let reader = Arc::new(Reader::new(backend.clone(), long_answers.clone()));
        Self {
            feed: Arc::new(Feed::new(reader.clone(), rights.clone())),
            past: Arc::new(Past::new(reader)),
            permits: Arc::default(),
            members: Arc::new(Members::new(backend.identity.client, this_machine(), urls, &options)),
            long_answers,
            stream_answers: Pool::for_streams(options.memory.stream_answers_bytes),
            bookmarks: Arc::default(),
            compactions: Arc::default(),
            leases: Arc::new(Leases::new(backend.clone())),
            metrics: Arc::default(),
            last_condition: Arc::default(),
            last_authentication: Arc::default(),
            denials: Arc::default(),
            calls: Arc::new(Semaphore::new(CALLS_MAX)),
            snapshots: Arc::new(Semaphore::new(1)),
            passwords: Arc::default(),
            rights,
            refusals: Arc::default(),
            tokens: Arc::new(Tokens::new(backend.identity.secret, options.token_lifetime)),
            backend: Arc::new(backend),
            options: Arc::new(options.within_limits()),
            stopping,
            caller: None,
            is_for_stranger: false,
        }
    }

    /// The same gateway for somebody.
    pub(crate) fn on_behalf_of(&self, caller: Caller) -> Arc<Self> {
        Arc::new(Self { caller: Some(caller), ..self.clone() })
    }

    /// The same gateway for its own purposes.
    pub(crate) fn itself(&self) -> Self {
        Self { caller: None, ..self.clone() }
    }

    /// The header of an answer. Watches that begin at the present begin after its revision from now on.
    pub(crate) fn header(&self, revision: Revision) -> pb::ResponseHeader {
        self.feed.note_told(revision);
        pb::ResponseHeader {
            cluster_id: self.backend.identity.store,
            member_id: self.members.own.id,
            revision: revision.get(),
            raft_term: 1,
        }
    }

    /// Says why nothing can be executed now, if that is so.
    pub(crate) fn check_quorum(&self) -> Result<(), Status> {
        match self.backend.health.has_quorum() {
            true => Ok(()),
            false if self.backend.health.is_behind() => Err(behind()),
            false if self.backend.health.is_shut_out() => Err(shut_out()),
            false => Err(no_leader()),
        }
    }

    /// Returns when waiting for the store has become pointless, and says why.
    pub(crate) async fn loses_store(&self) -> Status {
        tokio::select! {
            () = self.backend.health.falls_behind() => behind(),
            () = self.backend.health.gets_shut_out() => shut_out(),
        }
    }

    /// Has an operation executed. Invalid ones are refused here already.
    pub(crate) async fn call(&self, operation: Operation) -> Result<Answer, Status> {
        // The gateway's own chores try what its key may not be allowed, and expect that.
        let need = Some(Need::of(&operation)).filter(|need| self.caller.is_some() || *need != Need::Keys);
        self.check_stranger().await?;
        self.send(operation, need).await
    }

    /// The same for a caller that is admitted. If the operation is denied, the log says that the gateway's key may lack
    /// this `need`.
    pub(crate) async fn send(&self, operation: Operation, need: Option<Need>) -> Result<Answer, Status> {
        limits::check(&operation)?;
        // Clients take "no leader" to mean that nothing was written. So a write is not sent while there is no quorum,
        // and one that was sent ends with another error.
        let is_read_only = operation.is_read_only();
        let mut proposal = None;
        if !is_read_only {
            self.check_size(&operation)?;
            proposal = (!matches!(operation, Operation::Gateways(_))).then(|| self.metrics.propose());
            if !self.backend.health.has_quorum() {
                self.quorum_returns().await?;
            }
        }
        let limited = Limited::of(&operation);
        let time_limit = limits::timeout_of(&operation);
        let request = Request { caller: self.caller.clone(), operation };
        let answer = tokio::select! {
            biased;
            answer = self.backend.store.call(request) => answer,
            why = self.gives_up(time_limit, is_read_only) => return Err(why),
        };
        if let (Some(proposal), Ok(_)) = (proposal, &answer) {
            proposal.executed();
        }
        match answer {
            Ok(Answer::Refused(error)) => {
                match (error, need) {
                    (Error::NoSpace | Error::Corrupt, _) => self.last_condition.doubt(),
                    (Error::PermissionDenied, Some(need)) => self.denials.note(need),
                    _ => {}
                }
                Err(limited.refused(error))
            }
            Ok(answer) => Ok(answer),
            Err(error) => Err(unanswered(error)),
        }
    }

    /// Holds a client's write to the operator's limit. The backend checks the cluster's limit by itself.
    fn check_size(&self, operation: &Operation) -> Result<(), Status> {
        let limit = self.options.request_bytes_max;
        let is_too_large = self.caller.is_some() && limit < MAX_REQUEST_BYTES && operation.to_bytes().len() > limit;
        if is_too_large { Err(refused(Error::RequestTooLarge)) } else { Ok(()) }
    }

    /// Has an operation executed that changes nothing, in an old state if no new one can be had.
    pub(crate) async fn call_serializable(&self, operation: Operation) -> Result<Answer, Status> {
        limits::check(&operation)?;
        self.check_stranger().await?;
        let request = Request { caller: self.caller.clone(), operation: operation.clone() };
        let mut fresh = pin!(self.call(operation));
        if self.backend.health.has_quorum()
            && let Ok(answer) = timeout(FRESH_READ_TIMEOUT, &mut fresh).await
        {
            return answer;
        }
        match self.backend.store.call_stale(request).await {
            // That revision may exist in a newer state, such as the one from which an earlier part was read.
            None | Some(Answer::Refused(Error::FutureRevision)) => fresh.await,
            Some(Answer::Refused(error)) => Err(refused(error)),
            Some(answer) => Ok(answer),
        }
    }

    /// Waits for a quorum, for a while.
    async fn quorum_returns(&self) -> Result<(), Status> {
        for _ in 0..QUORUM_MISSES {
            if self.backend.health.has_quorum() || self.backend.health.is_behind() || self.backend.health.is_shut_out()
            {
                break;
            }
            sleep(QUORUM_CHECK).await;
        }
        self.check_quorum()
    }

    /// Checks that the caller may administer the store, as of the revision that is returned.
    pub(crate) async fn must_be_root(&self) -> Result<Revision, Status> {
        match self.call(Operation::Auth(AuthRequest::Status)).await? {
            Answer::Auth { revision, .. } => Ok(revision),
            _ => Err(unexpected()),
        }
    }

    /// Returns why an operation is given up: its time is over, there has been no quorum for a while, or the gateway's
    /// key is refused. One timer serves all three.
    async fn gives_up(&self, time_limit: Duration, is_read_only: bool) -> Status {
        let health = &self.backend.health;
        let mut now = Instant::now();
        let deadline = now + time_limit;
        let mut misses = 0;
        while now < deadline {
            sleep_until(deadline.min(now + QUORUM_CHECK)).await;
            if health.is_shut_out() {
                return shut_out();
            }
            misses = if health.has_quorum() { 0 } else { misses + 1 };
            if misses == QUORUM_MISSES {
                return if is_read_only { no_leader() } else { cut_off() };
            }
            now = Instant::now();
        }
        timed_out()
    }

    /// Has an operation executed that may change keys, so that watches ask for events at once.
    pub(crate) async fn change(&self, operation: Operation) -> Result<Answer, Status> {
        let answer = self.call(operation).await;
        if !self.backend.news.tells() {
            self.feed.hurry();
        }
        answer
    }

    /// Tells watches when users or roles were changed through another gateway.
    pub(crate) async fn follow_rights(&self) {
        let mut known = None;
        loop {
            self.compare_rights(&mut known).await;
            sleep(RIGHTS_CHECK).await;
        }
    }

    /// Tells watches if users or roles are not as `known` any more.
    pub(crate) async fn compare_rights(&self, known: &mut Option<AuthResponse>) {
        if let Ok(response) = self.auth_status().await
            && known.as_ref() != Some(&response)
        {
            *known = Some(response);
            self.rights.send_replace(());
        }
    }

    /// Checks that the caller may read keys, as of the revision that is returned.
    pub(crate) async fn may_read(&self, ranges: impl IntoIterator<Item = KeyRange>) -> Result<Revision, Status> {
        revision_of(self.call(reading(ranges)).await?)
    }

    /// The same for an admitted caller and more keys than it has asked for, so that a denial is not worth a line in the
    /// log.
    pub(crate) async fn try_reading(&self, range: KeyRange) -> Result<Revision, Status> {
        revision_of(self.send(reading([range]), None).await?)
    }
}

/// An operation that needs the right to read these ranges, and does nothing.
pub(crate) fn reading(ranges: impl IntoIterator<Item = KeyRange>) -> Operation {
    let reads = ranges.into_iter().map(|range| RequestOp::Range(RangeRequest { range, ..RangeRequest::default() }));
    // All that a transaction could do must be allowed, also in the branch that it does not take.
    Operation::Txn(TxnRequest { failure: reads.collect(), ..TxnRequest::default() })
}

fn revision_of(answer: Answer) -> Result<Revision, Status> {
    match answer {
        Answer::Txn(response) => Ok(response.revision),
        _ => Err(unexpected()),
    }
}

/// The replicas agree on an answer to another question.
pub(crate) fn unexpected() -> Status {
    unanswered(crate::BackendError::NotUnderstood)
}
