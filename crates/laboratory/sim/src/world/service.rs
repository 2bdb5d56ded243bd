//! The services of the replicas: each performs its tasks one after the other, and saves states meanwhile. The checkers
//! learn what honest services did before their replicas do.

use super::{Action, Checkers, Sighting, TRIES, World};
use crate::checkers::{Model, Novelty, Violation, liars};
use crate::counters::{Count, Counters};
use crate::draw::between;
use crate::scenario::{Engine, Scenario};
use crate::transcript::{Event, Location};
use synod_kernel::process::{Completion, Input, Recalled, Task};
use synod_kernel::{Batch, ReplicaId, Seq};
use synod_testkit::chooser::Chooser;
use synod_testkit::symbolic::is_invented;

impl<S: Scenario> World<S> {
    pub(super) fn ask(&mut self, at: ReplicaId, task: Task, choose: &mut dyn Chooser) {
        let commanded = self.nodes[at.index()].running().map_or(0, |running| running.driver.gate().commanded());
        let Some(body) = self.nodes[at.index()].body().filter(|body| !body.ended) else { return };
        self.counters.add_many(Count::ReadAhead, u64::from(body.engine.read_ahead(&task)));
        body.tasks.push_back((commanded, task));
        if !std::mem::replace(&mut body.working, true) {
            self.plan_work(at, choose);
        }
    }

    fn plan_work(&mut self, at: ReplicaId, choose: &mut dyn Chooser) {
        let latency = between(choose, "task", 1, self.setting.options.speed.task_max) + self.cost_of_next_task(at);
        let life = self.nodes[at.index()].life();
        self.schedule.plan(self.now + latency, Action::Work { at, life });
    }

    /// The time that the operations of a replica's next task take.
    fn cost_of_next_task(&mut self, at: ReplicaId) -> u64 {
        let Some((_, task)) = self.nodes[at.index()].body().and_then(|body| body.tasks.front()) else { return 0 };
        let (Task::Execute { batch, .. } | Task::Speculate { batch, .. }) = task else { return 0 };
        // The service refuses the requests of invented clients without looking at their operations.
        let executed = batch.requests().iter().filter(|request| !is_invented(request.key().client));
        let operations: usize = executed.map(|request| request.operations().len()).sum();
        let cost = operations as u64 * self.setting.options.speed.operation;
        self.checkers.waits.note_work(cost, self.now);
        cost
    }

    /// The next task is done.
    pub(super) fn on_work(&mut self, at: ReplicaId, life: u64, choose: &mut dyn Chooser) -> Result<(), Violation> {
        if self.nodes[at.index()].life() != life {
            return Ok(());
        }
        let Some(body) = self.nodes[at.index()].body().filter(|body| !body.ended) else { return Ok(()) };
        body.working = false;
        if body.tasks.front().is_some_and(|(_, task)| !body.engine.is_ready_for(task)) {
            // The task is performed after the next save.
            return Ok(());
        }
        let Some((asked, task)) = body.tasks.pop_front() else { return Ok(()) };
        self.counters.add_many(Count::Overtakings, u64::from(body.engine.is_saving()));
        // Before the task is performed, because a correct service refuses one that is out of order.
        if self.is_sound(at) {
            let finding = self.checkers.hear_task(at, &task);
            self.violations.record(finding)?;
        }
        let remembered = self.remembered(at, &task, choose);
        let Some(body) = self.nodes[at.index()].body() else { return Ok(()) };
        let completion = match body.engine.perform(remembered) {
            Ok(completion) => completion,
            Err(error) => return self.broken(at, error, choose),
        };
        self.note_demand(at);
        self.go_on(at, choose);
        if let Task::Execute { seq, batch } | Task::Speculate { seq, batch, .. } = &task {
            self.sight(|_| Sighting::Works(*seq, batch.digest()));
        }
        if let (Task::Speculate { seq, batch, .. }, Some(completion)) = (&task, &completion) {
            // It binds nobody, and no read sees it. Its results are checked when a client believes an answer.
            if self.is_honest(at) {
                self.checkers.reference.speculated(*seq, batch.digest(), self.now);
            }
            self.note(Location::Replica(at), Event::World(TRIES, format!("batch {seq} on a copy of its state")));
            self.note_answers(at, completion);
            return self.step(at, Input::Done(completion.clone()), choose);
        }
        let batch = if let Task::Execute { batch, .. } = &task { Some(batch) } else { None };
        completion.map_or(Ok(()), |completion| self.on_completion(at, asked, batch, completion, choose))
    }

