//! Plays the clients, the operators and the replicas' clocks of a cluster.

mod release_2;

use crate::cluster::{CLOCKS, Cluster, GUESTS, Party, RETENTION_MS, Sizes, Terms, VOTERS, WRITERS, id, secret};
use crate::dice::Dice;
use crate::governance;
use crate::operations::{self, Operations};
use bytes::Bytes;
use synod_etcd::history::{HistoryAnswer, HistoryRequest, Reach, Undo};
use synod_etcd::{
    AlarmRequest, Answer, DeleteRangeRequest, EventsRequest, KeyRange, Level, LevelConsent, LevelRequest,
};
use synod_etcd::{Announcement, GatewayRequest};
use synod_etcd::{Operation, Position, PutRequest, RangeRequest, Renewal, RequestOp, Revision, TxnRequest};
use synod_governance::{Action, SystemOperation};
use synod_kernel::descriptor::{Budget, ServiceName};
use synod_kernel::ed25519::Ed25519Signer;
use synod_kernel::{Digest, Encode};
use synod_stores::name::{Store, StoreName};
use synod_stores::restore::{BackedUpState, Restoration, Restored, restore};

/// The only stores whose replicas raise their level: from 0 to 2, and from 2 to 3.
pub(crate) const RISING: &str = "etcd/quota-64MiB";
pub(crate) const RISING_TO_3: &str = "etcd/quota-64MiB/level-2";

const SEEDS: u64 = 8;
/// The combinations are many, so each gets only as many seeds as it takes to have all sizes.
const SEEDS_OF_COMBINATION: u64 = 4;
const STEPS_PER_EPOCH: usize = 700;

/// The digest of all results and states of clusters that go through these epochs.
pub(crate) fn digest_of_all_seeds(epochs: &[(Terms, &str)]) -> Digest {
    combined(SEEDS, |seed| Run::through(epochs, seed).finish(seed))
}

/// The same for clusters that stay in their first epoch.
pub(crate) fn digest_of_combination(terms: Terms, service: &str) -> Digest {
    combined(SEEDS_OF_COMBINATION, |seed| {
        let mut run = Run::through(&[(terms, service)], seed);
        run.sweep_oldest_revision();
        run.finish(seed)
    })
}

/// The same for clusters that are restored from the backup of a cluster with the terms and the service `saved`.
pub(crate) fn digest_after_restore(saved: (Terms, &str), terms: Terms, service: &str) -> Digest {
    combined(SEEDS_OF_COMBINATION, |seed| {
        let mut run = Run::through(&[saved], seed);
        let first = run.restored();
        run.cluster.begin_anew(terms, service, &first);
        run.play_epoch();
        run.sweep_oldest_revision();
        run.finish(seed)
    })
}

fn combined(seeds: u64, digest_of_seed: impl Fn(u64) -> Digest) -> Digest {
    let digests: Vec<Digest> = (0..seeds).map(digest_of_seed).collect();
    let parts: Vec<&[u8]> = digests.iter().map(|digest| &digest.as_bytes()[..]).collect();
    Digest::of_parts("synod pinned seeds", &parts)
}

struct Run {
    cluster: Cluster,
    dice: Dice,
    now_ms: u64,
}

impl Run {
    fn through(epochs: &[(Terms, &str)], seed: u64) -> Self {
        let is_tight = seed % 4 == 3;
        let budget = if is_tight {
            Budget { live_bytes: 60_000, history_bytes: 150_000 }
        } else {
            Budget { live_bytes: 1 << 30, history_bytes: 1 << 30 }
        };
        let sizes = Sizes { budget, undo_step: [5000, 2, 7][usize::try_from(seed % 3).unwrap()] };
        let (first_terms, first_service) = epochs[0];
        let cluster = Cluster::new(first_terms, first_service, sizes);
        let mut run = Self { cluster, dice: Dice::new(seed), now_ms: 1_800_000_000_000 };
        for (number, (terms, service)) in epochs.iter().enumerate() {
            if number > 0 {
                run.cluster.change(*terms, service);
            }
            run.play_epoch();
        }
        run
    }

    fn play_epoch(&mut self) {
        for _ in 0..STEPS_PER_EPOCH {
            self.step();
            if self.has_rules_of_release_2() {
                self.step_of_release_2();
            }
        }
    }

