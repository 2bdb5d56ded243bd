//! A registry of names and keys, with rights, expiry, subscribers, receipts, and a second version.
//!
//! ```text
//! registry new try                          # four replicas, and the clients admin, ann and ben
//! registry replica try/replica-0            # and 1, 2 and 3, each in a terminal of its own
//! registry liar try/replica-3               # in place of that replica, one that gives wrong answers
//! registry admit try/admin ann              # and `registry appoint try/admin KEY` for another administrator
//! registry register try/ann shop KEY 60     # the name expires after 60 seconds
//! registry follow try/ben 0                 # prints every change after that number
//! registry prove try/ben shop shop.proof    # and `registry verify shop.proof try/ben/descriptor.toml`
//! registry gateway try/ann 127.0.0.1:7680   # JSON over HTTP; see /openapi.json there
//! registry mine try/ann                     # after `synod change` has switched the cluster to registry/2
//! ```

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{error::Error, fs, time::Duration};
use synod::{
    Caller, Client, ClusterBuilder, Collection, Context, Events, Gateway, GatewayError, Item, Map, Receipt, Replica,
    Service, Space, Timer, Timers, Upgrade,
};

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
enum Order {
    /// The administrator lets the client with this name register names.
    Admit(String),
    /// Takes a free name, or gives one's own name another key and lifetime.
    Register {
        name: String,
        key: String,
        seconds: u64,
    },
    Lookup(String),
    /// The administrator passes its office on.
    Appoint(Caller),
}

#[derive(Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
enum Answer {
    Done,
    Key(Option<String>),
    Names(Vec<String>),
    Taken,
    Forbidden,
}

/// A name has got a key, or has lost it.
type Change = (String, Option<String>);

/// The client `admin`, from its first order on. Its key stays the same in a restore, and its name may not.
const ADMINISTRATOR: Item<Caller> = Item::new("administrator");
const MEMBERS: Map<String, ()> = Map::new("members");
/// The owner and the key of each name.
const NAMES: Map<String, (Caller, String)> = Map::new("names");
const EXPIRY: Timers<String> = Timers::new("expiry");
const CHANGES: Events<Change> = Events::new("changes");

struct Registry;

impl Service for Registry {
    const NAME: &'static str = "registry/1";
    type Operation = Order;
    type Answer = Answer;

    fn collections(&self) -> Vec<Collection> {
        vec![ADMINISTRATOR.listed(), MEMBERS.listed(), NAMES.listed(), EXPIRY.listed(), CHANGES.listed()]
    }

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        let is_administrator = ADMINISTRATOR.get(space).map_or(context.name() == "admin", |it| it == context.caller());
        match order {
            Order::Admit(client) if is_administrator => {
                ADMINISTRATOR.set(space, &context.caller());
                MEMBERS.insert(space, &client, &());
            }
            Order::Appoint(successor) if is_administrator => ADMINISTRATOR.set(space, &successor),
            Order::Register { name, key, seconds } if MEMBERS.contains(space, context.name()) => {
                if NAMES.get(space, &name).is_some_and(|(owner, _)| owner != context.caller()) {
                    return Answer::Taken;
                }
                NAMES.insert(space, &name, &(context.caller(), key.clone()));
                EXPIRY.set(space, &name, Duration::from_secs(seconds));
                CHANGES.emit(space, &(name, Some(key)));
            }
            Order::Lookup(name) => return Answer::Key(NAMES.get(space, &name).map(|(_, key)| key)),
            Order::Admit(_) | Order::Appoint(_) | Order::Register { .. } => return Answer::Forbidden,
        }
        Answer::Done
    }

    fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
        if let Some(name) = EXPIRY.key(timer) {
            NAMES.remove(space, &name);
            CHANGES.emit(space, &(name, None));
        }
    }
}

/// The second version can also list the names of a client. It needs an index for that, which its migration builds.
struct Indexed;

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
enum Request {
    Order(Order),
    Mine,
}

const OWNED: Map<(Caller, String), ()> = Map::new("owned");

impl Service for Indexed {
    const NAME: &'static str = "registry/2";
    type Operation = Request;
    type Answer = Answer;

    fn collections(&self) -> Vec<Collection> {
        [Registry.collections(), vec![OWNED.listed()]].concat()
    }

