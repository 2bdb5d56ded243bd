//! A counterexample as a space-time diagram in text: a column for each participant, time flows down, and the messages
//! on which a participant acts come to it from the side.

use crate::search::{Counterexample, Event, Messages};

/// The width of an ordinary terminal.
pub const COLUMNS: usize = 80;
/// Characters between two participants. In lines of at least [`WIDE`] characters there are two more.
const LANE: usize = 4;
const WIDE: usize = 110;
/// Characters before the first participant.
const MARGIN: usize = 5;
/// Characters for the description of a step, however narrow the terminal is.
const TEXT_WIDTH_MIN: usize = 20;

/// What a piece of a diagram is, so that it can be given a colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ink {
    /// Ordinary text.
    Plain,
    /// The participant that acts.
    Act,
    /// A message that is sent.
    Say,
    /// A faulty participant, or its message.
    Lie,
    /// Numbers and lines.
    Faint,
}

/// A line of text in pieces.
pub type Pieces = Vec<(Ink, String)>;

/// How wide a diagram is, and each of its lanes.
#[derive(Clone, Copy, Debug)]
struct Layout {
    columns: usize,
    lane: usize,
}

impl Layout {
    fn new(columns: usize) -> Self {
        Self { columns, lane: if columns < WIDE { LANE } else { LANE + 2 } }
    }

    /// Characters for text beside the lanes.
    fn text_width(self, run: &Counterexample) -> usize {
        self.columns.saturating_sub(MARGIN + self.lane * run.cast.len() + 2).max(TEXT_WIDTH_MIN)
    }

    /// Lanes in which nothing happens.
    fn empty(self, run: &Counterexample) -> Pieces {
        let lane = "│".to_owned() + &" ".repeat(self.lane - 1);
        vec![(Ink::Faint, " ".repeat(MARGIN) + &lane.repeat(run.cast.len()))]
    }
}

/// The lines of a diagram of this width.
pub fn lines(run: &Counterexample, columns: usize) -> Vec<Pieces> {
    let layout = Layout::new(columns);
    let mut lines = header(run, layout);
    for (number, event) in run.events.iter().enumerate() {
        if run.stuck_after == Some(number) {
            lines.push(remark("No progress is possible from here. What correct participants can still do:"));
        }
        lines.extend(row(run, number + 1, event, layout));
    }
    if run.stuck_after == Some(run.events.len()) {
        lines.push(remark("No correct participant can do anything any more."));
    }
    lines
}

/// The same without colours.
pub fn plain(run: &Counterexample, columns: usize) -> String {
    let text = lines(run, columns).into_iter().map(|pieces| {
        let line: String = pieces.into_iter().map(|(_, text)| text).collect();
        line.trim_end().to_owned() + "\n"
    });
    text.collect()
}

fn remark(text: &str) -> Pieces {
    vec![(Ink::Faint, " ".repeat(MARGIN) + text)]
}

/// The names of the participants, and which of them are faulty.
fn header(run: &Counterexample, layout: Layout) -> Vec<Pieces> {
    let liars: Vec<String> = run.cast.iter().filter(|role| role.lies).map(|role| format!("{}!", role.name)).collect();
    let liars = match liars.len() {
        0 => String::new(),
        1 => format!("{} lies", liars[0]),
        _ => format!("{} lie", listed(&liars)),
    };
    let mut names = vec![(Ink::Faint, " ".repeat(MARGIN))];
    for role in &run.cast {
        let (ink, mark) = if role.lies { (Ink::Lie, "!") } else { (Ink::Plain, "") };
        names.push((ink, format!("{:<width$}", format!("{}{mark}", role.name), width = layout.lane)));
    }
    beside(names, vec![(Ink::Faint, liars)], run, layout)
}

fn row(run: &Counterexample, number: usize, event: &Event, layout: Layout) -> Vec<Pieces> {
    let mut pieces = vec![(Ink::Faint, format!("{number:>width$}  ", width = MARGIN - 2))];
    pieces.extend(lanes(run, event, layout));
    beside(pieces, words(run, event), run, layout)
}

