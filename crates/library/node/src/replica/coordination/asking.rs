//! Sends the questions that the coordinator has for other replicas, and passes it their answers.

use super::{Locked, SharedCoordinator};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use synod_driver::Round;
use synod_handover::{Answer, Question};
use synod_net::handover::HandoverConnection;
use synod_net::transport::TlsIdentity;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

/// How long a question may take, with its connection.
const QUESTION_MAX: Duration = Duration::from_secs(20);
/// The minimum time between two wake-ups of this task by frames of a later epoch, however many arrive.
const LATER_EPOCH_PAUSE: Duration = Duration::from_millis(100);
/// How long no further question is asked after a record could not be read.
const REPAIR_PAUSE: Duration = Duration::from_secs(1);

/// A connection, and the transport key that this replica has shown on it.
struct Connection {
    open: HandoverConnection,
    shown_key: [u8; 32],
}

/// The end of a question.
struct Asked {
    address: String,
    /// The connection on which the question was asked; `None` after a failure.
    connection: Option<Connection>,
    answer: Option<([u8; 32], Answer)>,
}

/// Never returns.
pub(super) async fn run(shared: Arc<SharedCoordinator>) {
    let mut idle = BTreeMap::<String, Connection>::new();
    let mut asked = JoinSet::<Asked>::new();
    let mut situations = shared.situations();
    let begun = Instant::now();
    let mut woken = None::<Instant>;
    loop {
        let Round { questions, pause } = shared.locked(|Locked { coordinator, running, .. }| {
            let connected = running.as_ref().map_or(0, |running| running.connectivity.connected().len());
            let round = coordinator.poll(begun.elapsed(), connected);
            idle.retain(|address, _| coordinator.is_asking(address));
            round.unwrap_or(Round { questions: Vec::new(), pause: REPAIR_PAUSE })
        });
        for (address, question) in questions {
            asked.spawn(ask(shared.clone(), idle.remove(&address), question, address));
        }
        tokio::select! {
            Some(Ok(Asked { address, connection, answer })) = asked.join_next() => {
                if shared.with(|coordinator| coordinator.hear(begun.elapsed(), &address, answer)).is_err() {
                    sleep(REPAIR_PAUSE).await;
                }
                idle.extend(connection.map(|connection| (address, connection)));
            }
            _ = situations.changed() => {}
            () = shared.later_epoch.notified(), if woken.is_none_or(|at| at.elapsed() >= LATER_EPOCH_PAUSE) => {
                woken = Some(Instant::now());
                shared.with(|coordinator| coordinator.see_later_epoch(begun.elapsed()));
            }
            () = sleep(pause) => {}
        }
    }
}

async fn ask(
    shared: Arc<SharedCoordinator>,
    connection: Option<Connection>,
    question: Question,
    address: String,
) -> Asked {
    let answered = async {
        let folder = shared.folder();
        let shown_key = folder.entry().transport_key;
        // After a rotation the others still answer the old key, but they name no states to it.
        let mut open = match connection.filter(|connection| connection.shown_key == shown_key) {
            Some(connection) => connection.open,
            None => {
                let tls = TlsIdentity::new(folder.transport()).handover_client();
                HandoverConnection::open(tls, &address, folder.outgoing_address()).await?
            }
        };
        open.ask(&question).await.map(|answer| (Connection { open, shown_key }, answer))
    };
    let answered = timeout(QUESTION_MAX, answered).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    let answered = answered.inspect_err(|error| tracing::debug!("{address} does not answer about epochs: {error}"));
    let (connection, answer) = answered.ok().unzip();
    Asked { address, connection, answer }
}
