//! The network: which messages arrive, when, and how often.
//!
//! The clients are one more endpoint in it, so that a partition can cut them off from replicas. A message is lost by
//! chance, because its link is cut, or because too many are in flight; no message is ever altered.

use crate::counters::{Count, Counters};
use crate::draw::{between, chance, pick};
use crate::options;
use synod_testkit::chooser::Chooser;

/// Messages in flight at once, at most. More are lost, as in the queues of any network.
pub const MAX_IN_FLIGHT: usize = 200_000;

/// The state of the network.
#[derive(Clone, Debug)]
pub struct Network {
    rates: options::Network,
    /// The number of endpoints: the replicas, and last the clients together.
    endpoints: usize,
    /// The faults of each link: `from * endpoints + to`.
    links: Vec<Link>,
    /// Until when each link is busy with sending, where the bandwidth is limited.
    sends_until: Vec<u64>,
}

/// The faults of a link, each until its own time.
#[derive(Clone, Copy, Debug, Default)]
struct Link {
    cut_until: u64,
    gray_until: u64,
    /// How much longer messages take while the link is slow.
    gray: u64,
    flaps_until: u64,
    /// How long a flapping link works, and then does not.
    period: u64,
}

impl Link {
    fn is_cut(&self, now: u64) -> bool {
        self.cut_until > now || (self.flaps_until > now && (now / self.period.max(1)).is_multiple_of(2))
    }
}

/// The longest time that a slow link adds to a delay.
const GRAY_MAX: u64 = 300 * options::MILLISECOND;
/// The longest time that a flapping link works, or does not.
const PERIOD_MAX: u64 = 100 * options::MILLISECOND;

/// The endpoints that a link connects, in one direction.
#[derive(Clone, Copy)]
pub struct LinkEnds {
    /// The endpoint that sends.
    pub from: usize,
    /// The endpoint that receives.
    pub to: usize,
}

impl Network {
    /// A network that links the given number of replicas and one further endpoint for their clients.
    pub fn new(rates: options::Network, replicas: usize) -> Self {
        let endpoints = replicas + 1;
        let links = endpoints * endpoints;
        Self { rates, endpoints, links: vec![Link::default(); links], sends_until: vec![0; links] }
    }

    /// The endpoint of the clients.
    pub fn clients(&self) -> usize {
        self.endpoints - 1
    }

    /// When the copies of a message sent now arrive: it may arrive never, once or twice.
    pub fn arrivals(
        &self,
        now: u64,
        from: usize,
        to: usize,
        counters: &mut Counters,
        choose: &mut dyn Chooser,
    ) -> impl Iterator<Item = u64> + use<> {
        counters.add(Count::Messages);
        let mut times = [None, None];
        let link = self.links[from * self.endpoints + to];
        let gray = if link.gray_until > now { link.gray } else { 0 };
        if link.is_cut(now) {
            counters.add(Count::Cut);
        } else if chance(choose, "lose", self.rates.loss) {
            counters.add(Count::Lost);
        } else {
            times[0] = Some(now + gray + self.delay(choose));
            if chance(choose, "duplicate", self.rates.duplicate) {
                counters.add(Count::Duplicated);
                times[1] = Some(now + gray + self.delay(choose));
            }
        }
        times.into_iter().flatten()
    }

    /// An endpoint sends a message that takes `duration` with all of its bandwidth. The message waits for the earlier
    /// ones on its own link, and shares the bandwidth with the other links that are busy, as connections of TCP do.
    /// Returns how long it takes from `now` until the message has left.
    pub fn occupy(&mut self, LinkEnds { from, to }: LinkEnds, now: u64, duration: u64) -> u64 {
        let links = &mut self.sends_until[from * self.endpoints..][..self.endpoints];
        let begins = now.max(links[to]);
        let busy = links.iter().filter(|until| **until > begins).count() as u64;
        links[to] = begins + duration * (1 + busy);
        links[to] - now
    }

    /// Whether no message gets from one endpoint to another.
    pub fn is_cut(&self, now: u64, from: usize, to: usize) -> bool {
        self.links[from * self.endpoints + to].is_cut(now)
    }

    fn delay(&self, choose: &mut dyn Chooser) -> u64 {
        let ordinary = between(choose, "delay", self.rates.delay_min, self.rates.delay_max);
        let late = chance(choose, "spike", self.rates.spike);
        if late { ordinary + between(choose, "spike delay", 0, self.rates.spike_max) } else { ordinary }
    }

