//! Locks with fencing tokens: whoever gets a lock also gets a number that is higher than all before it. The storage
//! that the lock protects refuses lower numbers, so somebody who only believes to hold the lock can do no harm.

use serde::{Deserialize, Serialize};
use synod::{Collection, Context, Counter, Map, Service, Space};

struct Locks;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Order {
    Acquire {
        lock: String,
    },
    /// Only with the token of its holder.
    Release {
        lock: String,
        token: u64,
    },
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Answer {
    Yours { token: u64 },
    Taken,
    Free,
}

const HELD: Map<String, u64> = Map::new("held");
const TOKENS: Counter = Counter::new("tokens");

impl Service for Locks {
    const NAME: &'static str = "locks/1";
    type Operation = Order;
    type Answer = Answer;

    fn collections(&self) -> Vec<Collection> {
        vec![HELD.listed(), TOKENS.listed()]
    }

    fn apply(&self, space: &mut Space<'_>, _: &Context, order: Order) -> Answer {
        match order {
            Order::Acquire { lock } if HELD.contains(space, &lock) => Answer::Taken,
            Order::Acquire { lock } => {
                let token = TOKENS.next(space);
                HELD.insert(space, &lock, &token);
                Answer::Yours { token }
            }
            Order::Release { lock, token } => match HELD.get(space, &lock) {
                Some(holder) if holder != token => Answer::Taken,
                _ => {
                    HELD.remove(space, &lock);
                    Answer::Free
                }
            },
        }
    }
}

fn main() {
    println!("{} is a service and its tests: run `cargo test --example locks`", Locks::NAME);
}

#[cfg(test)]
mod tests {
    use super::{Answer, Locks, Order};
    use synod::testing::{Cluster, Simulation};

    #[test]
    fn nobody_shares_a_lock() {
        Simulation::of(
            || Locks,
            |random| match (format!("lock-{}", random.below(2)), random.below(2)) {
                (lock, 0) => Order::Acquire { lock },
                (lock, _) => Order::Release { lock, token: random.below(20) },
            },
        )
        .byzantine("lying-replies")
        .run();
    }

    /// Four real replicas. One stops, and another lies to clients.
    #[tokio::test]
    async fn tokens_grow_although_replicas_fail() {
        let mut cluster = Cluster::of(synod::ClusterBuilder::edition_2028(), || Locks);
        let locks = cluster.client().await;
        let lock = || "backup".to_owned();
        assert_eq!(locks.call(Order::Acquire { lock: lock() }).await, Ok(Answer::Yours { token: 1 }));

        cluster.crash(0);
        assert_eq!(locks.call(Order::Acquire { lock: lock() }).await, Ok(Answer::Taken));
        assert_eq!(locks.call(Order::Release { lock: lock(), token: 1 }).await, Ok(Answer::Free));

        cluster.restart(0);
        cluster.corrupt(1, "lying-replies");
        assert_eq!(locks.call(Order::Acquire { lock: lock() }).await, Ok(Answer::Yours { token: 2 }));
    }
}
