//! Opens the client's folder and connects to the cluster, for all commands that need one.

mod mailbox;
mod newest;
mod turn;

use crate::ceremony::folders::Role;
use crate::failure::{Cause, Failure};
use crate::stderr::tell;
use crate::store::store_of;
pub(crate) use mailbox::{Mailbox, untold};
pub(crate) use newest::Newest;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_folders::ClientFolder;
use synod_handover::{Answer, Question, Report};
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::Cluster;
use synod_keyring::Follower;
use synod_net::handover::{self, AskError};
pub use synod_terminal::runtime::block_on;
use tokio::task::JoinSet;
use tokio::time::Instant;
use turn::Turn;

/// How long to wait for connections, at most, before sending the request to the replicas that are connected.
const CONNECT_MAX: Duration = Duration::from_secs(2);
/// How long to wait for the status of a replica, at most, to explain why a request got no answer.
const STATUS_MAX: Duration = Duration::from_secs(1);

/// Why a request has got no answer.
pub(crate) const SUSPENDED: &str = "this client is suspended by an operator, whom `synod status` names";

/// What to add when no replica can be reached. A restored cluster refuses the connections of the old one's clients.
pub(crate) const MAYBE_RESTORED: &str = "\
    if the cluster was restored from a backup, operators use their new folders, and a client moves with \
    `synod join DESCRIPTOR --restored --name DIGEST --dir FOLDER`";

/// A connected client and its folder.
pub struct Session {
    /// The client that sends requests.
    pub client: Client,
    folder: ClientFolder,
    /// How long to wait for the answer to one request.
    pub request_timeout: Duration,
    /// The newest sequence number that was proved to this folder's commands.
    pub(crate) newest: Newest,
    _turn: Option<Turn>,
}

impl Session {
    /// Connects with the keys in `dir`. Connecting and one request take at most `timeout` together.
    pub async fn open(dir: &Path, timeout: Duration) -> Result<Self, Failure> {
        Self::open_for(dir, timeout, timeout).await
    }

    /// Connects for a caller that repeats its request until `in_all` has passed; connecting and the first attempt take
    /// at most `attempt` together.
    pub async fn open_for(dir: &Path, attempt: Duration, in_all: Duration) -> Result<Self, Failure> {
        let dir = &client_folder(dir)?;
        let folder = ClientFolder::open(dir)?;
        store_of(folder.cluster())?;
        let begun = Instant::now();
        let turn = Turn::take(dir, attempt / 2).await;
        let attempt = attempt.saturating_sub(begun.elapsed()).max(attempt / 4);
        Newest::read(&folder).check()?;
        let session = Self::connect(folder, attempt, Some(turn)).await;
        let connected = session.client.connected().len();
        let membership = session.cluster().scope().membership;
        if connected < membership.strong() && !session.client.is_shut_out() {
            let size = membership.size();
            let needed = membership.strong();
            tell!("still connecting for up to {in_all:?}: {connected} of {size} replicas so far, {needed} are needed");
        }
        Ok(session)
    }

    /// Connects to query the status of the replicas only: does not wait for a turn, and prints nothing if replicas are
    /// missing, because the status report shows that.
    pub async fn observe(dir: &Path, timeout: Duration) -> Result<Self, Failure> {
        let dir = client_folder(dir)?;
        Ok(Self::connect(ClientFolder::open(&dir)?, timeout, None).await)
    }

    async fn connect(folder: ClientFolder, attempt: Duration, turn: Option<Turn>) -> Self {
        let mut options = ClientOptions { connect_timeout: CONNECT_MAX.min(attempt / 4), ..ClientOptions::default() };
        let request_timeout = attempt - options.connect_timeout;
        let newest = Newest::read(&folder);
        options.patience.deadline = request_timeout;
        options.status_timeout = request_timeout;
        Self { client: Client::connect(&folder, options).await, folder, request_timeout, newest, _turn: turn }
    }

    /// Says which replicas take no writes because their disks are full, if that is why a write got no answer.
    pub async fn full_disks(&self) -> Option<String> {
        let full = self.client.full_disks(STATUS_MAX).await;
        // Fewer do not keep the others from writing, or may lie.
        let is_cause = full.len() > usize::from(self.cluster().scope().membership.tolerated());
        let full = full.iter().map(ReplicaId::to_string).collect::<Vec<_>>().join(", ");
        is_cause.then(|| {
            format!(
                "THE DISKS ARE FULL of replicas {full}: they take only reads and deletions until they have space \
                 again; `synod status` says what helps"
            )
        })
    }

    /// The failure of a client whose key the replicas refuse, if that is why it got no answer.
    pub fn refusal_of_key(&self) -> Option<Failure> {
        let sentence = format!(
            "{}: the replicas refuse the key of this client, because their list of clients lacks it; an operator's \
             `synod status` and `synod client list` show why",
            self.folder.path().display()
        );
        self.client.is_shut_out().then(|| Failure::new(Cause::Configuration, sentence))
    }

    /// What the replicas at these positions say about their release and their epoch.
    pub(crate) async fn survey(
        &self,
        positions: impl Iterator<Item = usize>,
    ) -> Vec<(usize, Result<Report, AskError>)> {
        let cluster = self.cluster();
        let mut asked = JoinSet::new();
        for (position, entry) in positions.filter_map(|at| Some((at, cluster.contents().replicas.get(at)?.clone()))) {
            let key = self.folder.transport().clone();
            let survey = Question::Survey { epoch: cluster.epoch(), wants_states: false };
            asked.spawn(async move {
                let report =
                    handover::ask(&key, &entry.address, &survey, STATUS_MAX).await.and_then(|said| match said {
                        (key, Answer::Report(report)) if key == entry.transport_key => Ok(*report),
                        _ => Err(AskError::Unreachable("another process answers".to_owned())),
                    });
                (position, report)
            });
        }
        asked.join_all().await
    }

    /// Reads again what was proved to the programs of the folder.
    pub(crate) fn read_newest(&mut self) {
        self.newest = Newest::read(&self.folder);
    }

    /// The client's folder, with the chain up to the newest epoch that the client knows.
    pub(crate) async fn current_folder(&self) -> ClientFolder {
        let folder = self.folder.clone();
        let is_current = self.folder.chain().epoch() >= self.cluster().epoch();
        if is_current { folder } else { folder.catch_up(STATUS_MAX).await }
    }

    /// The keyring of the client, which has not asked the store yet.
    pub(crate) fn keyring(&self) -> Result<Follower, Failure> {
        Ok(Follower::open(&self.folder)?)
    }

    /// The cluster in the newest epoch that the client knows.
    pub fn cluster(&self) -> Arc<Cluster> {
        self.client.cluster()
    }
}

/// The client's folder that `--dir` means. The operator's folder is refused with advice; for any other folder without
/// a client, opening it says what is missing.
pub(crate) fn client_folder(dir: &Path) -> Result<PathBuf, Failure> {
    if Role::Operator.find(dir).as_deref() == Some(dir) {
        return Role::Client.folder(dir);
    }
    Ok(Role::Client.find_or_keep(dir))
}
