//! Programs, gateways and the store, moved one step at a time.

use super::link::{Link, Message};
use super::mutants::Mutant;
use crate::api::{v3electionpb, v3lockpb};
use crate::calls::{election, queue};
use crate::gateway::Gateway;
use crate::tests::store::Memory;
use crate::{BackendError, Options};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use synod_etcd::{
    Answer, KeyRange, KeyValue, LeaseId, Operation, RangeRequest, Request, Revision, Seconds, SortOrder, SortTarget,
};
use synod_net::http::Stop;
use synod_testkit::chooser::{Chooser, Seeded};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tonic::Status;

const PROGRAMS: usize = 3;
const GATEWAYS: usize = 3;
/// The steps of a run before all faults end.
const STEPS: usize = 150;
/// The calls for which one program waits at a time, at most.
const CALLS_MAX: usize = 2;
/// Steps within which the gateways come to rest once no program acts.
const DRAIN_STEPS_MAX: usize = 5000;
const NAME: Bytes = Bytes::from_static(b"q");

#[derive(Clone, Copy, Debug)]
pub(super) enum Queue {
    Lock,
    Election,
}

/// What must not happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// A program was granted the lock and has not let go of it, but its key is gone.
    HolderLosesKey,
    /// The same, but an older key is there. Two holders at a time are a case of this or of the former.
    HolderIsNotOldest,
    /// All is at rest, and a call still waits although its key is the oldest.
    OldestWaits,
    /// All is at rest, and a key is left that nobody waits for and that could safely have been withdrawn.
    AbandonedKeyStays,
    /// The gateways keep sending requests.
    NoRest,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// A program asks for the lock, also if it holds it or waits for it already.
    Call {
        program: usize,
        gateway: usize,
    },
    /// A program stops waiting for a call.
    Abandon {
        call: usize,
    },
    /// A gateway learns of that.
    Notice {
        call: usize,
    },
    /// A program gets the answer to a call.
    Hear {
        call: usize,
    },
    /// A holder abandons its calls and lets go of the lock. It waits for the answer before it calls again.
    Release {
        program: usize,
        gateway: usize,
    },
    /// The lease of a program ends. The program knows that, and goes on with a new lease.
    EndLease {
        program: usize,
    },
    /// The store executes a request, or its answer reaches the gateway.
    Advance {
        message: usize,
    },
    /// A gateway stops waiting for a request, which may still be executed.
    TimeOut {
        message: usize,
    },
    /// A gateway sends and hears nothing from now on.
    Freeze {
        gateway: usize,
    },
    Thaw {
        gateway: usize,
    },
    /// All messages and answers pass, except those of frozen gateways, until there are no more.
    Drain,
}

/// The key that a program was granted. A lock does not tell when its key was created, and then `rev` is 0.
type Grant = v3electionpb::LeaderKey;

#[derive(Default)]
struct Program {
    lease: i64,
    held: Option<Grant>,
    /// The call by which it lets go of the lock.
    release: Option<JoinHandle<Result<(), Status>>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum CallState {
    Awaited,
    /// The gateway does not know yet.
    Abandoned,
    Over,
}

struct Call {
    program: usize,
    gateway: usize,
    lease: i64,
    state: CallState,
    task: JoinHandle<()>,
    outcome: Arc<OnceLock<Result<Grant, Status>>>,
}

struct Site {
    gateway: Arc<Gateway>,
    link: Arc<Link>,
    is_frozen: bool,
}

pub(super) struct World {
    kind: Queue,
    mutant: Option<Mutant>,
    store: Memory,
    sites: Vec<Site>,
    programs: Vec<Program>,
    calls: Vec<Call>,
    sent: Arc<Mutex<Vec<Message>>>,
    messages: Vec<Message>,
    leases: i64,
    /// The keys whose joining has timed out. No gateway knows what it would have to withdraw.
    unknown: BTreeSet<Bytes>,
    /// The keys of the queue after the last step, the oldest first.
    queue: Vec<KeyValue>,
    grants: u64,
    transcript: Vec<String>,
    _stop: Stop,
}

impl World {
    pub(super) fn new(kind: Queue, mutant: Option<Mutant>) -> Self {
        let sent = Arc::<Mutex<Vec<Message>>>::default();
        let stop = Stop::default();
        let sites = (0..GATEWAYS).map(|gateway| {
            let link = Arc::new(Link { gateway, sent: sent.clone(), news: Notify::new() });
            let gateway = Arc::new(Gateway::new(link.clone(), &[], Options::default(), stop.signal()));
            let helpers = gateway.clone();
            tokio::spawn(async move { tokio::join!(helpers.feed.run(), helpers.past.run()) });
            Site { gateway, link, is_frozen: false }
        });
        let mut world = Self {
            kind,
            mutant,
            store: Memory::default(),
            sites: sites.collect(),
            programs: Vec::new(),
            calls: Vec::new(),
            sent,
            messages: Vec::new(),
            leases: 0,
            unknown: BTreeSet::new(),
            queue: Vec::new(),
            grants: 0,
            transcript: Vec::new(),
            _stop: stop,
        };
        world.programs = (0..PROGRAMS).map(|_| world.new_program()).collect();
        world
    }

