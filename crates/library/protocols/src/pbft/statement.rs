//! The statements that a PBFT replica signs, and every check of them that needs no state.
//!
//! The primary's pre-prepare *is* its prepare statement, so "a pre-prepare and 2f prepares" is one strong quorum
//! of distinct signers, and counting the primary twice cannot be written. Everything that needs no state is
//! checked while decoding: a view-change message with an impossible certificate, or a new-view message whose O
//! does not follow from its V, is not a value of these types.

use super::speculation::round::Certified;
use super::view_change::new_view;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use synod_kernel::{
    Certificate, Decode, Digest, Encode, Kind, Malformed, Membership, Reader, Seq, Signed, Statement, View, Writer,
    wire,
};

/// PBFT's number on the wire.
pub const PROTOCOL: u8 = synod_kernel::Protocol::Pbft.number();

/// `<PRE-PREPARE, v, n, d>` if the primary of v says it, `<PREPARE, v, n, d, i>` if a backup does.
/// [PBFT-OSDI99 §4.2]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prepare {
    /// v
    pub view: View,
    /// n
    pub seq: Seq,
    /// d
    pub digest: Digest,
}

/// `<COMMIT, v, n, d, i>`. [PBFT-OSDI99 §4.2]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Commit {
    /// v
    pub view: View,
    /// n
    pub seq: Seq,
    /// D(m)
    pub digest: Digest,
}

/// `<CHECKPOINT, n, d, i>`. [PBFT-OSDI99 §4.3]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Checkpoint {
    /// n
    pub seq: Seq,
    /// d, the digest of the state
    pub state: Digest,
}

/// "The primary of v does not do its duty, as far as I can tell." Binds nobody (decision 0007).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Suspect {
    /// v
    pub view: View,
}

/// "I have accepted this batch at n in view v." It is never signed by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Acceptance {
    /// v
    pub view: View,
    /// n
    pub seq: Seq,
    /// D(m)
    pub digest: Digest,
}

/// What a VIEW-CHANGE message says besides, where replicas speculate. Both lists are ascending.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Reports {
    /// The part of P that was prepared in rounds.
    pub prepared: Vec<Certified<Prepare>>,
    /// What its author has accepted last at each sequence number. A faulty one can invent that.
    pub accepted: Vec<Acceptance>,
}

/// `<VIEW-CHANGE, v+1, n, C, P, i>`. [PBFT-OSDI99 §4.4]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ViewChange {
    view: View,
    stable: Option<Certificate<Checkpoint>>,
    prepared: Vec<Certificate<Prepare>>,
    reports: Reports,
}

/// Empty reports are left out, as on the wire, because the fingerprints in stored traces of the simulator depend on it.
impl Hash for ViewChange {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.view, &self.stable, &self.prepared).hash(state);
        if self.has_reports() {
            self.reports.hash(state);
        }
    }
}

/// `<NEW-VIEW, v+1, V, O>`. [PBFT-OSDI99 §4.4]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NewView {
    view: View,
    view_changes: Vec<Signed<ViewChange>>,
    proposals: Vec<Signed<Prepare>>,
}

impl ViewChange {
    /// Asks for `view` with n and C from `stable` and P from `prepared`. Fails if the parts contradict each other.
    pub fn new(
        view: View,
        stable: Option<Certificate<Checkpoint>>,
        prepared: Vec<Certificate<Prepare>>,
        members: &Membership,
    ) -> Result<Self, Malformed> {
        let message = Self { view, stable, prepared, reports: Reports::default() };
        let certificates = message.prepared.iter().map(|certificate| (certificate.statement().seq, certificate));
        message.check_certificates(certificates, members)?;
        Ok(message)
    }

    /// The same message with these reports. Fails if the parts contradict each other.
    pub fn with_reports(self, reports: Reports, members: &Membership) -> Result<Self, Malformed> {
        let certificates = reports.prepared.iter().map(|proof| (proof.seq(), proof.certificate()));
        self.check_certificates(certificates, members)?;
        let acceptances = reports.accepted.iter().map(|accepted| (accepted.view, accepted.seq));
        self.check_order("acceptances", acceptances)?;
        Ok(Self { reports, ..self })
    }