    /// The state that has waited longest is durable.
    pub(super) fn on_save(&mut self, at: ReplicaId, life: u64, choose: &mut dyn Chooser) -> Result<(), Violation> {
        if self.nodes[at.index()].life() != life {
            return Ok(());
        }
        let Some(body) = self.nodes[at.index()].body().filter(|body| !body.ended) else { return Ok(()) };
        body.saving = false;
        let completion = match body.engine.save() {
            Ok(completion) => completion,
            Err(error) => return self.broken(at, error, choose),
        };
        if let Some(completion) = &completion {
            self.audit_checkpoint(at, completion)?;
            if let Some(Err(error)) = self.nodes[at.index()].body().map(|body| body.engine.renew()) {
                return self.broken(at, error, choose);
            }
        }
        if completion.is_none() && self.has_small_disks() && self.disk_failed(at) {
            self.counters.add(Count::PostponedSaves);
            self.find_space(at);
        }
        self.note_demand(at);
        self.go_on(at, choose);
        completion.map_or(Ok(()), |completion| self.on_completion(at, 0, None, completion, choose))
    }

    /// Whether the service of a replica must behave correctly. In a cluster without Byzantine faults that includes
    /// corrupted replicas: they may withhold messages, but clients and lagging replicas believe what a single one says.
    pub(super) fn is_sound(&self, at: ReplicaId) -> bool {
        self.is_honest(at) || liars(&self.setting.options.membership) == 0
    }

    /// Records the size of the results in this completion.
    fn note_answers(&mut self, at: ReplicaId, completion: &Completion) {
        let outcomes = match completion {
            Completion::Executed { outcomes, .. } => outcomes.as_slice(),
            Completion::Recalled { outcome: Recalled::Executed(outcome) | Recalled::Over(outcome), .. } => {
                std::slice::from_ref(outcome)
            }
            Completion::Recalled { outcome: Recalled::Unknown, .. }
            | Completion::CheckpointTaken { .. }
            | Completion::ChunkRead { .. }
            | Completion::TransferBegun { .. }
            | Completion::ChunkStored { .. }
            | Completion::Installed { .. }
            | Completion::RolledBack { .. } => &[],
        };
        self.checkers.payloads[at.index()].answered(outcomes);
    }

    /// Plans the next task and the next save, if there are any and they are not planned.
    fn go_on(&mut self, at: ReplicaId, choose: &mut dyn Chooser) {
        let Some(body) = self.nodes[at.index()].body().filter(|body| !body.ended) else { return };
        let works = body.tasks.front().is_some_and(|(_, task)| body.engine.is_ready_for(task)) && !body.working;
        let saves = body.engine.is_saving() && !body.saving;
        body.working |= works;
        body.saving |= saves;
        if works {
            self.plan_work(at, choose);
        }
        if saves {
            let latency = between(choose, "save", 1, self.setting.options.speed.save_max);
            let life = self.nodes[at.index()].life();
            self.schedule.plan(self.now + latency, Action::Save { at, life });
        }
    }

