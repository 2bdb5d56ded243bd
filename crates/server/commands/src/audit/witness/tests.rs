//! A witness against replicas that all lie together about their seals and their clock.
#![allow(clippy::unwrap_used)]

use super::Signed;
use crate::audit::seals::Seals;
use crate::audit::standing::{LastCheck, Standing};
use crate::audit::timetable::Timetable;
use crate::session::block_on;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Seal, Status, Timing};
use synod_kernel::descriptor::{Budget, Retention};
use synod_kernel::{Digest, Epoch, Seq};

const HOUR_MS: u64 = 3600 * 1000;
/// The witness's date when the cluster's clock showed 0, unless the cluster has stood still since.
const BEGUN_MS: u64 = 1 << 40;
const RETENTION: Retention = Retention { seconds: 24 * 3600, budget: Budget { live_bytes: 1, history_bytes: 1 } };

/// What the replicas claim.
#[derive(Clone, Default)]
struct Claims {
    seals: Vec<Seal>,
    expired: u64,
    clock_hours: u64,
}

impl Claims {
    /// Seals ten further records at an hour of the cluster's clock.
    fn sealing(mut self, hour: u64) -> Self {
        let (previous, sealed) = self.seals.last().map_or((Digest::ZERO, 0), |seal| (seal.digest(), seal.records));
        let last = Digest::of("a record", &sealed.to_le_bytes());
        self.seals.push(Seal { previous, records: sealed + 10, last, revision: 0, time_ms: hour * HOUR_MS });
        Self { clock_hours: self.clock_hours.max(hour), ..self }
    }

    fn at(self, clock_hours: u64) -> Self {
        Self { clock_hours, ..self }
    }

    fn expiring(self, expired: u64) -> Self {
        Self { expired, ..self }
    }

    /// The answer to a witness with this file, at an hour of the witness's clock.
    fn sign(&self, earlier: Option<&Signed>, hour: u64) -> Signed {
        let question = earlier.map_or(LastCheck::NONE, Signed::next_question);
        let (newest, named) =
            (self.seals.last().copied(), self.seals.iter().copied().find(|it| it.records == question.seal));
        let (records, last) = newest.map_or((0, Digest::ZERO), |seal| (seal.records, seal.last));
        let status =
            Status { records, last, expired: self.expired, floor: None, newest, oldest: None, named, is_busy: false };
        let (tick, time_ms) = (self.clock_hours, self.clock_hours * HOUR_MS);
        let timing =
            Timing { tick, time_ms, dated: records, is_seal_wanted: false, oldest_date_ms: None, sealed_date_ms: None };
        Signed {
            standing: Standing { status, timing: Some(timing) },
            sighting: Some(Timetable::sighting(earlier, BEGUN_MS + hour * HOUR_MS)),
            epoch: Epoch::default(),
            seq: Seq::new(hour),
            question,
            digest: Digest::of("a file", &hour.to_le_bytes()),
        }
    }

    /// The witness's next file, or why it refuses the claims. The replicas list one seal on each page.
    fn check(&self, earlier: Option<&Signed>, hour: u64) -> Result<Signed, String> {
        let (now, date_ms) = (self.sign(earlier, hour), BEGUN_MS + hour * HOUR_MS);
        earlier.and_then(|earlier| earlier.contradiction(&now)).map_or(Ok(()), Err)?;
        let ask = async |question| {
            let AuditQuestion::Seals { before } = question else { panic!("a witness asks {question:?}") };
            Ok(AuditAnswer::Seals(self.seals.iter().copied().rfind(|it| it.records < before).into_iter().collect()))
        };
        let checked = block_on(async {
            let seals = Seals::follow(ask, earlier, &now.standing, u64::MAX, date_ms).await?;
            seals.check_expiry(self.expired, RETENTION, date_ms)
        });
        checked.map(|()| now).map_err(|failure| failure.message().unwrap().to_owned())
    }

    #[track_caller]
    fn assert_refused(&self, earlier: &Signed, hour: u64, words: &str) {
        let why = self.check(Some(earlier), hour).err().expect("the witness believes the replicas");
        assert!(why.contains(words), "{why}");
    }
}

/// A history with two seals, and the file of a witness that has seen it in the third hour.
fn witnessed() -> (Claims, Signed) {
    let claims = Claims::default().sealing(1).sealing(2).at(3);
    let file = claims.check(None, 3).unwrap();
    (claims, file)
}

#[test]
fn a_true_history_passes_after_any_absence_of_the_witness_and_any_downtime_of_the_cluster() {
    let (claims, file) = witnessed();
    let file = claims.clone().sealing(4).at(25).expiring(10).check(Some(&file), 25).unwrap();
    let later = claims.sealing(4).sealing(30).sealing(9000).expiring(40);
    later.check(Some(&file), 9000).unwrap();
    later.check(Some(&file), 20_000).unwrap();
}

#[test]
fn records_that_expire_early_are_noticed_whatever_the_replicas_say_of_their_clock() {
    let (claims, file) = witnessed();
    claims.clone().at(24).expiring(10).assert_refused(&file, 24, "their time has not passed");
    claims.clone().at(25).expiring(20).assert_refused(&file, 25, "their time has not passed");
    claims.clone().at(25).expiring(15).assert_refused(&file, 25, "their time has not passed");
    claims.clone().at(40).expiring(21).assert_refused(&file, 40, "their time has not passed");
    claims.at(25).expiring(10).assert_refused(&file, 24, "RUNS TOO FAST");
}

#[test]
fn the_replicas_cannot_hold_their_clock_back_and_then_let_it_catch_up() {
    let (claims, file) = witnessed();
    let file = claims.check(Some(&file), 100).unwrap();
    let file = claims.clone().sealing(3).check(Some(&file), 100).unwrap();
    claims.clone().sealing(3).at(27).assert_refused(&file, 101, "RUNS TOO FAST");
    claims.sealing(3).at(4).expiring(30).assert_refused(&file, 101, "their time has not passed");
}

#[test]
fn a_new_seal_cannot_be_earlier_than_the_last_check() {
    let (claims, file) = witnessed();
    claims.clone().sealing(2).at(4).assert_refused(&file, 4, "dated back");
    claims.clone().sealing(2).sealing(4).assert_refused(&file, 4, "dated back");
    claims.at(0).assert_refused(&file, 4, "it has not begun");
}

#[test]
fn the_seals_have_to_extend_the_witnessed_seal() {
    let (claims, file) = witnessed();
    Claims::default().sealing(1).at(4).assert_refused(&file, 4, "ROLLED BACK");
    Claims::default().sealing(1).sealing(3).sealing(4).assert_refused(&file, 4, "differs from what was sealed");
    // The replicas still name the witnessed seal, but go on from another one.
    let mut forked = Claims::default().sealing(1).sealing(3).sealing(4);
    forked.seals[1] = claims.seals[1];
    forked.assert_refused(&file, 4, "follows no seal that is there");
    let mut gapped = claims.sealing(4).sealing(5);
    gapped.seals.remove(2);
    gapped.assert_refused(&file, 5, "follows no seal that is there");
}