/// Text to the right of lanes, on as many lines as it takes.
fn beside(lanes: Pieces, words: Pieces, run: &Counterexample, layout: Layout) -> Vec<Pieces> {
    let mut lines = Vec::new();
    let mut first = Some(lanes);
    for text in wrapped(words, layout.text_width(run)) {
        let mut pieces = first.take().unwrap_or_else(|| layout.empty(run));
        pieces.push((Ink::Plain, "  ".to_owned()));
        pieces.extend(text);
        lines.push(pieces);
    }
    lines
}

/// One row of lanes, with arrows from the senders to the participant that acts.
fn lanes(run: &Counterexample, event: &Event, Layout { lane: width, .. }: Layout) -> Pieces {
    let senders: Vec<usize> = event.heard.iter().flat_map(|words| words.by.iter().copied()).collect();
    let reaches = |lane: usize| {
        let beyond = |sender: &&usize| if lane < event.who { **sender <= lane } else { **sender > lane };
        senders.iter().find(beyond).is_some()
    };
    let mut pieces = Vec::new();
    for (lane, role) in run.cast.iter().enumerate() {
        let is_sender = senders.contains(&lane);
        let crossed = if lane < event.who { reaches(lane) } else { lane > event.who && (is_sender || reaches(lane)) };
        let (ink, mark) = match (lane == event.who, is_sender, role.lies) {
            (true, _, _) => (Ink::Act, '●'),
            (false, true, true) => (Ink::Lie, '✗'),
            (false, true, false) => (Ink::Say, '○'),
            (false, false, _) if crossed => (Ink::Faint, '┼'),
            (false, false, _) => (Ink::Faint, '│'),
        };
        pieces.push((ink, mark.to_string()));
        let to_the_right = reaches(lane);
        let gap = match (to_the_right, lane + 1 == event.who, lane == event.who) {
            (false, _, _) => " ".repeat(width - 1),
            (true, true, _) => "─".repeat(width - 2) + "▶",
            (true, false, true) => "◀".to_owned() + &"─".repeat(width - 2),
            (true, false, false) => "─".repeat(width - 1),
        };
        pieces.push((Ink::Faint, gap));
    }
    pieces
}

/// A step in words.
fn words(run: &Counterexample, event: &Event) -> Pieces {
    let name = |index: &usize| run.cast[*index].name.clone();
    let mut pieces = vec![(Ink::Act, name(&event.who))];
    if !event.heard.is_empty() {
        pieces.push((Ink::Plain, " receives".to_owned()));
    }
    for Messages { word, by } in &event.heard {
        let lies = by.iter().all(|index| run.cast[*index].lies);
        let of: Vec<String> = by.iter().map(name).collect();
        pieces.push((if lies { Ink::Lie } else { Ink::Plain }, format!(" “{word}” from {},", listed(&of))));
    }
    let joint = if event.heard.is_empty() { " " } else { " and " };
    pieces.push((Ink::Plain, format!("{joint}{}", event.does)));
    if !event.says.is_empty() {
        pieces.push((Ink::Say, format!(": “{}”", event.says.join("”, “"))));
    }
    pieces
}

/// One, two and three.
fn listed(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}

/// Text on as many lines as it takes, with this many characters on each.
fn wrapped(pieces: Pieces, text_width: usize) -> Vec<Pieces> {
    let mut lines = vec![Pieces::new()];
    let mut used = 0;
    for (ink, text) in pieces {
        for part in text.split_inclusive(' ') {
            let length = part.chars().count();
            if used > 0 && used + part.trim_end().chars().count() > text_width {
                lines.push(Pieces::new());
                used = 0;
            }
            used += length;
            lines.last_mut().expect("there is a line").push((ink, part.to_owned()));
        }
    }
    lines
}
