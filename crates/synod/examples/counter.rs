//! A counter that no single machine can falsify.
//!
//! ```text
//! cargo run --example counter new try                  # keys and a folder for each of four replicas, and for a client
//! cargo run --example counter replica try/replica-0    # and 1, 2 and 3, each in a terminal of its own
//! cargo run --example counter add try/client 5
//! ```

use std::error::Error;
use synod::{Client, ClusterBuilder, Collection, Context, Counter, Replica, Service, Space};

struct Tally;

const TOTAL: Counter = Counter::new("total");

impl Service for Tally {
    const NAME: &'static str = "tally/1";
    type Operation = u64;
    type Answer = u64;

    fn collections(&self) -> Vec<Collection> {
        vec![TOTAL.listed()]
    }

    /// Adds a number, and answers with the new total.
    fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 {
        TOTAL.add(space, number)
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["new", dir] => drop(ClusterBuilder::edition_2028().create::<Tally>(dir)?),
        ["replica", dir] => Replica::open(dir)?.run(Tally)?,
        ["add", dir, number] => println!("{}", Client::<Tally>::connect(dir).await?.call(number.parse()?).await?),
        _ => return Err("usage: counter new DIR | counter replica DIR | counter add DIR NUMBER".into()),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::Tally;
    use synod::testing::Simulation;

    #[test]
    fn it_counts_right_whatever_one_replica_does() {
        Simulation::of(|| Tally, |random| random.below(10)).byzantine("equivocate").run();
    }
}