    /// Takes the steps that a seed chooses, and then lets everything come to rest. Returns the number of grants.
    pub(super) async fn run(&mut self, seed: u64) -> Result<u64, Finding> {
        let mut chooser = Seeded::new(seed);
        // Each run has its own mixture, from programs that are patient to programs that hardly ever wait.
        let haste = 1 << chooser.choose("haste", 4);
        for _ in 0..STEPS {
            let steps = self.possible_steps(haste);
            self.play(steps[chooser.choose("step", steps.len())]).await?;
        }

        for gateway in 0..GATEWAYS {
            self.play(Step::Thaw { gateway }).await?;
        }
        self.play(Step::Drain).await?;
        let oldest = self.queue.first().map(|kv| kv.lease.get());
        if self.calls.iter().any(|call| call.state == CallState::Awaited && Some(call.lease) == oldest) {
            return Err(Finding::OldestWaits);
        }
        for call in 0..self.calls.len() {
            if self.calls[call].state != CallState::Over {
                self.play(Step::Notice { call }).await?;
            }
        }
        self.play(Step::Drain).await?;
        self.check_leftovers()?;
        Ok(self.grants)
    }

    /// Each step that can be taken now, as often as it is likely.
    fn possible_steps(&self, haste: usize) -> Vec<Step> {
        let mut steps = Vec::new();
        let mut offer = |step, weight| steps.extend(std::iter::repeat_n(step, weight));
        for (gateway, site) in self.sites.iter().enumerate() {
            offer(if site.is_frozen { Step::Thaw { gateway } } else { Step::Freeze { gateway } }, 2);
            for (program, Program { held, release, .. }) in self.programs.iter().enumerate() {
                let awaited = self.calls.iter().filter(|it| it.program == program && it.state == CallState::Awaited);
                if release.is_none() && awaited.count() < CALLS_MAX {
                    offer(Step::Call { program, gateway }, 2);
                }
                if held.is_some() {
                    offer(Step::Release { program, gateway }, 3);
                }
            }
        }
        offer(Step::EndLease { program: self.calls.len() % PROGRAMS }, 1);
        for (call, Call { state, gateway, outcome, .. }) in self.calls.iter().enumerate() {
            let is_running = !self.sites[*gateway].is_frozen;
            match state {
                CallState::Awaited if is_running && outcome.get().is_some() => offer(Step::Hear { call }, 30),
                CallState::Awaited => offer(Step::Abandon { call }, haste),
                CallState::Abandoned if is_running => offer(Step::Notice { call }, 10),
                CallState::Abandoned | CallState::Over => {}
            }
        }
        for (message, Message { gateway, caller, .. }) in self.messages.iter().enumerate() {
            if self.sites[*gateway].is_frozen {
                continue;
            }
            offer(Step::Advance { message }, if caller.is_some() { 60 } else { 3 });
            if caller.is_some() {
                offer(Step::TimeOut { message }, 1);
            }
        }
        steps
    }