    fn finish(mut self, seed: u64) -> Digest {
        if seed == 0 {
            self.reach_limits();
        }
        // A restore makes the first state of another cluster, which every operator computes anew.
        let restored = self.restored();
        self.cluster.note(restored.state.to_map().root().as_bytes());
        self.cluster.digest
    }

    fn step(&mut self) {
        match self.dice.below(100) {
            0..58 => self.send_batch(),
            58..66 => self.read(),
            66..78 => {
                let (sender, operation) = governance::any(&mut self.dice, &self.cluster, self.now_ms);
                self.cluster.read(sender, &operation.encoded());
                self.cluster.call(sender, operation.encoded());
            }
            78..81 => {
                let action = governance::action(&mut self.dice);
                self.cluster.call(VOTERS[0], governance::alone(action.clone()).encoded());
                self.vote_for(&action);
            }
            81..85 => self.undo(),
            85 => self.erase(),
            86..92 => self.pass_time(),
            92..96 => self.expire_lease(),
            96 => self.change_settings(),
            97 => self.raise_level(),
            _ => {
                let repeated = Vec::from_iter(self.cluster.last_request.clone());
                if !repeated.is_empty() {
                    self.cluster.execute(repeated);
                }
            }
        }
    }

    fn store(&self) -> Option<Store> {
        Store::of_service(self.cluster.verified.service())
    }

    fn service(&self) -> &str {
        self.cluster.verified.service().map_or("", ServiceName::as_str)
    }

    /// Asks the store as somebody who holds its whole state.
    fn inspect(&self, operation: &Operation) -> Option<Answer> {
        let result = self.cluster.service.inspect(id(WRITERS[0]), self.cluster.seq, &operation.to_bytes().into())?;
        Answer::parse(&result).ok()
    }

