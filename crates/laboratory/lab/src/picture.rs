//! Records runs for pictures, within a budget, because whoever asks for a picture chooses the run.

mod run;
mod seed;

pub use run::Run;

use crate::setup::{Setup, Stage};
use crate::trace::{Trace, rules};
use std::ops::ControlFlow;
use std::time::{Duration, Instant};
use synod_sim::run::drive;
use synod_sim::transcript::Recorder;
pub use synod_sim::transcript::{Act, Arrow, Broken, Meaning, Needs, Phase, Recording, Said, Standing, Step};
use synod_sim::world::World;
use synod_sim::{Scenario, Violation, panics};
use synod_testkit::chooser::{Fit, Replaying};

/// What a simulator for browsers contains, to tell which release's page it works with.
pub const MARK: &str = concat!("the simulator of synod ", env!("CARGO_PKG_VERSION"), ";");
/// Replicas in a picture, at most, and clients.
pub const LANES_MAX: usize = 13;
/// Steps and messages in a picture, at most.
pub const SIZE_MAX: usize = 60_000;

/// How long a recording may take.
#[derive(Clone, Copy, Debug)]
pub struct PictureBudget(Option<Instant>);

/// Why a run gets no picture.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TooLong {
    /// It has too many participants.
    #[error("a picture has at most {LANES_MAX} replicas and {LANES_MAX} clients")]
    Lanes,
    /// It has too many events.
    #[error(
        "a picture has at most {SIZE_MAX} steps and messages; wait less, or shorten a trace with `synod sim shrink`"
    )]
    Size,
    /// It takes too long.
    #[error("the run takes too long to simulate for a picture; shorten it")]
    Time,
}

impl PictureBudget {
    /// A budget that begins now.
    pub fn of(time: Duration) -> Self {
        Self(Some(Instant::now() + time))
    }

    /// A budget that limits only the size, for a caller that has no clock and is ended from outside.
    pub const WITHOUT_CLOCK: Self = Self(None);

    pub(crate) fn admit(self, setup: &Setup) -> Result<(), TooLong> {
        let replicas = usize::from(setup.options.membership.size());
        let load = &setup.options.load;
        if replicas.max(load.clients + load.liars) <= LANES_MAX { Ok(()) } else { Err(TooLong::Lanes) }
    }

    pub(crate) fn check(self, recorder: &Recorder) -> Result<(), TooLong> {
        match () {
            () if recorder.size() > SIZE_MAX => Err(TooLong::Size),
            () if self.0.is_some_and(|end| Instant::now() > end) => Err(TooLong::Time),
            () => Ok(()),
        }
    }
}

impl Trace {
    /// Replays the run for a picture. Also returns whether it is the run that was recorded; if the code has changed, it
    /// follows the choices as closely as it can.
    ///
    /// # Errors
    /// If the run is too large.
    pub fn picture(&self, budget: PictureBudget) -> Result<(Recording, bool), TooLong> {
        let (recording, outcome) = self.beginning(budget)?;
        Ok((recording, outcome?))
    }

    /// Records the run like `picture`, but a run that is too large also yields its beginning.
    fn beginning(&self, budget: PictureBudget) -> Result<(Recording, Result<bool, TooLong>), TooLong> {
        budget.admit(&self.setup)?;
        panics::watch();
        Ok(self.setup.meet(&self.setup.subject(), Replay { trace: self, budget }))
    }
}

struct Replay<'a> {
    trace: &'a Trace,
    budget: PictureBudget,
}

impl Stage for Replay<'_> {
    type Outcome = (Recording, Result<bool, TooLong>);

    fn play<S: Scenario>(self, scenario: S, setup: &Setup) -> Self::Outcome {
        let choose = &mut Replaying::new(&self.trace.choices, Fit::Near);
        let expected = rules(setup, self.trace.rule());
        let Ok(mut world) = panics::caught(|| World::new(scenario, setup.options.clone(), expected, choose)) else {
            return (Recording::default(), Ok(false));
        };
        let mut recorder = Recorder::new(&mut world);
        let mut within = Ok(());
        let mut look = |world: &mut World<S>| {
            recorder.look(world);
            within = self.budget.check(&recorder);
            if within.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        };
        let ended = panics::caught(|| drive(&mut world, choose, &mut look));
        // A replica that has panicked may panic again when it is looked at.
        drop(panics::caught(|| {
            recorder.look(&mut world);
            Ok(())
        }));
        if let Err(Violation { rule, sentence }) = ended {
            recorder.add_violation(rule, &sentence);
        }
        (recorder.finish(), within.map(|()| world.transcript().fingerprint() == self.trace.fingerprint))
    }
}