    /// Takes a step, and checks the holders after it.
    pub(super) async fn play(&mut self, step: Step) -> Result<(), Finding> {
        if !matches!(step, Step::Drain) {
            return self.take(step).await;
        }
        for _ in 0..DRAIN_STEPS_MAX {
            let is_passing = |step: &Step| matches!(step, Step::Advance { .. } | Step::Hear { .. });
            match self.possible_steps(1).into_iter().find(is_passing) {
                Some(step) => self.take(step).await?,
                None => {
                    // A gateway pauses before it repeats a read that has timed out.
                    self.settle(Duration::from_millis(250)).await;
                    if !self.possible_steps(1).iter().any(is_passing) {
                        return Ok(());
                    }
                }
            }
        }
        Err(Finding::NoRest)
    }

    async fn take(&mut self, step: Step) -> Result<(), Finding> {
        self.transcript.push(format!("{step:?}"));
        match step {
            Step::Call { program, gateway } => self.call(program, gateway),
            Step::Abandon { call } => self.calls[call].state = CallState::Abandoned,
            Step::Notice { call } => {
                self.calls[call].state = CallState::Over;
                self.calls[call].task.abort();
            }
            Step::Hear { call } => self.hear(call),
            Step::Release { program, gateway } => self.release(program, gateway),
            Step::EndLease { program } => self.end_lease(program),
            Step::Advance { message } => self.advance(message),
            Step::TimeOut { message } => self.time_out(message),
            Step::Freeze { gateway } => self.sites[gateway].is_frozen = true,
            Step::Thaw { gateway } => self.sites[gateway].is_frozen = false,
            Step::Drain => unreachable!("it consists of other steps"),
        }
        self.settle(Duration::from_millis(1)).await;
        self.finish_releases().await;
        self.check_holders()
    }

    /// Lets the gateways run until all of them wait.
    async fn settle(&mut self, time: Duration) {
        tokio::time::sleep(time).await; // The clock is paused, and moves only when every task is idle.
        self.messages.append(&mut self.sent.lock().unwrap());
    }

    fn new_program(&mut self) -> Program {
        self.leases += 1;
        self.execute(Operation::LeaseGrant { id: LeaseId::new(self.leases), ttl: Seconds::new(600) }.into());
        Program { lease: self.leases, ..Program::default() }
    }

    fn call(&mut self, program: usize, site: usize) {
        let gateway = self.sites[site].gateway.clone();
        let lease = self.programs[program].lease;
        let outcome = Arc::new(OnceLock::new());
        let acquisition = acquire(self.kind, gateway, lease);
        let told = outcome.clone();
        let task = tokio::spawn(async move { told.set(acquisition.await).unwrap() });
        self.calls.push(Call { program, gateway: site, lease, state: CallState::Awaited, task, outcome });
    }

    fn hear(&mut self, call: usize) {
        let call = &mut self.calls[call];
        call.state = CallState::Over;
        if let Some(Ok(grant)) = call.outcome.get() {
            self.programs[call.program].held = Some(grant.clone());
            self.grants += 1;
        }
    }

    fn abandon_calls_of(&mut self, program: usize) {
        for call in self.calls.iter_mut().filter(|it| it.program == program && it.state == CallState::Awaited) {
            call.state = CallState::Abandoned;
        }
    }

    fn release(&mut self, program: usize, site: usize) {
        self.abandon_calls_of(program);
        let grant = self.programs[program].held.take().unwrap();
        let release = let_go(self.kind, self.sites[site].gateway.clone(), grant);
        self.programs[program].release = Some(tokio::spawn(release));
    }

    /// A release that has failed may still be executed, so its program must not use that lease again.
    async fn finish_releases(&mut self) {
        for program in 0..PROGRAMS {
            let Some(release) = self.programs[program].release.take_if(|task| task.is_finished()) else { continue };
            if release.await.unwrap().is_err() {
                self.end_lease(program);
            }
        }
    }

    fn end_lease(&mut self, program: usize) {
        self.abandon_calls_of(program);
        self.execute(Operation::LeaseRevoke { id: LeaseId::new(self.programs[program].lease) }.into());
        self.programs[program] = self.new_program();
    }

    fn advance(&mut self, index: usize) {
        let mut message = self.messages.remove(index);
        match (message.answer.take(), message.caller.take()) {
            // The caller may have been dropped.
            (Some(answer), Some(caller)) => drop(caller.send(Ok(answer))),
            (Some(_), None) => {}
            (None, caller) => {
                let mut request = message.request.clone();
                if let Some(mutant) = self.mutant {
                    mutant.rewrite(&mut request.operation);
                }
                let answer = Some(self.execute(request));
                self.messages.insert(index, Message { answer, caller, ..message });
            }
        }
    }

