//! Programs that were written against earlier releases still compile.
#![allow(deprecated)]

use synod::attacks::ladder::AcceptorLie;
use synod::kernel::{Encode, Writer};
use synod::protocols::ladder::answers::{Answers, Word};
use synod::protocols::ladder::paxos::{Paxos, Promises, Proposals, Torn, Votes};
use synod::protocols::ladder::{
    Design, Everybody, Heard, Lie, Report, Said, Size, Step, Value, Who, announcement, arrival, bans, checkpoint,
    lecture, names, obedience, register, requests, transfer, views, votes,
};

/// A design of somebody else's: servers that do nothing.
struct Nothing;

impl Design for Nothing {
    type Local = ();
    type Word = Value;

    fn cast(&self) -> Vec<(Who, ())> {
        vec![(Who::Server(1), ())]
    }

    fn next<'a>(&self, _: Who, (): &(), heard: Heard<'a, Value>) -> Vec<Step<'a, Self>> {
        vec![Step { heard: heard.iter().collect(), does: "nothing", becomes: (), says: Vec::new() }]
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Value>) -> Vec<Value> {
        Vec::new()
    }

    fn wrong(&self, _: Everybody<'_, ()>, _: Heard<'_, Value>) -> Option<String> {
        None
    }
}

#[test]
fn models_are_where_they_were() {
    let size = Size::new(4, 1);
    let sent = Said { by: Who::Client(1), word: Word::Ask };
    let (_, idle) = Answers(size).cast().remove(1);
    assert_eq!(Answers(size).next(Who::Server(1), &idle, Heard::new(&[&sent])).len(), 1);
    assert_eq!(Nothing.next(Who::Server(1), &(), Heard::new(&[])).len(), 1);

    let report: Report = Some((1, Value(0)));
    let (promises, proposals, votes) = (Promises::Claimed, Proposals::Believed, Votes::AtOnce);
    let leaders = vec![Who::Server(1), Who::Server(2)];
    let paxos = Paxos { size, leaders, promises, proposals, votes, torn: Torn::TakesOne, wanted: None };
    assert!(paxos.reports(2).any(|other| other == report));
    let (who, local) = paxos.cast().remove(0);
    assert!(AcceptorLie::ALL.iter().all(|lie| Lie::next(lie, &paxos, who, &local, Heard::new(&[])).is_empty()));
}

#[test]
fn each_model_has_its_module() {
    let size = Size::new(4, 1);
    let servers = [
        announcement::Announcements { size, shows: announcement::Shows::Votes }.cast().len(),
        arrival::Arrival(size).cast().len() - 2,
        bans::Bans { size, refusal: bans::Refusal::Lie }.cast().len(),
        checkpoint::Checkpoint(size).cast().len(),
        lecture::Lecture(size).cast().len(),
        names::Names { size, names: names::Worth::Signed }.cast().len() - 1,
        obedience::Obedience(size).cast().len(),
        register::Register { size, writes: register::Writes::InTurn(1), keeps: register::Keeps::Last }.cast().len() - 2,
        requests::Requests { size, named: requests::Named::ByDigest }.cast().len() - 1,
        transfer::Transfer { size, proof: transfer::Proof::Announced }.cast().len(),
        votes::Votes(size).cast().len() - 2,
    ];
    assert_eq!(servers, [4; 11]);
    assert_eq!(views::Word::Commit(0, Value(0)).to_string(), "COMMIT A in view 0");
}

/// A message of somebody else's, which implements `Encode` for itself and for its box.
struct Note(u8);

impl Encode for Note {
    fn encode(&self, writer: &mut Writer) {
        writer.raw(&[self.0]);
    }
}

impl Encode for Box<Note> {
    fn encode(&self, writer: &mut Writer) {
        (**self).encode(writer);
    }
}

#[test]
fn programs_may_implement_encode_for_their_boxes() {
    assert_eq!(Box::new(Note(7)).to_bytes(), [7]);
}

#[test]
fn a_program_may_drive_a_protocol_with_the_effects_and_tasks_that_it_knows() {
    use synod::kernel::gate::{Admitted, Gate};
    use synod::kernel::{Effect, Outbox, Seq, Task};
    let seal = Task::Seal { seq: Seq::new(1) };
    let mut out = Outbox::<synod::protocols::pbft::Replica>::default();
    out.ask(seal.clone());
    out.extend([Effect::Ask(Task::EndTransfer)]);
    let effects = out.drain();
    assert_eq!(effects, [Effect::Ask(seal), Effect::Ask(Task::EndTransfer)]);
    assert_eq!(out.drain(), []);
    assert!(matches!(Gate::new(&[]).admit(effects[0].clone()), Admitted::Now(effect) if effect == effects[0]));
}

#[test]
fn options_and_descriptors_keep_every_field_on_their_way_through_their_successors() {
    use synod::kernel::Protocol;
    use synod::node::files::DescriptorFile;
    use synod::node::genesis::{DevOptions, dev};
    let folder = tempfile::tempdir().unwrap();
    let mut options = DevOptions::local_with(Protocol::GuardedPaxos, 3, 1, 7000, 7100).unwrap();
    (options.parameters.pipeline, options.clients) = (3, 2);
    let made = dev(&folder.path().join("cluster"), &options).unwrap();
    let file = DescriptorFile::read(&made.client.join("descriptor.toml")).unwrap();
    let descriptor = made.cluster.descriptor();
    assert_eq!((descriptor.protocol, descriptor.parameters), (options.protocol, options.parameters));
    assert_eq!((&file.descriptor, descriptor.clients.len()), (descriptor, 2));
    assert_eq!(file.descriptor.digest(), made.cluster.scope().domain.cluster);
}

#[test]
fn a_file_without_a_field_for_the_service_does_not_drop_it() {
    use synod::cluster::{DevOptions, ServiceName, dev_for_service};
    use synod::node::files::DescriptorFile;
    let (folder, locks) = (tempfile::tempdir().unwrap(), ServiceName::new("locks/1").unwrap());
    let options = DevOptions::local(4, 1, 7000, 7100).unwrap();
    let made = dev_for_service(&folder.path().join("c"), &options, locks.clone(), |_| Default::default()).unwrap();
    let path = made.client.join("descriptor.toml");
    assert!(DescriptorFile::read(&path).unwrap_err().to_string().contains("locks/1"));
    assert_eq!(DescriptorFile::open(&path).unwrap().service(), Some(&locks));
}