    fn apply(&self, space: &mut Space<'_>, context: &Context, request: Request) -> Answer {
        let Request::Order(order) = request else {
            return Answer::Names(
                OWNED.under(space, &context.caller()).take(1000).map(|((_, name), ())| name).collect(),
            );
        };
        let answer = Registry.apply(space, context, order.clone());
        if let (Order::Register { name, .. }, Answer::Done) = (order, &answer) {
            OWNED.insert(space, &(context.caller(), name), &());
        }
        answer
    }

    fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
        if let Some(owned) = EXPIRY.key(timer).and_then(|name| Some((NAMES.get(space, &name)?.0, name))) {
            OWNED.remove(space, &owned);
        }
        Registry.on_timer(space, timer);
    }

    fn metrics(&self, space: &Space<'_>) -> Vec<(&'static str, f64)> {
        vec![("changes", CHANGES.last(space) as f64)]
    }

    fn upgrade(&self) -> Option<Upgrade> {
        Some(Upgrade::new(Registry, |space| {
            NAMES.for_each(space, |space, name, (owner, _)| OWNED.insert(space, &(owner, name), &()));
        }))
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["new", dir] => drop(ClusterBuilder::edition_2028().clients(&["admin", "ann", "ben"]).create::<Registry>(dir)?),
        // This runs the first version until the cluster switches.
        ["replica", dir] => Replica::open(dir)?.run(Indexed)?,
        ["liar", dir] => Replica::open(dir)?.lying("lying-replies").run(Indexed)?,
        ["mine", dir] => println!("{:?}", Client::<Indexed>::connect(dir).await?.read(Request::Mine).await?),
        ["gateway", dir, address] => {
            match Gateway::<Indexed>::new(dir).listen(address).events(&CHANGES).serve().await {
                Err(GatewayError::Client(synod::Error::OtherService { .. })) => {
                    Gateway::<Registry>::new(dir).listen(address).events(&CHANGES).serve().await?
                }
                ended => ended?,
            }
        }
        ["verify", file, descriptor] => {
            let receipt = Receipt::from_bytes(fs::read(file)?);
            // The cluster of this example is one for development. A real program calls `verify`.
            let allowed = [synod::Weakness::Development];
            match receipt.verify_allowing::<Indexed>(descriptor, &allowed) {
                Ok(proved) => println!("{proved:?}"),
                Err(_) => println!("{:?}", receipt.verify_allowing::<Registry>(descriptor, &allowed)?),
            }
        }
        [command, dir, ref rest @ ..] => match Client::<Indexed>::connect(dir).await {
            Err(synod::Error::OtherService { .. }) => {
                ask(Client::<Registry>::connect(dir).await?, |it| it, command, rest).await?
            }
            client => ask(client?, Request::Order, command, rest).await?,
        },
        _ => return Err(USAGE.into()),
    }
    Ok(())
}

const USAGE: &str = "the first lines of registry.rs list the commands";

