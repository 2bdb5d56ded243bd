//! Runs in which a fuzzer makes the choices: which messages are lost, who crashes, and what corrupted replicas send. A
//! fuzzer sees which code its input reaches, and continues with inputs that reach more; seeds cannot do that.

use crate::attack::Attack;
use crate::protocol::Protocol;
use crate::setup::Setup;
use synod_testkit::chooser::{Chooser, Given};

/// The number of setups to choose from. They are drawn, so that sizes and faults suit each other.
const SETUPS: usize = 1 << 16;
/// Requests of each client, at most: a fuzzer needs many short runs.
const REQUESTS_MAX: u64 = 8;

/// Runs a small cluster in which these bytes make every choice: first the protocol, the attack and the sizes, then what
/// happens. When the bytes are used up, there are no more faults.
///
/// # Panics
/// If a rule is broken.
pub fn run(input: &[u8]) {
    let mut given = Given::new(input);
    let protocol = Protocol::ALL[given.choose("protocol", Protocol::ALL.len())];
    let attacks = Attack::against(protocol);
    let attack = attacks[given.choose("attack", attacks.len())];
    let seed = given.choose("setup", SETUPS) as u64;
    let size = protocol.usual_replicas();
    let members = protocol.membership(size, protocol.most_faults(size)).expect("the smallest cluster is one");
    let mut setup = Setup::draw(protocol, members, attack, members.tolerated(), seed);
    setup.options.load.requests = setup.options.load.requests.min(REQUESTS_MAX);
    let report = setup.run(setup.owed(), &mut given);
    assert!(report.is_good(), "{protocol}, attack {attack}, setup {seed}\n{report}");
}