    /// Damages some links until `until`. Returns what was done.
    pub fn partition(&mut self, until: u64, counters: &mut Counters, choose: &mut dyn Chooser) -> &'static str {
        // Those that leave most of the network alone come first.
        let shapes = [
            Shape::Link,
            Shape::Gray,
            Shape::Flap,
            Shape::Pairs,
            Shape::Deaf,
            Shape::Mute,
            Shape::Isolate,
            Shape::Halves,
        ];
        let shape = pick(choose, "partition", &shapes);
        let one = choose.choose("place", self.endpoints);
        match shape {
            Shape::Isolate => self.cut(until, |a, b| (a == one) != (b == one)),
            Shape::Halves => {
                let sides: Vec<bool> = (0..self.endpoints).map(|_| choose.choose("side", 2) == 1).collect();
                self.cut(until, |a, b| sides[a] != sides[b]);
            }
            Shape::Deaf => self.cut(until, |_, b| b == one),
            Shape::Mute => self.cut(until, |a, _| a == one),
            Shape::Pairs => self.cut_pairs(until, counters, choose),
            Shape::Link | Shape::Gray | Shape::Flap => {
                let other = choose.choose("place", self.endpoints);
                self.spoil(shape, LinkEnds { from: one, to: other }, until, counters, choose);
            }
        }
        shape.name()
    }

    /// Cuts each pair of endpoints apart with a chance of one in three.
    fn cut_pairs(&mut self, until: u64, counters: &mut Counters, choose: &mut dyn Chooser) {
        for one in 0..self.endpoints {
            for other in one + 1..self.endpoints {
                if choose.choose("pair", 3) == 2 {
                    counters.add(Count::Pairs);
                    self.cut(until, |a, b| (a, b) == (one, other) || (b, a) == (one, other));
                }
            }
        }
    }

    fn spoil(&mut self, shape: Shape, ends: LinkEnds, until: u64, counters: &mut Counters, choose: &mut dyn Chooser) {
        let LinkEnds { from, to } = ends;
        let link = &mut self.links[from * self.endpoints + to];
        match shape {
            Shape::Gray => {
                counters.add(Count::GrayLinks);
                link.gray_until = until;
                link.gray = between(choose, "gray", 1, GRAY_MAX);
            }
            Shape::Flap => {
                counters.add(Count::Flapping);
                link.flaps_until = until;
                link.period = between(choose, "period", 1, PERIOD_MAX);
            }
            Shape::Link | Shape::Pairs | Shape::Deaf | Shape::Mute | Shape::Isolate | Shape::Halves => {
                self.cut(until, |a, b| (a, b) == (from, to));
            }
        }
    }

    fn cut(&mut self, until: u64, affects: impl Fn(usize, usize) -> bool) {
        for from in 0..self.endpoints {
            for to in (0..self.endpoints).filter(|&to| to != from && affects(from, to)) {
                let link = &mut self.links[from * self.endpoints + to];
                link.cut_until = until.max(link.cut_until);
            }
        }
    }

    /// Cuts endpoints of different blocks apart until `until`; endpoints without a block reach everybody.
    pub fn part(&mut self, until: u64, block: impl Fn(usize) -> Option<usize>) {
        self.cut(until, |a, b| matches!((block(a), block(b)), (Some(one), Some(other)) if one != other));
    }

    /// All links work, and are fast.
    pub fn heal(&mut self) {
        self.rates = options::Network::calm();
        self.links.fill(Link::default());
    }

    /// Gives ordinary messages these delays.
    pub fn set_delays(&mut self, delay_min: u64, delay_max: u64) {
        self.rates.delay_min = delay_min;
        self.rates.delay_max = delay_max;
    }

    /// Cuts an endpoint off for good: it receives nothing more, or nothing that it sends arrives, or both.
    pub fn exile(&mut self, endpoint: usize, choose: &mut dyn Chooser) {
        match choose.choose("exile", 3) {
            0 => self.cut(u64::MAX, |a, b| (a == endpoint) != (b == endpoint)),
            1 => self.cut(u64::MAX, |_, b| b == endpoint),
            _ => self.cut(u64::MAX, |a, _| a == endpoint),
        }
    }
}

/// How links are damaged.
#[derive(Clone, Copy)]
enum Shape {
    Link,
    Gray,
    Flap,
    Pairs,
    Deaf,
    Mute,
    Isolate,
    Halves,
}

impl Shape {
    fn name(self) -> &'static str {
        match self {
            Self::Link => "cuts one direction of one link",
            Self::Gray => "slows one direction of one link",
            Self::Flap => "lets one direction of one link come and go",
            Self::Pairs => "parts some pairs",
            Self::Deaf => "makes one deaf",
            Self::Mute => "makes one mute",
            Self::Isolate => "isolates one",
            Self::Halves => "parts two sides",
        }
    }
}

#[cfg(test)]
mod tests;
