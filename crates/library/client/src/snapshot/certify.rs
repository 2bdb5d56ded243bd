//! Finds a state that f+1 replicas sign, and that has every write that was acknowledged before the search began.
//!
//! A request that is ordered now comes after all those writes. So the search begins with such a request, and accepts
//! no state before it. In a quiet cluster, further requests that change nothing bring the next checkpoint about.

use crate::{Client, ClientError};
use std::collections::BTreeMap;
use std::time::Duration;
use synod_client_logic::{Outcome, SubmitError};
use synod_folders::SecretSeed;
use synod_governance::SystemOperation;
use synod_handover::{Answer, Question, StateCertificate, Voucher, Withheld};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Cluster;
use synod_kernel::{ClientId, Seq};
use synod_net::handover::{AskError, HandoverConnection};
use synod_net::transport::TlsIdentity;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// How long one replica has to answer, and how long once a strong quorum has answered.
const ANSWER_MAX: Duration = Duration::from_secs(5);
const GRACE: Duration = Duration::from_millis(250);
/// The pause between two rounds of questions.
const PAUSE: Duration = Duration::from_millis(200);
/// So many rounds wait for more than f+1 signers, who may not have saved the checkpoint yet.
const CHOOSY_ROUNDS: u32 = 3;

/// Why there is no backup.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SaveError {
    /// The cluster orders no requests.
    #[error("the cluster orders no requests, so nothing shows which state is the newest; check its status")]
    NoQuorum,
    /// The replicas refuse the client.
    #[error(
        "the replicas do not show their state to this client; under joint governance it needs the right \
         --snapshots, and otherwise it has to read all keys, and for a service of your own to administer"
    )]
    NotAllowed,
    /// Too few replicas have signed a recent state. Says what each replica has answered.
    #[error("too few replicas sign the same recent state{0}")]
    Uncertified(String),
    /// No replica sends the rest of the state. Says what each signer has done.
    #[error("no replica sends the rest of the state{0}")]
    Interrupted(String),
}

/// A state with its proof, and the connections on which its signers keep it.
pub(super) struct Certified {
    pub(super) chain: Chain,
    pub(super) certificate: StateCertificate,
    pub(super) connections: BTreeMap<u16, HandoverConnection>,
}

/// What the replicas have said in one round, by their positions.
#[derive(Default)]
struct Round {
    vouchers: BTreeMap<u16, Vec<Voucher>>,
    connections: BTreeMap<u16, HandoverConnection>,
    refusals: usize,
    complaints: BTreeMap<u16, String>,
}

/// `patience` is how long one request may take, and how long the replicas have to save the checkpoint.
pub(super) async fn certify(
    transport: &SecretSeed,
    client: &Client,
    patience: Duration,
) -> Result<Certified, SaveError> {
    let barrier = order_nothing(client, patience).await?;
    let mut reached = barrier;
    let mut until = Instant::now() + patience;
    let mut rounds = 0;
    loop {
        let chain = client.chain();
        let cluster = chain.current();
        let members = cluster.scope().membership;
        let Round { vouchers, mut connections, refusals, complaints } = ask_all(transport, cluster, barrier).await;
        let is_last = Instant::now() >= until;
        let wanted = if rounds < CHOOSY_ROUNDS && !is_last { members.strong() } else { members.weak() };
        let certificate = StateCertificate::choose(cluster, &vouchers, barrier);
        if let Some(certificate) = certificate.filter(|certificate| certificate.votes.len() >= wanted) {
            connections.retain(|position, _| certificate.votes.iter().any(|vote| vote.position == *position));
            return Ok(Certified { chain: Chain::clone(&chain), certificate, connections });
        }
        if refusals >= members.strong() {
            return Err(SaveError::NotAllowed);
        }
        if is_last {
            return Err(SaveError::Uncertified(listed(&complaints)));
        }
        drop(connections);
        while reached < next_checkpoint(&client.cluster(), barrier) {
            reached = order_nothing(client, patience).await?;
            until = Instant::now() + patience;
        }
        sleep(PAUSE).await;
        rounds += 1;
    }
}

/// One line for each replica.
pub(super) fn listed(complaints: &BTreeMap<u16, String>) -> String {
    complaints.iter().map(|(position, what)| format!("\n  replica {position}: {what}")).collect::<Vec<_>>().concat()
}

/// The first checkpoint at or after a sequence number.
fn next_checkpoint(cluster: &Cluster, seq: Seq) -> Seq {
    let interval = cluster.contents().parameters.checkpoint_interval;
    cluster.start().plus(seq.minus(cluster.start().get()).get().next_multiple_of(interval))
}

/// Has a request ordered that changes nothing and needs no right, and returns its sequence number.
async fn order_nothing(client: &Client, patience: Duration) -> Result<Seq, SaveError> {
    let nothing = SystemOperation::Clients { after: Some(ClientId::new([u8::MAX; 32])) }.encoded();
    let ordered = async {
        while !client.is_shut_out() {
            match client.read(vec![nothing.clone()]).await {
                Ok(Outcome::Committed { seq, .. }) => return Ok(seq),
                Ok(_) | Err(ClientError::Submit(SubmitError::Busy { .. })) => sleep(PAUSE).await,
                Err(_) => return Err(SaveError::NoQuorum),
            }
        }
        Err(SaveError::NotAllowed)
    };
    timeout(patience, ordered).await.unwrap_or(Err(SaveError::NoQuorum))
}

async fn ask_all(transport: &SecretSeed, cluster: &Cluster, at_least: Seq) -> Round {
    let mut round = Round::default();
    let mut asked = JoinSet::new();
    for (position, entry) in (0..).zip(&cluster.contents().replicas) {
        let tls = TlsIdentity::new(transport).handover_client();
        let address = entry.address.clone();
        round.complaints.insert(position, "it does not answer".to_owned());
        asked.spawn(async move {
            let answered = async {
                let mut connection = HandoverConnection::open(tls, &address, None).await?;
                connection.ask(&Question::Vouch { at_least }).await.map(|(_, answer)| (connection, answer))
            };
            (position, answered.await)
        });
    }
    let mut until = Instant::now() + ANSWER_MAX;
    while let Ok(Some(Ok((position, answered)))) = timeout_at(until, asked.join_next()).await {
        let complaint = match answered {
            Ok((connection, Answer::Vouchers(vouchers))) => {
                let newest =
                    vouchers.last().map(|it| format!("it signs the state {} at {}", it.name.root, it.name.seq));
                round.vouchers.insert(position, vouchers);
                round.connections.insert(position, connection);
                newest.unwrap_or_else(|| format!("it has saved no checkpoint since {at_least}"))
            }
            Ok((_, Answer::Withheld(why))) => {
                round.refusals += usize::from(why == Withheld::NotAllowed);
                why.to_string()
            }
            Ok(_) => "it answers another question".to_owned(),
            Err(error) => AskError::from(error).to_string(),
        };
        round.complaints.insert(position, complaint);
        if round.vouchers.len() + round.refusals >= cluster.scope().membership.strong() {
            until = until.min(Instant::now() + GRACE);
        }
    }
    round
}