/// Carries out a command with either version. `wrap` makes an operation of that version.
async fn ask<S: Service<Answer = Answer>>(
    client: Client<S>,
    wrap: fn(Order) -> S::Operation,
    command: &str,
    arguments: &[&str],
) -> Result<(), Box<dyn Error>> {
    let answer = match (command, arguments) {
        ("admit", &[name]) => client.call(wrap(Order::Admit(name.into()))).await?,
        ("appoint", &[caller]) => client.call(wrap(Order::Appoint(caller.parse()?))).await?,
        ("register", &[name, key, seconds]) => {
            client.call(wrap(Order::Register { name: name.into(), key: key.into(), seconds: seconds.parse()? })).await?
        }
        ("prove", &[name, file]) => {
            let (answer, receipt) = client.call_with_receipt(wrap(Order::Lookup(name.into()))).await?;
            receipt.save(file)?;
            answer
        }
        ("follow", &[after]) => {
            let mut changes = client.follow(&CHANGES, after.parse()?);
            loop {
                println!("{:?}", changes.next().await?);
            }
        }
        _ => return Err(USAGE.into()),
    };
    println!("{answer:?}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use synod::testing::{Cluster, Random, Simulation, Single};

    fn register(name: &str, seconds: u64) -> Order {
        Order::Register { name: name.into(), key: "key".into(), seconds }
    }

    fn any_order(random: &mut Random<'_>) -> Order {
        match random.client() {
            "admin" => Order::Admit(random.pick(&["ann", "ben"]).into()),
            _ if random.below(9) == 0 => Order::Appoint(random.caller("ben")),
            _ => register(random.pick(&["shop", "blog"]), random.pick(&[0, 1, 86_400])),
        }
    }

    fn any(random: &mut Random<'_>) -> Request {
        if random.below(4) == 0 { Request::Mine } else { Request::Order(any_order(random)) }
    }

    fn every_name_expires_and_is_indexed(space: &Space<'_>) {
        assert!(
            NAMES
                .iter(space)
                .all(|(name, (owner, _))| EXPIRY.is_set(space, &name) && OWNED.contains(space, &(owner, name)))
        );
        assert_eq!(NAMES.iter(space).count(), OWNED.iter(space).count());
    }

    #[test]
    fn names_expire_whatever_one_replica_does() {
        let simulation = Simulation::of(|| Indexed, any).clients(&["admin", "ann", "ben"]).seeds(4);
        simulation.always(every_name_expires_and_is_indexed).byzantine("equivocate").run();
    }

    #[test]
    fn the_upgrade_indexes_every_name_whatever_one_replica_does() {
        let simulation = Simulation::of(|| Indexed, any).upgrading_from(|| Registry, any_order).seeds(4);
        simulation
            .clients(&["admin", "ann", "ben"])
            .always(every_name_expires_and_is_indexed)
            .byzantine("equivocate")
            .run();
    }

    /// The second version with a migration that builds no index.
    struct Careless;

    impl Service for Careless {
        const NAME: &'static str = Indexed::NAME;
        type Operation = Request;
        type Answer = Answer;

        fn apply(&self, space: &mut Space<'_>, context: &Context, request: Request) -> Answer {
            Indexed.apply(space, context, request)
        }

        fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
            Indexed.on_timer(space, timer);
        }

        fn upgrade(&self) -> Option<Upgrade> {
            Some(Upgrade::new(Registry, |_| ()))
        }
    }

    #[test]
    #[should_panic = "OWNED.contains"]
    fn a_simulated_upgrade_finds_a_migration_that_forgets_the_index() {
        let simulation = Simulation::of(|| Careless, any).upgrading_from(|| Registry, any_order);
        simulation.clients(&["admin", "ann", "ben"]).always(every_name_expires_and_is_indexed).run();
    }

    #[test]
    fn the_office_goes_with_a_key_and_not_with_a_name() {
        let mut registry = Single::new(Registry);
        assert_eq!(registry.call("admin", Order::Appoint(registry.caller("ann"))), Ok(Answer::Done));
        assert_eq!(registry.call("admin", Order::Admit("ben".into())), Ok(Answer::Forbidden));
        assert_eq!(registry.call("ann", Order::Admit("ben".into())), Ok(Answer::Done));
    }

    #[test]
    fn the_second_version_takes_over_names_and_timers() {
        let mut first = Single::new(Registry);
        assert_eq!(first.call("ann", register("shop", 60)), Ok(Answer::Forbidden));
        assert_eq!(first.call("admin", Order::Admit("ann".into())), Ok(Answer::Done));
        assert_eq!(first.call("ann", register("shop", 60)), Ok(Answer::Done));
        let mut second = first.upgrade(Indexed);
        second.pass(Duration::from_secs(59));
        assert_eq!(second.call("ann", Request::Mine), Ok(Answer::Names(vec!["shop".into()])));
        second.pass(Duration::from_secs(1));
        assert_eq!(second.call("ann", Request::Mine), Ok(Answer::Names(Vec::new())));
    }

    #[tokio::test]
    async fn a_subscriber_hears_of_an_expiry_and_the_cluster_switches_although_a_replica_lies()
    -> Result<(), Box<dyn Error>> {
        let mut cluster = Cluster::of(ClusterBuilder::edition_2028().clients(&["admin"]), || Registry);
        let admin = cluster.client_named("admin").await;
        let ann = cluster.client_named("ann").await;
        cluster.corrupt(1, "lying-replies");
        let mut changes = admin.follow(&CHANGES, 0);
        admin.call(Order::Admit("ann".into())).await?;
        ann.call(register("shop", 1)).await?;
        assert_eq!(changes.next().await?, (1, ("shop".into(), Some("key".into()))));
        assert_eq!(changes.next().await?, (2, ("shop".into(), None)));

        ann.call(register("blog", 600)).await?;
        let cluster = cluster.switch(|| Indexed).await;
        assert_eq!(cluster.client_named("ann").await.call(Request::Mine).await?, Answer::Names(vec!["blog".into()]));
        Ok(())
    }
}
