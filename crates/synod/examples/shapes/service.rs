//! Draws a value from a seed, and says whether another value is the same to the last bit.

use super::{Caller, Context, Service, Space};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::CString;
use std::net::IpAddr;
use std::time::Duration;
use synod_testkit::chooser::{Chooser, Seeded};

pub(crate) struct Shapes;

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) enum Order {
    Sample(u32),
    Compare { seed: u32, shape: Shape },
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) enum Answer {
    Sample(Shape),
    Same(bool),
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) enum Shape {
    Nothing,
    /// A variant with a comment has another schema.
    Commented,
    Unit(()),
    Marker(Marker),
    Signed(i8, i16, i32, i64, i128),
    Unsigned {
        tiny: u8,
        short: u16,
        usual: u32,
        long: u64,
        huge: u128,
    },
    Floats(f32, f64),
    Text(char, String, bool),
    Bytes(CString),
    Maybe(Option<u64>),
    /// The struct has the name that the gateway would give to this variant.
    Transfer(ShapeTransfer),
    Point(Point),
    Pairs(Vec<(Amount, ShapeTransfer)>),
    /// The second struct has all fields of the first, and more.
    Alike(Fee, ShapeTransfer),
    Mixed(Vec<u8>, BTreeMap<u8, u8>, BTreeMap<String, Fee>),
    Array([i64; 2]),
    Set(BTreeSet<u64>),
    ByText(BTreeMap<String, Option<String>>),
    ByNumber(BTreeMap<i128, BTreeMap<u8, u64>>),
    ByCaller(BTreeMap<Caller, ShapeTransfer>),
    ByColour(BTreeMap<Colour, Amount>),
    ByTruth(BTreeMap<bool, Colour>),
    Outcome(Result<Amount, Colour>),
    Library(Duration, IpAddr),
    Nested(Vec<Shape>),
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct Marker;

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct Amount(u128);

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct Point(i64, Option<Colour>);

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Fee {
    amount: Amount,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct ShapeTransfer {
    amount: Amount,
    from: Caller,
    fee: Option<Fee>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub(crate) enum Colour {
    Red,
    Green,
}

impl Service for Shapes {
    const NAME: &'static str = "shapes/1";
    type Operation = Order;
    type Answer = Answer;

    fn apply(&self, _: &mut Space<'_>, _: &Context, order: Order) -> Answer {
        let sample = |seed: u32| Dice(Seeded::new(seed.into())).shape(seed as usize);
        match order {
            Order::Sample(seed) => Answer::Sample(sample(seed)),
            Order::Compare { seed, shape } => Answer::Same(postcard::to_vec(&shape) == postcard::to_vec(&sample(seed))),
        }
    }
}

const VARIANTS: usize = 25;

struct Dice(Seeded);

impl Dice {
    fn shape(&mut self, variant: usize) -> Shape {
        match variant % VARIANTS {
            0 => Shape::Nothing,
            1 => Shape::Commented,
            2 => Shape::Unit(()),
            3 => Shape::Marker(Marker),
            4 => Shape::Signed(self.integer(), self.integer(), self.integer(), self.integer(), self.integer()),
            5 => Shape::Unsigned {
                tiny: self.integer(),
                short: self.integer(),
                usual: self.integer(),
                long: self.integer(),
                huge: self.amount().0,
            },
            6 => Shape::Floats(self.float(f32::from_le_bytes), self.float(f64::from_le_bytes)),
            7 => Shape::Text(self.letter(), self.text(), self.pick(&[true, false])),
            8 => Shape::Bytes(CString::new(self.bytes::<5>().map(|byte| byte.max(1))).expect("no byte is zero")),
            9 => Shape::Maybe(self.maybe(Self::integer)),
            10 => Shape::Transfer(self.transfer()),
            11 => Shape::Point(Point(self.integer(), self.maybe(Self::colour))),
            12 => Shape::Pairs(self.some(|dice| (dice.amount(), dice.transfer()))),
            13 => Shape::Alike(self.fee(), self.transfer()),
            14 => Shape::Mixed(
                self.some(Self::integer),
                self.some(|dice| (dice.integer(), dice.integer())),
                self.some(|dice| (dice.text(), dice.fee())),
            ),
            15 => Shape::Array([self.integer(), self.integer()]),
            16 => Shape::Set(self.some(Self::integer)),
            17 => Shape::ByText(self.some(|dice| (dice.text(), dice.maybe(Self::text)))),
            18 => {
                Shape::ByNumber(self.some(|dice| (dice.integer(), dice.some(|dice| (dice.integer(), dice.integer())))))
            }
            19 => Shape::ByCaller(self.some(|dice| (dice.caller(), dice.transfer()))),
            20 => Shape::ByColour(self.some(|dice| (dice.colour(), dice.amount()))),
            21 => Shape::ByTruth(self.some(|dice| (dice.pick(&[true, false]), dice.colour()))),
            22 => Shape::Outcome(self.maybe(Self::amount).ok_or(self.colour())),
            23 => Shape::Library(Duration::from_nanos(self.integer()), self.bytes::<16>().into()),
            _ => Shape::Nested(self.some(|dice| {
                let variant = dice.0.choose("variant", VARIANTS);
                dice.shape(variant)
            })),
        }
    }

    fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.0.choose("option", options.len())]
    }

    fn maybe<T>(&mut self, draw: impl Fn(&mut Self) -> T) -> Option<T> {
        self.pick(&[true, false]).then(|| draw(self))
    }

    fn some<T, C: FromIterator<T>>(&mut self, draw: impl Fn(&mut Self) -> T) -> C {
        (0..self.pick(&[0, 1, 3])).map(|_| draw(self)).collect()
    }

    fn bytes<const N: usize>(&mut self) -> [u8; N] {
        [(); N].map(|()| self.0.choose("byte", 256).to_le_bytes()[0])
    }

    /// Any integer, or one at the end of a range.
    fn integer<T: TryFrom<i128>>(&mut self) -> T {
        loop {
            let any = i128::from_le_bytes(self.bytes());
            let bits = self.pick(&[0, 7, 8, 15, 16, 31, 32, 53, 63, 64, 127]);
            if let Ok(fitting) = T::try_from(self.pick(&[any, i128::MIN, i128::MAX]) >> (127 - bits)) {
                return fitting;
            }
        }
    }

    fn float<T: Copy + Default + Into<f64>, const N: usize>(&mut self, of: fn([u8; N]) -> T) -> T {
        Some(of(self.bytes())).filter(|float| (*float).into().is_finite()).unwrap_or_default()
    }

    fn letter(&mut self) -> char {
        self.pick(&['a', '7', '"', '\\', '\0', '\n', 'é', '\u{2028}', '\u{feff}', '\u{10ffff}'])
    }

    fn text(&mut self) -> String {
        self.maybe(|dice| dice.some(Self::letter)).unwrap_or(self.pick(&["null", "__proto__", "Nothing"]).to_owned())
    }

    fn colour(&mut self) -> Colour {
        self.pick(&[Colour::Red, Colour::Green])
    }

    fn amount(&mut self) -> Amount {
        Amount(self.integer::<i128>().cast_unsigned())
    }

    fn fee(&mut self) -> Fee {
        Fee { amount: self.amount() }
    }

    fn caller(&mut self) -> Caller {
        hex::encode(self.bytes::<32>()).parse().expect("it has 64 digits")
    }

    fn transfer(&mut self) -> ShapeTransfer {
        ShapeTransfer { amount: self.amount(), from: self.caller(), fee: self.maybe(Self::fee) }
    }
}
