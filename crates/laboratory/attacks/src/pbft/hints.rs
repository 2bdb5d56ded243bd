//! Sends wrong hints: about its progress, what it has, and whether there is more.
//!
//! With f or more: every decision comes with a certificate, so wrong hints only cost another question or some time.
//! [PBFT-TOCS02]

use super::catalogue::HERE;
use super::forge::{hint, overhear};
use crate::description::Description;
use crate::strings::{any, once_in, receivers, wishes};
use alloc::vec;
use alloc::vec::Vec;
use synod_kernel::{Batch, Effect, Input, Message, Outbox, ReplicaId, Request, Seq, View};
use synod_protocols::pbft::{Hint, Inquiry, Members, Progress, Replica};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "false-hints",
    tells: "The corrupted replicas report false progress, deny what they have, ask for help without end, promise more \
        where there is none, and answer requests for a batch with another one.",
    withstood: "Nothing is believed without proof, and a wrong hint costs at most another question.",
    breaks: &[],
    sources: &["PBFT-TOCS02"],
    rows: &["B-25", "K-08", "K-18", "D-16", "V-24"],
    protocols: HERE,
};

/// Sends wrong hints.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct FalseHints {
    seen: Vec<Request>,
}

fn seq(truth: Seq, choose: &mut dyn Chooser) -> Seq {
    match choose.choose("seq", 6) {
        0 => Seq::new(0),
        1 => Seq::new(u64::MAX),
        2 => truth.plus(1 << choose.choose("ahead", 20)),
        3 => truth.minus(1 << choose.choose("behind", 6)),
        _ => truth,
    }
}

fn view(truth: View, choose: &mut dyn Chooser) -> View {
    match choose.choose("view", 5) {
        0 => View::new(u64::MAX),
        1 => truth.plus(1),
        2 => truth.minus(1),
        _ => truth,
    }
}

/// Hides what it holds of a replica that has started, and asks others to change views for it.
fn inquiry(truth: Inquiry, choose: &mut dyn Chooser) -> Inquiry {
    match truth {
        Inquiry::Ask { nonce, view: truth, wanted } => {
            Inquiry::Ask { nonce, view: truth, wanted: view(wanted, choose) }
        }
        Inquiry::Tell { nonce, view: truth, is_sure, .. } => {
            Inquiry::Tell { nonce, view: view(truth, choose), is_sure, held: Vec::new() }
        }
    }
}

fn progress(truth: Progress, choose: &mut dyn Chooser) -> Progress {
    Progress {
        view: view(truth.view, choose),
        active: once_in(2, "active", choose),
        stable: seq(truth.stable, choose),
        ordered: seq(truth.ordered, choose),
        stuck: !once_in(4, "stuck", choose),
        // A replica that reports no accusations is sent all evidence, again and again.
        accused: Members::default(),
    }
}

impl FalseHints {
    fn falsify(&self, truth: Hint, choose: &mut dyn Chooser) -> Option<Hint> {
        Some(match truth {
            Hint::Progress(truth) => Hint::Progress(progress(truth, choose)),
            Hint::Body(_) | Hint::Chunk { .. } if once_in(2, "no answer", choose) => return None,
            Hint::Body(truth) => {
                let other = any(&self.seen, "body", choose).map(|request| Batch::new(vec![request.clone()]));
                Hint::Body(other.unwrap_or(truth))
            }
            Hint::Decided { certificate, batch, .. } => Hint::Decided { certificate, batch, more: true },
            Hint::DecidedInRound { proof, batch, .. } => Hint::DecidedInRound { proof, batch, more: true },
            Hint::FetchChunk { seq: truth, range } => Hint::FetchChunk { seq: seq(truth, choose), range },
            Hint::Chunk { seq, range, .. } => Hint::Chunk { seq, range, chunk: None },
            Hint::Evidence(_) => return None,
            Hint::Inquiry(_) if once_in(4, "no answer", choose) => return None,
            Hint::Inquiry(truth) => Hint::Inquiry(inquiry(truth, choose)),
            Hint::Accepted { nonce, mut accepted } => {
                for acceptance in &mut accepted {
                    acceptance.view = view(acceptance.view, choose);
                    acceptance.seq = seq(acceptance.seq, choose);
                }
                Hint::Accepted { nonce, accepted }
            }
            Hint::Pong { ping, .. } => Hint::Pong { ping, sync: u64::MAX },
            Hint::Offer { .. }
            | Hint::Ping(_)
            | Hint::Round { .. }
            | Hint::Prepares(_)
            | Hint::Commits(_)
            | Hint::Bypass
            | Hint::Proposal(_)
            | Hint::Fetch(_)
            | Hint::Stable(_)
            | Hint::NewView(_)
            | Hint::Suspect(_) => truth,
        })
    }
}

impl Adversary<Replica> for FalseHints {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        overhear(&mut self.seen, &input, choose);
        for effect in wishes(byzantine, at, input) {
            let Effect::Send { to, message: Message::Hint(truth) } = effect else {
                out.append([effect]);
                continue;
            };
            for to in receivers(byzantine, at, to) {
                if let Some(told) = self.falsify(truth.clone(), choose) {
                    hint(to, told, out);
                }
            }
        }
    }
}
