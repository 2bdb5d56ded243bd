//! A guest book, which the guests sign as users. The first state has the first guest.

use serde::{Deserialize, Serialize};
use std::time::SystemTime;
use synod::{Caller, Collection, Context, Failure, FirstState, Map, Service, Space, User};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Entry {
    Invited,
    Signed { text: String, time: Option<SystemTime> },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Order {
    Sign(String),
    Read(Caller),
}

pub const BOOK: Map<Caller, Entry> = Map::new("book");

pub struct Guests;

impl Service for Guests {
    const NAME: &'static str = "guests/1";
    type Operation = Order;
    /// The entry before the operation.
    type Answer = Option<Entry>;

    fn collections(&self) -> Vec<Collection> {
        vec![BOOK.listed()]
    }

    fn is_user(&self, space: &Space<'_>, key: Caller) -> bool {
        BOOK.contains(space, &key)
    }

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Option<Entry> {
        match order {
            Order::Read(guest) => BOOK.get(space, &guest),
            Order::Sign(text) => {
                let before = BOOK.get(space, &context.caller())?;
                BOOK.insert(space, &context.caller(), &Entry::Signed { text, time: context.time() });
                Some(before)
            }
        }
    }
}

pub fn guest() -> User {
    User::new([1; 32])
}

pub fn first_state() -> Result<FirstState, Failure> {
    FirstState::of::<Guests>(|space| BOOK.insert(space, &guest().caller(), &Entry::Invited))
}
