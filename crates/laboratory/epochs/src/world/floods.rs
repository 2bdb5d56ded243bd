//! A liar asks questions without end on handover connections, with its own key and with that of its client.
//!
//! The numbers are those of docs/auditing/bounds.md. All questions of a flood arrive at one instant, so no allowance is
//! paid back meanwhile. They are only paced, because their answers would show nothing.
//!
//! [`on_copy`] has the floods that go to the protocol.

mod on_copy;

use super::host::CHUNK_BYTES;
use super::{End, Event, SECOND, World};
use crate::checker::{Verdict, ensure};
use crate::plan::{Member, Owner};
use on_copy::Flood;
use std::time::Duration;
use synod_driver::{Asker, Role};
use synod_handover::evidence::{self, EvidenceId};
use synod_handover::{Answer, Question};
use synod_kernel::process::KeyRange;
use synod_kernel::{Encode, ReplicaId};

/// The bytes of the answers that one key gets at once. The last answer may exceed them.
const BURST_BYTES: usize = 8 << 20;
/// How many questions one key gets answered at once, each of which counts as 1 KiB.
const ANSWERS_MAX: usize = BURST_BYTES / 1024 + 1;
/// How many chunks follow the other questions. Together they are a small part of their own allowance.
const CHUNKS: usize = 64;

impl World {
    /// Perhaps has a liar flood a correct replica of its epoch.
    pub(super) fn on_flood(&mut self) -> Verdict {
        let pause = self.dice.between(0, 4 * SECOND);
        self.after(pause, Event::Flood);
        let liar = self.dice.pick(&self.plan.liars);
        let host = self.dice.below(self.hosts.len());
        if !self.is_correct(host) {
            return Ok(());
        }
        let Some(running) = self.hosts[host].running() else { return Ok(()) };
        let Some((position, member)) = self.plan.seat(running.epoch, liar) else { return Ok(()) };
        if self.trial_dice.percent(25) {
            self.flood_protocol(host, ReplicaId::new(position))?;
        }
        // No other question of a run has the key of the liar's client, so this leaves the run as it is.
        if self.trial_dice.percent(30) {
            self.fetch_evidence(host, member)?;
        }
        self.flood(host, member)
    }

    fn flood_protocol(&mut self, host: usize, liar: ReplicaId) -> Verdict {
        let cluster = self.hosts[host].chain.current().clone();
        let Some(running) = self.hosts[host].running() else { return Ok(()) };
        let Some(replica) = running.instance.pbft() else { return Ok(()) };
        let dice = &mut self.trial_dice;
        let Some(mut flood) = Flood::new(replica, [running.id, liar], &cluster, &self.referee, dice) else {
            return Ok(());
        };
        flood.inquire()?;
        let what = flood.send_requests(dice)?;
        self.count(what);
        Ok(())
    }

    /// The liar's client asks about evidence until it has to wait. Each answer is as long as it can be.
    fn fetch_evidence(&mut self, host: usize, liar: Member) -> Verdict {
        let now = Duration::from_micros(self.now);
        let id = EvidenceId { epoch: self.hosts[host].chain.epoch(), position: 0 };
        let Some(process) = &mut self.hosts[host].process else { return Ok(()) };
        let coordinator = &mut process.coordinator;
        let key = Owner::ClockTransport(liar.host, liar.rotations).public();
        if coordinator.directory().find(&key).is_none() {
            return Ok(());
        }
        let asker = Asker::new(key);
        let (question, answer) = if self.trial_dice.percent(50) {
            (evidence::Question::List, evidence::Answer::List(vec![id; evidence::MAX_LISTED]))
        } else {
            let piece = vec![0; evidence::PIECE_BYTES];
            (evidence::Question::Piece { id, number: 0 }, evidence::Answer::Piece(piece.into()))
        };
        let question = Question::Evidence(question);
        let answer = Answer::Evidence(answer);
        let answer_bytes = answer.to_bytes().len();

        let mut answers = 0;
        while coordinator.pace(&asker, &question, CHUNK_BYTES, now).is_zero() {
            coordinator.charge_answer(&asker, &answer);
            answers += 1;
            let is_bounded = answers <= BURST_BYTES.div_ceil(answer_bytes) + 1;
            ensure!(is_bounded, Allowances, "host {host} sends {answers} answers of {answer_bytes} bytes at once");
        }
        if answers > 0 {
            self.count("floods of questions about evidence");
        }
        Ok(())
    }

    fn flood(&mut self, host: usize, liar: Member) -> Verdict {
        let now = Duration::from_micros(self.now);
        let epoch = self.hosts[host].chain.epoch();
        let Some(process) = &mut self.hosts[host].process else { return Ok(()) };
        let coordinator = &mut process.coordinator;
        let keys = [Owner::Transport, Owner::ClockTransport].map(|owner| owner(liar.host, liar.rotations).public());
        // A descriptor in an early format names no clients of replicas.
        let known = keys.into_iter().filter(|key| coordinator.directory().find(key).is_some());
        let mut askers: Vec<Asker> = known.map(Asker::new).collect();
        let survey = Question::Survey { epoch, wants_states: true };

        let mut waits = vec![Duration::ZERO; askers.len()];
        for _ in 0..ANSWERS_MAX + 2 {
            for (asker, last_wait) in askers.iter().zip(&mut waits) {
                let wait = coordinator.pace(asker, &survey, CHUNK_BYTES, now);
                let is_steady = last_wait.is_zero() || wait == *last_wait;
                ensure!(is_steady, Allowances, "a question has to wait {last_wait:?}, and {wait:?} if it is repeated");
                *last_wait = wait;
            }
        }
        let is_bounded = waits.iter().all(|wait| !wait.is_zero());
        ensure!(is_bounded, Allowances, "host {host} takes more than {ANSWERS_MAX} questions of one key at once");

        let Some(asker) = askers.first_mut() else { return Ok(()) };
        if let Err(error) = coordinator.admit(asker, Role::Replica) {
            return self.on_disk_error(host, &error);
        }
        coordinator.survey(asker, epoch, true);
        if let Some(&seq) = asker.states().keys().next() {
            let chunk = Question::Chunk { seq, range: KeyRange::all() };
            for _ in 0..CHUNKS {
                let wait = coordinator.pace(asker, &chunk, CHUNK_BYTES, now);
                ensure!(wait.is_zero(), Allowances, "a chunk has to wait {wait:?} because of other questions");
            }
        }
        self.note(End::Host(host), "floods of questions", format_args!("from host {}", liar.host));
        Ok(())
    }
}
