//! Byzantine Paxos for a sequence of slots, signed. [BPCON-11 §5, §6.1]
//!
//! # Overview
//! Replicas go through ballots; ballot b belongs to replica b mod n, which leads it. Per slot, as in Paxos, a value is
//! chosen when enough replicas voted for it in one ballot; because some of them may be faulty, every step shows its
//! reasons.
//!
//! | phase | who says what | here | and before that, durably |
//! |---|---|---|---|
//! | 1a | the leader asks everybody for its ballot | its own [`ViewChange`], to all | the message |
//! | 1b | a replica leaves the ballots below and says what it voted for | [`ViewChange`], to the leader | the message |
//! | 1c | the leader shows a strong quorum of 1b | V in [`NewView`] | the message |
//! | 2a | the leader proposes what this shows to be safe | O in [`NewView`], [`PrePrepare`] | the batch |
//! | 2av | everybody echoes the first such proposal to everybody | [`Prepare`] | the batch |
//! | 2b | whoever sees a strong quorum of equal echoes votes | [`Commit`] | the 2av certificate |
//! | | a strong quorum of 2b chooses, and is the proof for others | `Hint::Decided` | |
//!
//! A 1b message reports for each slot the newest 2av certificate, which is what made a value safe to vote for.
//! Phase 1 is done once for all slots, and its proofs are signed, so anybody can check them. Phases 2a to 2b are those
//! of PBFT, of which Lamport showed that it is this protocol with the 1a message left out. [BPCON-11 §7] So this is
//! PBFT's replica ([`pbft`](crate::pbft)), with its requests, checkpoints and catching up, and other rules for changing
//! the leader. A replica of its own would repeat thousands of lines for three rules. The price is that logs and traces
//! show PBFT's names.
//!
//! # What is different from PBFT
//! * Replicas that suspect the leader go on voting until the next leader asks for its ballot, and send their 1b to that
//!   leader alone: of order n messages, not n^2.
//! * If nobody asks in time, replicas leave by themselves, as in PBFT, and the leader after that has its turn.
//!
//! As in PBFT, nobody suspects a leader before a strong quorum has left for its ballot: a replica that has lost its log
//! relies on that. If the ballot does not start, replicas get each other's 1b in answer to their progress reports.
//!
//! # Ballots are bounded
//! A faulty replica must not use up the ballots, nor take the largest one. Ballots follow one another without gaps,
//! and nobody promises ballot b before f+1 replicas have signed that they suspect the leader of b-1; the 1a message
//! carries that certificate.
//!
//! # What this does not do
//! It is the served protocol. Its weaker forms, without proofs or without echo, are teaching models elsewhere.

use crate::pbft::{Cause, Out, Succession};
use alloc::sync::Arc;
use synod_kernel::certificate::Weak;
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Certificate, Scope, Signer, Target, View};

pub use crate::pbft::{Checkpoint, Commit, Config, NewView, PrePrepare, Prepare, Replica, Suspect, ViewChange};

/// Byzantine Paxos's number on the wire.
pub const PROTOCOL: u8 = synod_kernel::Protocol::ByzantinePaxos.number();

/// What a replica is told when it is made, for this protocol.
///
/// # Panics
/// As [`Config::of`] does.
pub fn config(scope: Scope, parameters: Parameters, signer: Arc<dyn Signer>) -> Config {
    Config::of(scope, parameters, signer).with_succession(&Asked)
}

/// The leader of the next ballot asks for it, and is answered.
#[derive(Debug)]
struct Asked;

impl Succession for Asked {
    fn on_suspected(&self, replica: &mut Replica, proof: Certificate<Suspect, Weak>, out: &mut Out) {
        if replica.config.is_primary(proof.statement().view.next()) {
            // 1a, and the leader's own 1b. [BPCON-11 §5]
            replica.leave_view(proof, Cause::Suspected, out);
        } else {
            // Any other replica goes on voting until the leader's 1a arrives, or until its timer fires.
            replica.wait_to_be_asked(out);
        }
    }

    fn view_change_recipients(&self, config: &Config, ballot: View) -> Target {
        // The leader's own message is the 1a, which asks everybody. Any other is a 1b, which only the leader needs.
        if config.is_primary(ballot) { Target::Others } else { Target::One(config.primary(ballot)) }
    }
}
