//! The task that sends requests and delivers their outcomes.

use super::Carrier;
use super::packer::{Bundle, Packer};
use super::rhythm::Rhythm;
use crate::handle::ClientError;
use std::time::Duration;
use synod_client_logic::SubmitError;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

/// How long a request counts as in flight at least, whether anybody waits for it or not. Otherwise callers that leave
/// at once could have any number of requests sent.
const IN_FLIGHT_MIN: Duration = Duration::from_millis(500);

/// The outcomes of the operations of a request, or why it was not sent.
type Carried<C> = Result<Vec<<C as Carrier>::Outcome>, ClientError>;

/// Sends the requests, and waits for their outcomes.
pub(super) struct Worker<C: Carrier> {
    carrier: C,
    requests_max: usize,
    packer: Packer<C>,
    rhythm: Rhythm,
    /// Each with its outcome and when it left.
    in_flight: JoinSet<(Bundle<C>, Carried<C>, Instant)>,
    /// Requests for which the client had no capacity, in order.
    held: Vec<Bundle<C>>,
}

impl<C: Carrier> Worker<C> {
    pub(super) fn new(carrier: C, requests_max: usize, packer: Packer<C>) -> Self {
        let rhythm = Rhythm::new(Instant::now());
        Self { carrier, requests_max: requests_max.max(1), packer, rhythm, in_flight: JoinSet::new(), held: Vec::new() }
    }

    /// Runs until every handle is dropped and every request has its outcome.
    pub(super) async fn run(mut self) {
        let mut is_open = true;
        while is_open || !self.in_flight.is_empty() {
            // No new request leaves while one is held, or later operations would overtake those that were refused.
            let may_send = is_open && self.held.is_empty() && self.in_flight.len() < self.requests_max;
            let linger = self.rhythm.linger(!self.in_flight.is_empty());
            tokio::select! {
                Some(ended) = self.in_flight.join_next(), if !self.in_flight.is_empty() => {
                    // Without a result the runtime is shutting down; callers notice that their channels are closed.
                    let Ok((bundle, result, begun)) = ended else { return };
                    self.rhythm.ends(bundle.operations.len(), self.packer.waiting(), begun, Instant::now());
                    self.on_result(bundle, result);
                }
                bundle = self.packer.next(linger, || self.carrier.turn()), if may_send => match bundle {
                    Some(bundle) => self.send(bundle),
                    None => is_open = false,
                },
            }
        }
    }

    fn send(&mut self, mut bundle: Bundle<C>) {
        let carrier = self.carrier.clone();
        let begun = Instant::now();
        self.rhythm.leaves(begun);
        self.rhythm.is_near = carrier.is_near();
        self.in_flight.spawn(async move {
            let abandoned = async {
                bundle.callers.leave().await;
                sleep_until(begun + IN_FLIGHT_MIN).await;
            };
            let result = tokio::select! {
                result = carrier.carry(&bundle.operations) => result,
                // Nobody is left to be told.
                () = abandoned => Ok(Vec::new()),
            };
            (bundle, result, begun)
        });
    }

    fn on_result(&mut self, bundle: Bundle<C>, result: Carried<C>) {
        if matches!(result, Err(ClientError::Submit(SubmitError::Busy { .. }))) && !self.in_flight.is_empty() {
            // The session's window is full until a request has its outcome, perhaps one of ours.
            self.held.push(bundle);
            return;
        }
        bundle.callers.tell(result);
        for held in std::mem::take(&mut self.held) {
            self.send(held);
        }
    }
}