    fn check_certificates<'a>(
        &self,
        certificates: impl Iterator<Item = (Seq, &'a Certificate<Prepare>)> + Clone,
        members: &Membership,
    ) -> Result<(), Malformed> {
        let entries = certificates.clone().map(|(seq, certificate)| (certificate.statement().view, seq));
        self.check_order("prepared certificates", entries)?;
        for (_, certificate) in certificates {
            // A batch is prepared only if it is pre-prepared, so the primary has to be a signer. [PBFT-OSDI99 §4.2]
            let primary = members.primary(certificate.statement().view);
            if !certificate.has_signer(primary) {
                return Err(Malformed::Inconsistent("a prepared certificate without the primary's pre-prepare"));
            }
        }
        Ok(())
    }

    /// Entries ascend from the stable checkpoint, so that none counts twice, and are of views that were left.
    fn check_order(&self, what: &'static str, entries: impl Iterator<Item = (View, Seq)>) -> Result<(), Malformed> {
        let mut last = self.stable_seq();
        for (view, seq) in entries {
            if seq <= last {
                return Err(Malformed::OutOfOrder { what });
            }
            if view >= self.view {
                return Err(Malformed::Inconsistent("prepared in a view that is not left yet"));
            }
            last = seq;
        }
        Ok(())
    }

    /// The rounds and acceptances that the message reports, where replicas speculate.
    pub fn reports(&self) -> &Reports {
        &self.reports
    }

    /// Whether the message reports any round or acceptance.
    pub(crate) fn has_reports(&self) -> bool {
        self.reports != Reports::default()
    }

    /// All of P, whether it was prepared alone or in rounds.
    pub fn all_prepared(&self) -> impl Iterator<Item = Certified<Prepare>> + '_ {
        let alone = self.prepared.iter().cloned().map(Certified::from);
        let in_rounds = self.reports.prepared.iter().cloned();
        alone.chain(in_rounds)
    }

    /// The view, the sequence number and the batch of each entry of P.
    pub(crate) fn proved(&self) -> impl Iterator<Item = Prepare> + '_ {
        let alone = self.prepared.iter().map(|certificate| *certificate.statement());
        let in_rounds = self.reports.prepared.iter().map(|proof| Prepare {
            view: proof.view(),
            seq: proof.seq(),
            digest: proof.batch(),
        });
        alone.chain(in_rounds)
    }

    /// The view asked for.
    pub fn view(&self) -> View {
        self.view
    }
    /// C: the proof of the last stable checkpoint; none if there was no checkpoint yet.
    pub fn stable(&self) -> Option<&Certificate<Checkpoint>> {
        self.stable.as_ref()
    }
    /// n: the last stable checkpoint.
    pub fn stable_seq(&self) -> Seq {
        self.stable.as_ref().map_or(Seq::default(), |stable| stable.statement().seq)
    }
    /// P: what prepared above it, ascending.
    pub fn prepared(&self) -> &[Certificate<Prepare>] {
        &self.prepared
    }
}

impl NewView {
    /// Puts the pieces together. Fails unless V is a strong quorum for `view`, ascending by signer, and O is what
    /// follows from V, signed by the primary of `view`.
    pub fn new(
        view: View,
        view_changes: Vec<Signed<ViewChange>>,
        proposals: Vec<Signed<Prepare>>,
        members: &Membership,
    ) -> Result<Self, Malformed> {
        let present = view_changes.len();
        let needed = members.strong();
        if present < needed {
            return Err(Malformed::TooFewSigners { present, needed });
        }
        // The signers ascend strictly, so that no replica counts twice towards the quorum.
        if !view_changes.windows(2).all(|pair| pair[0].signer() < pair[1].signer()) {
            return Err(Malformed::OutOfOrder { what: "view-change messages" });
        }
        if view_changes.iter().any(|message| message.statement().view != view) {
            return Err(Malformed::Inconsistent("a view-change message for another view"));
        }
        // This is how every backup checks O: it computes O from V as the primary had to. [PBFT-OSDI99 §4.4]
        let Some(wanted) = Self::wanted_of(view, &view_changes, members) else {
            return Err(Malformed::Inconsistent("prepared certificates span more than any window"));
        };
        let given = proposals.iter().map(Signed::statement);
        if !given.eq(wanted.iter()) {
            return Err(Malformed::Inconsistent("O does not follow from V"));
        }
        if proposals.iter().any(|proposal| proposal.signer() != members.primary(view)) {
            return Err(Malformed::Inconsistent("a proposal that the new primary did not sign"));
        }
        Ok(Self { view, view_changes, proposals })
    }