    /// Handles the completion of a task. `asked` log commands had been given before the task; `batch` is what it
    /// executed, if anything.
    fn on_completion(
        &mut self,
        at: ReplicaId,
        asked: u64,
        batch: Option<&Batch>,
        completion: Completion,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        self.note_answers(at, &completion);
        if let Some(running) = self.nodes[at.index()].running() {
            running.reads.note(&completion);
        }
        if self.is_sound(at) {
            if matches!(
                completion,
                Completion::Executed { .. } | Completion::ChunkStored { .. } | Completion::Installed { .. }
            ) {
                self.moved_at = self.now;
            }
            let binds = !matches!(completion, Completion::Executed { .. } | Completion::Recalled { .. });
            match self.nodes[at.index()].running() {
                // The result binds the replica only once the records before the task are durable, and others may see
                // it.
                Some(running) if asked > running.driver.gate().position() && !binds => {
                    running.executed.push((batch.cloned(), completion.clone()))
                }
                _ => self.check_completion(at, batch, &completion)?,
            }
        } else {
            self.note_state(at, &completion);
        }
        self.note(Location::Replica(at), Event::Done(completion.clone()));
        self.step(at, Input::Done(completion), choose)?;
        self.answer_queries(at, choose)
    }
}

impl<S: Scenario> World<S> {
    pub(super) fn check_completion(
        &mut self,
        at: ReplicaId,
        batch: Option<&Batch>,
        completion: &Completion,
    ) -> Result<(), Violation> {
        self.checkers.reference.pass(self.now);
        let findings = self.checkers.hear_completion(at, batch, completion, &mut self.counters);
        for finding in findings {
            self.violations.record(finding)?;
        }
        self.check_beliefs()
    }
}

impl<M: Model> Checkers<M> {
    /// An honest service is about to perform a task.
    fn hear_task(&mut self, at: ReplicaId, task: &Task) -> Result<(), Violation> {
        if let Task::Execute { seq, .. } = task { self.agreement.execute(at, *seq) } else { Ok(()) }
    }

    /// A batch that a replica executed counts as decided from now on.
    fn bind(&mut self, at: ReplicaId, seq: Seq, batch: &Batch, counters: &mut Counters) -> Result<(), Violation> {
        if self.agreement.bind(at, seq, batch)? == Novelty::New {
            self.views.executed();
            self.help.ordered(batch);
            counters.add(Count::Batches);
            counters.add_many(Count::NullRequests, u64::from(batch.is_null()));
            counters.add_many(Count::Repetitions, self.reference.extend(seq, batch)?);
            self.intervals.decided(seq, batch)?;
        }
        Ok(())
    }

    /// An honest service performed a task.
    fn hear_completion(
        &mut self,
        at: ReplicaId,
        batch: Option<&Batch>,
        completion: &Completion,
        counters: &mut Counters,
    ) -> [Result<(), Violation>; 2] {
        match completion {
            Completion::Executed { seq, outcomes } => {
                let Some(batch) = batch else { return [Ok(()), Ok(())] };
                let bound = self.bind(at, *seq, batch, counters);
                let bound = bound.and(self.beliefs.keeps(at, "executes", *seq, batch.digest()));
                [bound, self.reference.check(at, *seq, batch, outcomes)]
            }
            Completion::CheckpointTaken { seq, state } => {
                counters.add(Count::Checkpoints);
                [self.states.computed(at, *seq, *state), Ok(())]
            }
            Completion::Installed { seq, state } => {
                counters.add(Count::Installations);
                [self.agreement.resume(at, *seq), self.states.adopted(at, *seq, *state)]
            }
            Completion::RolledBack { to } => {
                counters.add(Count::Rollbacks);
                [self.agreement.resume(at, *to), Ok(())]
            }
            Completion::Recalled { outcome: Recalled::Executed(outcome), .. } => {
                [self.reference.check_repetition(at, outcome), Ok(())]
            }
            Completion::Recalled { outcome: Recalled::Over(outcome), .. } => {
                [self.reference.check_refusal(at, outcome), Ok(())]
            }
            Completion::Recalled { outcome: Recalled::Unknown, .. }
            | Completion::ChunkRead { .. }
            | Completion::TransferBegun { .. }
            | Completion::ChunkStored { .. } => [Ok(()), Ok(())],
        }
    }
}