    fn time_out(&mut self, index: usize) {
        let message = &mut self.messages[index];
        if let Operation::Txn(txn) = &message.request.operation
            && let Some(synod_etcd::RequestOp::Put(put)) = txn.success.first()
        {
            self.unknown.insert(put.key.clone());
        }
        // The caller may have been dropped.
        let _ = message.caller.take().unwrap().send(Err(BackendError::Unknown));
    }

    fn execute(&mut self, request: Request) -> Answer {
        let answer = self.store.execute(&request).unwrap();
        if request.operation.is_read_only() {
            return answer;
        }
        let range = KeyRange::with_prefix(&"q/".into());
        let all = RangeRequest { range, sort_order: SortOrder::Ascend, ..RangeRequest::default() };
        let all = Operation::Range(RangeRequest { sort_target: SortTarget::Create, ..all });
        let Ok(Answer::Range(response)) = self.store.execute(&all.into()) else { panic!("the queue can be read") };
        self.queue = response.kvs;
        let keys = self.queue.iter().map(|kv| (kv.lease.get(), kv.create_revision.get(), kv.mod_revision.get()));
        self.transcript.push(format!("    the queue (lease, created, written): {:?}", keys.collect::<Vec<_>>()));
        for site in &self.sites {
            site.link.news.notify_one();
        }
        answer
    }

    /// Runs after every step, and no step both deletes and creates a key. So a holder's key is the one it was granted.
    fn check_holders(&self) -> Result<(), Finding> {
        for grant in self.programs.iter().filter_map(|program| program.held.as_ref()) {
            let is_granted = |kv: &KeyValue| {
                kv.key == grant.key && (grant.rev == 0 || kv.create_revision == Revision::new(grant.rev))
            };
            match self.queue.iter().position(is_granted) {
                Some(0) => {}
                Some(_) => return Err(Finding::HolderIsNotOldest),
                None => return Err(Finding::HolderLosesKey),
            }
        }
        Ok(())
    }

    /// Once all calls are over, only the oldest key may be left, and only if it was or may have been granted.
    fn check_leftovers(&self) -> Result<(), Finding> {
        for (place, kv) in self.queue.iter().enumerate() {
            let is_shared = kv.mod_revision > kv.create_revision;
            let was_granted =
                |call: &Call| call.lease == kv.lease.get() && call.outcome.get().is_some_and(|outcome| outcome.is_ok());
            let may_stay = place == 0 && (is_shared || self.calls.iter().any(was_granted));
            if !may_stay && !self.unknown.contains(&kv.key) {
                return Err(Finding::AbandonedKeyStays);
            }
        }
        Ok(())
    }

    pub(super) fn holders(&self) -> Vec<usize> {
        (0..PROGRAMS).filter(|program| self.programs[*program].held.is_some()).collect()
    }

    pub(super) fn queue(&self) -> &[KeyValue] {
        &self.queue
    }

    pub(super) fn transcript(&self) -> String {
        self.transcript.join("\n")
    }
}

async fn acquire(kind: Queue, gateway: Arc<Gateway>, lease: i64) -> Result<Grant, Status> {
    match kind {
        Queue::Lock => {
            let response = queue::lock(gateway, v3lockpb::LockRequest { name: NAME, lease }).await?;
            Ok(Grant { key: response.key, ..Grant::default() })
        }
        Queue::Election => {
            let request = v3electionpb::CampaignRequest { name: NAME, lease, value: "me".into() };
            Ok(election::campaign(gateway, request).await?.leader.unwrap())
        }
    }
}

async fn let_go(kind: Queue, gateway: Arc<Gateway>, grant: Grant) -> Result<(), Status> {
    match kind {
        Queue::Lock => queue::unlock(gateway, v3lockpb::UnlockRequest { key: grant.key }).await.map(drop),
        Queue::Election => {
            election::resign(gateway, v3electionpb::ResignRequest { leader: Some(grant) }).await.map(drop)
        }
    }
}