    /// The O that follows from the certificates in V: what the primary of `view` has to propose again, ascending. None
    /// if it would span more than any window. [PBFT-OSDI99 §4.4]
    ///
    /// Where replicas may have speculated, the acceptances that f+1 members report count, too.
    pub fn wanted_of(view: View, view_changes: &[Signed<ViewChange>], members: &Membership) -> Option<Vec<Prepare>> {
        new_view::proposals(view, view_changes, members.weak())
    }

    /// The view it starts.
    pub fn view(&self) -> View {
        self.view
    }
    /// V
    pub fn view_changes(&self) -> &[Signed<ViewChange>] {
        &self.view_changes
    }
    /// O
    pub fn proposals(&self) -> &[Signed<Prepare>] {
        &self.proposals
    }
}

macro_rules! vote {
    ($name:ident { $($question:ident),+ => $answer:ident }, $number:literal) => {
        impl Statement for $name {
            const KIND: Kind = Kind { protocol: PROTOCOL, statement: $number };

            fn contradicts(&self, other: &Self) -> bool {
                $(self.$question == other.$question &&)+ self.$answer != other.$answer
            }
        }
        wire!(struct $name { $($question,)+ $answer });
    };
}
vote!(Prepare { view, seq => digest }, 1);
vote!(Commit { view, seq => digest }, 2);
vote!(Checkpoint { seq => state }, 3);

impl Statement for Suspect {
    const KIND: Kind = Kind { protocol: PROTOCOL, statement: 6 };

    fn contradicts(&self, _: &Self) -> bool {
        false
    }
}

wire!(struct Suspect { view });

impl Statement for ViewChange {
    const KIND: Kind = Kind { protocol: PROTOCOL, statement: 4 };

    fn contradicts(&self, other: &Self) -> bool {
        self.view == other.view && self != other
    }
}

/// Flags in the byte that stands before C.
const HAS_STABLE: u8 = 1;
const HAS_REPORTS: u8 = 2;

impl Encode for ViewChange {
    fn encode(&self, writer: &mut Writer) {
        self.view.encode(writer);
        let mut flags: u8 = 0;
        if self.stable.is_some() {
            flags |= HAS_STABLE;
        }
        if self.has_reports() {
            flags |= HAS_REPORTS;
        }
        flags.encode(writer);
        if let Some(stable) = &self.stable {
            stable.encode(writer);
        }
        writer.list(self.prepared.iter());
        if self.has_reports() {
            writer.list(self.reports.prepared.iter());
            writer.list(self.reports.accepted.iter());
        }
    }
}

impl Decode for ViewChange {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let members = reader.scope().membership;
        // What a correct replica has prepared or accepted lies within one window above its stable checkpoint. That
        // holds after a crash, too, because the checkpoint is logged before anything that is prepared in its window.
        let window = reader.scope().windows(1);

        let view = View::decode(reader)?;
        let flags = u8::decode(reader)?;
        if flags > HAS_STABLE | HAS_REPORTS {
            return Err(Malformed::UnknownTag { what: "view-change message", tag: flags });
        }
        let stable = if flags & HAS_STABLE != 0 { Some(Certificate::decode(reader)?) } else { None };
        let prepared_alone = reader.list("prepared certificates", window)?;
        let message = Self::new(view, stable, prepared_alone, &members)?;
        if flags & HAS_REPORTS == 0 {
            return Ok(message);
        }

        // Both parts of P share the window.
        let prepared = reader.list("prepared certificates", window - message.prepared.len())?;
        let accepted = reader.list("acceptances", window)?;
        let message = message.with_reports(Reports { prepared, accepted }, &members)?;
        // Empty reports are encoded without the flag, and a message must have only one encoding.
        if !message.has_reports() {
            return Err(Malformed::Inconsistent("reports that say nothing"));
        }
        Ok(message)
    }
}

wire!(struct Acceptance { view, seq, digest });

impl Statement for NewView {
    const KIND: Kind = Kind { protocol: PROTOCOL, statement: 5 };

    fn contradicts(&self, other: &Self) -> bool {
        self.view == other.view && self != other
    }
}

wire!(struct NewView in scope {
    view,
    view_changes: list("view-change messages", usize::from(scope.membership.size())),
    proposals: list("proposals", scope.windows(new_view::WINDOWS)),
} => Self::new(view, view_changes, proposals, &scope.membership));
