//! How a corrupted replica becomes the leader: it makes its own core believe that the leader has resigned, and that all
//! replicas miss one.
//!
//! The core then asks for a ballot when it is its turn, as an honest one would, and tries again if that fails. Some
//! attacks of this module need to lead.

use synod_kernel::{Input, Message};
use synod_protocols::paxos::{Hint, Progress, Replica};

/// The input that the core receives while it does not lead: nothing that shows an active leader.
pub(super) fn covet(core: &Replica, input: Input<Replica>) -> Option<Input<Replica>> {
    let Input::Deliver { from, message: Message::Hint(hint) } = input else { return Some(input) };
    let hint = match hint {
        hint if core.is_leader() => hint,
        Hint::Progress(progress) => Hint::Progress(Progress { leads: false, misses: true, ..progress }),
        Hint::Accept { .. } | Hint::Chosen(_) => return None,
        hint @ (Hint::Prepare(_)
        | Hint::Learn { .. }
        | Hint::Learned { .. }
        | Hint::AskLatest { .. }
        | Hint::Latest { .. }
        | Hint::FetchValue(_)
        | Hint::Value(_)
        | Hint::FetchChunk { .. }
        | Hint::Chunk { .. }) => hint,
    };
    Some(Input::Deliver { from, message: Message::Hint(hint) })
}
