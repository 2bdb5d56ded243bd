//! A car park: a car stays until its time is up or its driver leaves. The second version counts the cars.

use serde::{Deserialize, Serialize};
use std::time::Duration;
use synod::{Caller, Context, Counter, Events, Map, Service, Space, Timer, Timers, Upgrade};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Order {
    Park { car: String, seconds: u64 },
    Leave(String),
    List,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Answer {
    Done,
    Refused,
    /// Each car with the name of its driver, and how many cars the second version has counted.
    Cars(Vec<(String, String)>, u64),
}

const CARS: Map<String, (Caller, String)> = Map::new("cars");
const COUNTED: Counter = Counter::new("counted");
pub const METERS: Timers<String> = Timers::new("meters");
pub const GATE: Events<String> = Events::new("gate");

pub struct First;

impl Service for First {
    const NAME: &'static str = "parking/1";
    type Operation = Order;
    type Answer = Answer;

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        match order {
            Order::Park { car, seconds } if !CARS.contains(space, &car) => {
                CARS.insert(space, &car, &(context.caller(), context.name().to_owned()));
                METERS.set(space, &car, Duration::from_secs(seconds));
                GATE.emit(space, &format!("{car} came"));
            }
            Order::Leave(car) if CARS.get(space, &car).is_some_and(|(driver, _)| driver == context.caller()) => {
                CARS.remove(space, &car);
                METERS.cancel(space, &car);
                GATE.emit(space, &format!("{car} left"));
            }
            Order::List => {
                let cars = CARS.iter(space).map(|(car, (_, driver))| (car, driver)).collect();
                return Answer::Cars(cars, COUNTED.get(space));
            }
            Order::Park { .. } | Order::Leave(_) => return Answer::Refused,
        }
        Answer::Done
    }

    fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
        if let Some(car) = METERS.key(timer) {
            CARS.remove(space, &car);
            GATE.emit(space, &format!("{car} was towed"));
        }
    }
}

pub struct Second;

impl Service for Second {
    const NAME: &'static str = "parking/2";
    type Operation = Order;
    type Answer = Answer;

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        let is_arrival = matches!(order, Order::Park { .. });
        let answer = First.apply(space, context, order);
        if is_arrival && answer == Answer::Done {
            COUNTED.add(space, 1);
        }
        answer
    }

    fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
        First.on_timer(space, timer);
    }

    fn upgrade(&self) -> Option<Upgrade> {
        Some(Upgrade::new(First, |space| {
            let cars = CARS.iter(space).count();
            COUNTED.add(space, cars as u64);
        }))
    }
}
