//! How one view follows another: the rules that a variant of the protocol replaces.
//!
//! A view ends because f+1 replicas suspect its primary, and the next begins with a strong quorum of view-change
//! messages. Whatever a variant does in between, these two keep it safe, and keep f faulty replicas from making anybody
//! leave. A variant decides who begins, and who is told. [`Spontaneous`] is PBFT's variant.

use super::notes::Cause;
use crate::pbft::config::Config;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::statement::Suspect;
use core::fmt::Debug;
use synod_kernel::certificate::Weak;
use synod_kernel::{Certificate, Target, View};

/// The rules by which one view follows another.
pub(crate) trait Succession: Debug + Send + Sync {
    /// f+1 replicas suspect the primary of this replica's view: called once in each view.
    fn on_suspected(&self, replica: &mut Replica, proof: Certificate<Suspect, Weak>, out: &mut Out);

    /// To whom this replica sends its view-change message for `view` at once. Others get the message if they ask.
    fn view_change_recipients(&self, config: &Config, view: View) -> Target;
}

/// Whoever has the proof leaves by itself and tells everybody. [PBFT-OSDI99 §4.4]
#[derive(Debug)]
pub(crate) struct Spontaneous;

impl Succession for Spontaneous {
    fn on_suspected(&self, replica: &mut Replica, proof: Certificate<Suspect, Weak>, out: &mut Out) {
        replica.leave_view(proof, Cause::Suspected, out);
    }

    fn view_change_recipients(&self, _: &Config, _: View) -> Target {
        Target::Others
    }
}