    fn operations(&mut self) -> Operations<'_> {
        let revision = match self.inspect(&Operation::Status) {
            Some(Answer::Status { revision, .. }) => revision.get(),
            _ => 0,
        };
        Operations { dice: &mut self.dice, revision }
    }

    fn sender(&mut self) -> Party {
        match self.dice.below(16) {
            0 => self.dice.pick(&VOTERS),
            1 => self.dice.pick(&CLOCKS),
            2..5 => self.dice.pick(&GUESTS),
            _ => self.dice.pick(&WRITERS),
        }
    }

    fn operation(&mut self) -> Bytes {
        match self.dice.below(16) {
            0 => self.operations().history(),
            1 => operations::plain(&mut self.dice),
            _ if self.store() == Some(Store::Etcd) => self.operations().request(),
            _ => operations::plain(&mut self.dice),
        }
    }

    fn send_batch(&mut self) {
        let mut requests = Vec::new();
        for _ in 0..self.dice.pick(&[1, 1, 1, 3]) {
            let sender = self.sender();
            let operations = (0..self.dice.pick(&[1, 1, 1, 3])).map(|_| self.operation()).collect();
            requests.push(self.cluster.request(sender, operations));
        }
        self.cluster.execute(requests);
    }

    fn read(&mut self) {
        let sender = self.sender();
        let operation = self.operation();
        self.cluster.read(sender, &operation);
    }

    fn vote_for(&mut self, action: &Action) {
        let epoch = self.cluster.verified.epoch();
        let propose = SystemOperation::Propose { epoch, action: action.clone(), expires_ms: self.now_ms + 100_000 };
        for voter in &VOTERS[..2] {
            self.cluster.call(*voter, propose.encoded());
        }
    }

    fn vote_to_execute(&mut self, operation: &impl Encode) {
        self.vote_for(&Action::Execute { operations: vec![operation.to_bytes().into()] });
    }

    /// Previews an undo and begins it. Other steps may then write while it runs.
    fn undo(&mut self) {
        let undo = self.operations().undo();
        // The runs of earlier levels must not draw one more number.
        let knows_full = self.service().ends_with("level-3") || self.service() == RISING_TO_3;
        let reach = if knows_full && !self.dice.once_in(4) { Reach::Full } else { Reach::Newest };
        self.preview(&undo, reach);
        self.vote_to_execute(&HistoryRequest::to_begin(undo, reach));
        for _ in 0..self.dice.pick(&[0, 3, 40]) {
            if !self.cluster.service.audit_log().has_task() {
                break;
            }
            self.report(CLOCKS[0], 0);
            if self.dice.once_in(3) {
                self.send_batch();
            }
        }
    }

    fn preview(&mut self, undo: &Undo, reach: Reach) {
        let mut from = None;
        loop {
            let request = HistoryRequest::to_preview(undo.clone(), reach, from);
            match HistoryAnswer::parse(&self.cluster.read(WRITERS[0], &request.to_bytes().into())) {
                Some(HistoryAnswer::Preview { next: Some(next), .. }) => from = Some(next),
                _ => return,
            }
        }
    }

    fn erase(&mut self) {
        let from = Position::first(self.operations().revision());
        let range = KeyRange { key: "a".into(), range_end: "c".into() };
        let (key, revision) = match self.inspect(&Operation::Events(EventsRequest { range, from, prev_kv: false })) {
            Some(Answer::Events(response)) if !response.events.is_empty() => {
                let written = &response.events[0].kv;
                (written.key.clone(), written.mod_revision)
            }
            _ => (operations::key(&mut self.dice), from.revision),
        };
        self.vote_to_execute(&HistoryRequest::Erase { key, revision });
    }

    /// A replica reports the time in both forms, of which a cluster understands one at most.
    fn report(&mut self, clock: Party, elapsed_ms: u64) {
        let report = SystemOperation::Report { records: u64::MAX, now_ms: self.now_ms + self.dice.below(1000) };
        self.cluster.call(clock, report.encoded());
        let tick = governance::tick(&mut self.dice, &self.cluster, elapsed_ms, self.now_ms);
        self.cluster.call(clock, tick.encoded());
    }

    fn pass_time(&mut self) {
        let elapsed_ms = self.dice.pick(&[1_000, 20_000, RETENTION_MS / 10, RETENTION_MS / 3]);
        self.now_ms += elapsed_ms;
        for clock in &CLOCKS[..self.dice.pick(&[2, 3, 3, 4])] {
            self.report(*clock, elapsed_ms);
        }
    }

    fn expire_lease(&mut self) {
        let Some(Answer::Leases { leases, .. }) = self.inspect(&Operation::Leases { after: Renewal::new(0) }) else {
            return;
        };
        if leases.is_empty() {
            return;
        }
        let lease = self.dice.pick(&leases);
        for clock in &CLOCKS[..self.dice.pick(&[1, 2, 2, 2])] {
            self.cluster.call(*clock, Operation::LeaseExpired { id: lease.id, renewal: lease.renewal }.to_bytes());
        }
    }

    /// Changes users, and raises an alarm for a few batches. A client tries that as well as the operators.
    fn change_settings(&mut self) {
        let alarm = operations::alarm(&mut self.dice);
        let changes = [
            Operation::Auth(operations::auth(&mut self.dice)),
            Operation::Alarm(AlarmRequest::Raise(alarm)),
            Operation::Alarm(AlarmRequest::Disarm(alarm)),
        ];
        for operation in changes {
            self.cluster.call(WRITERS[0], operation.to_bytes());
            self.vote_to_execute(&operation);
            self.send_batch();
        }
    }

    /// Asks for a level, and sends an operation of level 2 later in the same batch.
    fn raise_level(&mut self) {
        let is_rising = [RISING, RISING_TO_3].contains(&self.service());
        let levels = if self.service() == RISING_TO_3 { [2, 3, 3] } else { [1, 1, 2] };
        let level = Level { number: self.dice.pick(&levels) };
        let name = self.cluster.verified.scope().domain.cluster;
        let consenting = if is_rising { self.dice.pick(&[2, 2, 3]) } else { 2 };
        let consent = |clock: &Party| LevelConsent::sign(level, &name, &Ed25519Signer::client(secret(*clock))).unwrap();
        let raise = LevelRequest::Raise { level, consents: CLOCKS[..consenting].iter().map(consent).collect() };
        let later = [LevelRequest::Read.to_bytes().into(), Operation::Sweep.to_bytes().into()];
        let requests = vec![
            self.cluster.request(CLOCKS[0], vec![raise.to_bytes().into()]),
            self.cluster.request(WRITERS[0], later.into()),
        ];
        self.cluster.execute(requests);
    }

    /// Compacts the store up to the deletion of a large value. Only then does a sweep go into the oldest revision,
    /// whose events some rules keep.
    fn sweep_oldest_revision(&mut self) {
        // A revision that a gateway holds would stop the sweep.
        for sender in WRITERS.into_iter().chain(GUESTS).chain(VOTERS) {
            for id in 0..2 {
                let announcement = Announcement { id, about: Bytes::new(), hold: None };
                self.cluster.call(sender, Operation::Gateways(GatewayRequest::Announce(announcement)).to_bytes());
            }
        }
        let range = KeyRange::one("swept");
        let put = PutRequest { key: range.key.clone(), value: vec![7; 70_000].into(), ..PutRequest::default() };
        let delete = DeleteRangeRequest { range: range.clone(), prev_kv: false };
        self.cluster.call(WRITERS[0], Operation::Put(put).to_bytes());
        self.cluster.call(WRITERS[0], Operation::DeleteRange(delete).to_bytes());
        let revision = Revision::new(self.operations().revision);
        self.cluster.call(WRITERS[0], Operation::Compact { revision }.to_bytes());
        // A retention holds the sweep back until it has passed.
        for _ in 0..40 {
            self.pass_time();
            self.cluster.call(WRITERS[0], Operation::Sweep.to_bytes());
        }
        let events = EventsRequest { range, from: Position::first(revision), prev_kv: false };
        self.cluster.read(WRITERS[0], &Operation::Events(events).to_bytes().into());
    }

    /// Sends what is too large for some rules, and what uses up a client's share of a batch.
    fn reach_limits(&mut self) {
        let put = |key: String, length: usize| PutRequest {
            key: key.into(),
            value: vec![7; length].into(),
            ..PutRequest::default()
        };
        for part in 0..81 {
            let success = (0..128).map(|number| RequestOp::Put(put(format!("many/{part}/{number}"), 1))).collect();
            self.cluster.call(WRITERS[0], Operation::Txn(TxnRequest { success, ..TxnRequest::default() }).to_bytes());
        }
        for number in 0..20 {
            self.cluster.call(WRITERS[1], Operation::Put(put(format!("large/{number}"), 1 << 20)).to_bytes());
        }
        let below =
            |prefix: &str| KeyRange { key: format!("{prefix}/").into(), range_end: format!("{prefix}0").into() };
        let list = |prefix| RangeRequest { range: below(prefix), keys_only: true, ..RangeRequest::default() };
        let delete = |prefix| Operation::DeleteRange(DeleteRangeRequest { range: below(prefix), prev_kv: false });
        let events = EventsRequest {
            range: below("none"),
            from: Position::first(Revision::new(self.operations().revision - 19)),
            prev_kv: false,
        };
        let large_txn = TxnRequest { success: vec![RequestOp::Range(list("many"))], ..TxnRequest::default() };
        let get = Operation::Range(RangeRequest { range: KeyRange::one("large/0"), ..RangeRequest::default() });

        let mut operations = vec![Operation::Range(list("many")), Operation::Range(list("large"))];
        operations.extend([Operation::Events(events), Operation::Txn(large_txn)]);
        let operations: Vec<Bytes> = operations.iter().map(|operation| operation.to_bytes().into()).collect();
        for operation in &operations {
            self.cluster.read(WRITERS[0], operation);
            self.cluster.call(WRITERS[0], operation.clone());
        }
        // These requests have more results together than a client may have in one batch.
        let gets = (0..6).map(|_| self.cluster.request(WRITERS[0], vec![get.to_bytes().into()])).collect();
        self.cluster.execute(gets);
        // Questions about the history count as much work, so that a large deletion behind them is postponed.
        let mut costly: Vec<Bytes> = vec![HistoryRequest::Progress.to_bytes().into(); 27];
        costly.extend([delete("many"), delete("large")].map(|operation| operation.to_bytes().into()));
        let request = self.cluster.request(WRITERS[0], costly);
        self.cluster.execute(vec![request]);
        for operation in [delete("many"), delete("large")] {
            self.cluster.call(WRITERS[0], operation.to_bytes());
        }
        let revision = Revision::new(self.operations().revision);
        self.cluster.call(WRITERS[0], Operation::Compact { revision }.to_bytes());
        for _ in 0..100 {
            self.step();
        }
    }

    fn restored(&self) -> Restored {
        let Cluster { verified, service, seq, .. } = &self.cluster;
        let store = StoreName::parse(verified.service()).map(|name| name.store);
        let saved = BackedUpState { cluster: verified, seq: *seq, state: &service.seal() };
        let stays = |client| WRITERS.into_iter().chain(GUESTS).any(|number| id(number) == client);
        restore(saved, &Restoration::keeping(saved, stays, store, 1_000_000)).unwrap()
    }
}
