//! A bank: money moves, and its sum never changes, whatever crashes or lies.
//!
//! The service and its tests, without a program around them: see the example `counter` for that.

use serde::{Deserialize, Serialize};
use synod::{Collection, Context, Map, Service, Space};

/// A bank whose customers are known by name.
struct Bank;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Order {
    /// Everybody who is new begins with [`GIFT`].
    Open {
        name: String,
    },
    Transfer {
        from: String,
        to: String,
        amount: u64,
    },
    Balance {
        name: String,
    },
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Answer {
    Balance(u64),
    UnknownAccount,
    TooLittleMoney,
}

const GIFT: u64 = 100;
const ACCOUNTS: Map<String, u64> = Map::new("accounts");

impl Service for Bank {
    const NAME: &'static str = "bank/1";
    type Operation = Order;
    type Answer = Answer;

    fn collections(&self) -> Vec<Collection> {
        vec![ACCOUNTS.listed()]
    }

    fn apply(&self, space: &mut Space<'_>, _: &Context, order: Order) -> Answer {
        match order {
            Order::Open { name } => {
                if !ACCOUNTS.contains(space, &name) {
                    ACCOUNTS.insert(space, &name, &GIFT);
                }
                balance(space, &name)
            }
            Order::Transfer { from, to, amount } => {
                let (Some(has), true) = (ACCOUNTS.get(space, &from), ACCOUNTS.contains(space, &to)) else {
                    return Answer::UnknownAccount;
                };
                let Some(left) = has.checked_sub(amount) else { return Answer::TooLittleMoney };
                ACCOUNTS.insert(space, &from, &left);
                // Read only now: somebody may send money to himself.
                let had = ACCOUNTS.get(space, &to).unwrap_or_default();
                ACCOUNTS.insert(space, &to, &(had + amount));
                balance(space, &from)
            }
            Order::Balance { name } => balance(space, &name),
        }
    }
}

fn balance(space: &Space<'_>, name: &str) -> Answer {
    ACCOUNTS.get(space, name).map_or(Answer::UnknownAccount, Answer::Balance)
}

fn main() {
    println!("{} is a service and its tests: run `cargo test --example bank`", Bank::NAME);
}

#[cfg(test)]
mod tests {
    use super::{ACCOUNTS, Bank, GIFT, Order};
    use synod::testing::{Random, Simulation};

    fn order(random: &mut Random<'_>) -> Order {
        let mut name = || random.pick(&["ann", "bob", "eve"]).to_owned();
        let from = name();
        let to = name();
        match random.below(4) {
            0 => Order::Open { name: from },
            1 => Order::Balance { name: from },
            _ => Order::Transfer { from, to, amount: random.below(2 * GIFT) },
        }
    }

    #[test]
    fn no_money_is_made_or_lost() {
        let sum_is_right = |space: &synod::Space<'_>| {
            let mut accounts = 0;
            let mut sum = 0;
            for (_, balance) in ACCOUNTS.iter(space) {
                accounts += 1;
                sum += balance;
            }
            assert_eq!(sum, accounts * GIFT);
        };
        Simulation::of(|| Bank, order).always(sum_is_right).seeds(5).run();
        Simulation::of(|| Bank, order).always(sum_is_right).byzantine("shade-reports").power_cuts().run();
    }
}
