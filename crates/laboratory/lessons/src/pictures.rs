//! The pictures of the lessons: the counterexample that the search finds, arranged and captioned as a teacher would.
//!
//! The files `pictures/*.txt` have a *storyboard* for each lesson. It puts the steps of the counterexample into rows,
//! and says what each row shows. A storyboard cannot change the run: [`draw`] refuses one that leaves a step out,
//! reorders the steps of a participant, lets a message arrive before it is sent, or puts words into the mouth of a
//! correct participant. Captions and remarks are the author's own, and nothing checks them.
//!
//! ```text
//! = all-answers
//! 1
//!     The client asks all four replicas.
//! 2 3 4; r3 withholds the result > c0
//!     Three replicas answer.
//! ! c0
//!     The verdict, which points to the last conclusion of c0.
//! ```
//!
//! | Direction | Meaning |
//! |---|---|
//! | `2 3 4` | these steps of the counterexample, as `tests/counterexamples` numbers them |
//! | `r3 sends WORD`, `r3 lies WORD` | a liar sends a message here, instead of in the row before it first arrives |
//! | `r3 withholds WORD > r0 r1` | a liar does not send a message |
//! | `c0 gets WORD < r0 r1` | a message arrives that no step acts on |
//! | `r0 learns WORD < r0 r1` | the same for the votes of a quorum, which prove that their value is chosen |
//! | `r1 misses WORD < r0` | a message that was sent does not arrive in time |
//! | `c0 shows TEXT` | what the participant concludes; it may name a value only if a message about it arrives |
//! | `r0 notes TEXT` | a remark in the participant's box, such as what it fails to check |

mod stage;
mod storyboard;

use crate::lessons::{Lesson, Search};
use crate::search::{Counterexample, Verdict};
use std::ops::ControlFlow;
use synod_lab::picture::{Recording, Run};

/// States that the search for a lesson's counterexample visits, at most.
const STATES_MAX: usize = 1_000_000;

const STORYBOARDS: [&str; 4] = [
    include_str!("pictures/quorums.txt"),
    include_str!("pictures/acceptors.txt"),
    include_str!("pictures/proposers.txt"),
    include_str!("pictures/pbft.txt"),
];

/// The storyboard of a lesson, if it has one.
pub fn storyboard(id: &str) -> Option<&'static str> {
    let mut all = STORYBOARDS.iter().flat_map(|file| file.split("\n= ").skip(1));
    all.find_map(|text| text.strip_prefix(id)?.strip_prefix('\n'))
}

/// Searches for the counterexample of a lesson, and draws it. None if the design is safe.
///
/// # Panics
/// If the storyboard does not fit the counterexample. A test draws every lesson.
pub fn picture(Lesson { id, design, .. }: &Lesson) -> Option<Run> {
    let design = Some(design).filter(|design| design.expected != Verdict::Safe)?;
    let mut search = Search { states_max: STATES_MAX, watch: &mut |_| ControlFlow::Continue(()) };
    let run = (design.model)(design.size, &mut search).story?;
    let quorum = design.size.quorum.into();
    let recording = draw(&run, quorum, storyboard(id).unwrap_or_default());
    let recording = recording.unwrap_or_else(|why| panic!("the storyboard of {id} does not fit: {why}"));
    Some(Run::of_model(design.size.liars.into(), quorum, recording))
}

/// Arranges a counterexample as a storyboard says.
///
/// # Errors
/// How the storyboard departs from the counterexample.
pub fn draw(run: &Counterexample, quorum: usize, storyboard: &str) -> Result<Recording, String> {
    stage::perform(run, quorum, &storyboard::parse(storyboard, run)?)
}
