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
//! | `r1 refuses WORD < r3` | a message of a liar arrives without its proof, and is not counted |
//! | `c0 marks TEXT` | the senders of what has arrived are a quorum, which the verdict draws under this name |
//!
//! A line such as `* r0 r1` names the primary of each view, from view 0 on.
//!
//! `pictures/repairs.txt` shows attacks that fail. Such a storyboard has a line with `@` and the lesson whose repaired
//! model it uses. Then comes its route, with `>` before each [`Waypoint`]. The numbers in its rows count the waypoints.

mod stage;
mod storyboard;

use crate::lessons::{Experiment, Lesson, Search, lesson};
use crate::search::{Counterexample, Verdict, Waypoint};
use serde::Serialize;
use std::ops::ControlFlow;
use synod_lab::picture::{Broken, Recording, Run};

/// States that the search for a lesson's counterexample visits, at most.
const STATES_MAX: usize = 1_000_000;

const STORYBOARDS: [&str; 4] = [
    include_str!("pictures/quorums.txt"),
    include_str!("pictures/acceptors.txt"),
    include_str!("pictures/proposers.txt"),
    include_str!("pictures/pbft.txt"),
];

const REPAIRS: &str = include_str!("pictures/repairs.txt");

/// A run of a model, as the page draws it.
#[derive(Clone, Debug, Serialize)]
pub struct Picture {
    #[serde(flatten)]
    run: Run,
    quorums: Vec<Quorum>,
    /// The lane of each view's primary.
    primaries: Vec<usize>,
    /// The verdict on a run in which the attack fails.
    defence: Option<Defence>,
}

/// A quorum that the verdict rests on.
#[derive(Clone, Debug, Serialize)]
pub struct Quorum {
    /// What the quorum has done, in a few words.
    pub name: String,
    /// The lanes of its members.
    pub lanes: Vec<usize>,
}

#[derive(Clone, Debug, Serialize)]
struct Defence {
    sentence: String,
    /// The steps that show that the attack has failed.
    witnesses: Vec<usize>,
}

/// The storyboard of a lesson's counterexample, if it has one.
pub fn storyboard(id: &str) -> Option<&'static str> {
    STORYBOARDS.iter().find_map(|file| section(file, id))
}

/// The storyboard in which the attack of a lesson fails, if there is one.
pub fn repair_storyboard(id: &str) -> Option<&'static str> {
    section(REPAIRS, id)
}

fn section(file: &'static str, id: &str) -> Option<&'static str> {
    file.split("\n= ").skip(1).find_map(|text| text.strip_prefix(id)?.strip_prefix('\n'))
}

/// Searches for the counterexample of a lesson, and draws it. None if the design is safe.
///
/// # Panics
/// If the storyboard does not fit the counterexample. A test draws every lesson.
pub fn picture(Lesson { id, design, .. }: &Lesson) -> Option<Picture> {
    let Experiment { size, model, .. } = Some(*design).filter(|design| design.expected != Verdict::Safe)?;
    let mut search = Search { states_max: STATES_MAX, watch: &mut |_| ControlFlow::Continue(()), route: &[] };
    let story = model(size, &mut search).story?;
    let board = storyboard(id).unwrap_or_default();
    let primaries = storyboard::primaries(board, &story).unwrap_or_else(|why| panic!("the primaries of {id}: {why}"));
    let drawn = draw(&story, size.quorum.into(), board);
    let (recording, quorums) = drawn.unwrap_or_else(|why| panic!("the storyboard of {id} does not fit: {why}"));
    let remark = "A search has found this run as the shortest one. Messages that play no part in it are not drawn.";
    let run = Run::of_model(size.liars.into(), size.quorum.into(), remark, recording);
    Some(Picture { run, quorums, primaries, defence: None })
}

/// Lets a repaired model take the route of a storyboard, and draws that run.
///
/// # Errors
/// How the storyboard departs from what the model allows.
pub fn draw_repair(storyboard: &str) -> Result<Picture, String> {
    let lines = |mark: &'static str| storyboard.lines().filter_map(move |line| line.strip_prefix(mark));
    let repair = lines("@ ").find_map(|id| lesson(id).ok()?.repair).ok_or("no lesson with a repair is named")?;
    let Experiment { size, model, .. } = repair.design;
    let route: Vec<Waypoint<'_>> = lines("> ").map(Waypoint::parse).collect();
    let mut search = Search { states_max: STATES_MAX, watch: &mut |_| ControlFlow::Continue(()), route: &route };
    let found = model(size, &mut search);
    let run = match found.story {
        Some(run) if found.verdict == Verdict::Open => run,
        _ => return Err("the attack does not fail".to_owned()),
    };
    if let Some(waypoint) = lines("> ").nth(run.events.len()) {
        return Err(format!("the model does not allow `{waypoint}`"));
    }
    let (mut recording, quorums) = draw(&run, size.quorum.into(), storyboard)?;
    let defence = recording.broken.pop().map(|Broken { sentence, witnesses, .. }| Defence { sentence, witnesses });
    let remark = "This is one run of the repaired model. Messages that play no part in it are not drawn.";
    let primaries = storyboard::primaries(storyboard, &run)?;
    let run = Run::of_model(size.liars.into(), size.quorum.into(), remark, recording);
    Ok(Picture { run, quorums, primaries, defence })
}

/// Arranges a run as a storyboard says. Also returns the quorums that the storyboard marks.
///
/// # Errors
/// How the storyboard departs from the run.
pub fn draw(run: &Counterexample, quorum: usize, storyboard: &str) -> Result<(Recording, Vec<Quorum>), String> {
    stage::perform(run, quorum, &storyboard::parse(storyboard, run)?)
}
