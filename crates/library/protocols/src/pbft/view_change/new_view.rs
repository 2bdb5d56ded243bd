//! Computing O from V: a pure function, the same at the new primary and at every backup. [PBFT-OSDI99 §4.4]
//!
//! min-s is the highest stable checkpoint proved in V, max-s the highest sequence number prepared in V. Every
//! number between them gets the batch of the prepared certificate with the highest view, or the null request if
//! nothing prepared there.
//!
//! Where replicas speculate, V also says what each author has accepted last. Let w be the highest view of a certificate
//! at a number, and u the highest view such that f+1 authors have accepted one batch there in u *or later*. If u > w,
//! that batch is taken, and of several the one with the lowest digest. max-s is the last number with either. What all
//! have accepted in v has u >= v, and other certificates are older than v. What was committed in v has w >= v, and f+1
//! reports of another batch include a correct one, so u <= v for that batch. [SBFT-19] [ABRAHAM-17]
//!
//! The range is bounded by three windows: what prepared at max-s was prepared by a correct replica at most a window
//! above its stable checkpoint h, and V holds a correct replica that executed up to h, which nobody does more than
//! two windows above a stable checkpoint of its own. What committed above min-s is in V all the same: a correct
//! member of V prepared it and holds its certificate, unless it has a later stable checkpoint.

use crate::pbft::speculation::round::Certified;
use crate::pbft::statement::{Acceptance, Prepare, ViewChange};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::descriptor::MAX_WINDOW;
use synod_kernel::{Batch, Digest, Seq, Signed, View};

/// min-s: the last stable checkpoint that V proves.
pub(crate) fn min_s(view_changes: &[Signed<ViewChange>]) -> Seq {
    view_changes.iter().map(|message| message.statement().stable_seq()).max().unwrap_or_default()
}

/// Windows that one O spans, at most.
pub(crate) const WINDOWS: usize = 3;
/// Proposals in one O, at most.
const RANGE_MAX: u64 = WINDOWS as u64 * MAX_WINDOW;

/// For each sequence number the prepared certificate of the highest view in V, of those that are wanted.
pub(crate) fn newest_prepared(
    view_changes: &[Signed<ViewChange>],
    is_wanted: impl Fn(&Certified<Prepare>) -> bool,
) -> BTreeMap<Seq, Certified<Prepare>> {
    let mut chosen = BTreeMap::<Seq, Certified<Prepare>>::new();
    for proof in view_changes.iter().flat_map(|message| message.statement().all_prepared()).filter(is_wanted) {
        if chosen.get(&proof.seq()).is_none_or(|newest| proof.view() > newest.view()) {
            chosen.insert(proof.seq(), proof);
        }
    }
    chosen
}

/// Each batch that `weak` authors have accepted last at one sequence number, with the highest view such that so many
/// have accepted it in that view or later. Ascending by number, and then by digest.
pub(crate) fn supported<'a>(messages: impl Iterator<Item = &'a ViewChange>, weak: usize) -> Vec<Acceptance> {
    let mut views = BTreeMap::<(Seq, Digest), Vec<View>>::new();
    for accepted in messages.flat_map(|message| &message.reports().accepted) {
        views.entry((accepted.seq, accepted.digest)).or_default().push(accepted.view);
    }
    let support = |((seq, digest), mut views): ((Seq, Digest), Vec<View>)| {
        views.sort_unstable();
        Some(Acceptance { view: *views.iter().rev().nth(weak - 1)?, seq, digest })
    };
    views.into_iter().filter_map(support).collect()
}

/// O: what the primary of `view` has to propose again, ascending. `weak` is f+1. None if it would span more than
/// [`RANGE_MAX`], which no V of genuine certificates does; a forged one can, and is looked at before its signatures
/// are.
pub(crate) fn proposals(view: View, view_changes: &[Signed<ViewChange>], weak: usize) -> Option<Vec<Prepare>> {
    let messages = || view_changes.iter().map(Signed::statement);
    let certified = messages().flat_map(ViewChange::proved).map(|it| (it.seq, it.view, it.digest));
    let accepted = supported(messages(), weak).into_iter().map(|it| (it.seq, it.view, it.digest));
    // Only a higher view replaces what stands, so a certificate wins against acceptances of its own view.
    let mut chosen = BTreeMap::<Seq, (View, Digest)>::new();
    for (seq, of, digest) in certified.chain(accepted) {
        let newest = chosen.entry(seq).or_insert((of, digest));
        if of > newest.0 {
            *newest = (of, digest);
        }
    }
    let min_s = min_s(view_changes);
    let max_s = chosen.last_key_value().map_or(min_s, |(&seq, _)| seq);
    if max_s.get().saturating_sub(min_s.get()) > RANGE_MAX {
        return None;
    }
    let null = Batch::null().digest();
    let mut proposals = Vec::new();
    let mut seq = min_s;
    while seq < max_s {
        seq = seq.next();
        let digest = chosen.get(&seq).map_or(null, |(_, digest)| *digest);
        proposals.push(Prepare { view, seq, digest });
    }
    Some(proposals)
}
