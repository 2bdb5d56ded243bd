//! Reads a storyboard.

use crate::search::Counterexample;

/// The rows of a picture, and its verdict.
#[derive(Debug, Default)]
pub(super) struct Storyboard<'a> {
    pub(super) rows: Vec<(Vec<Direction<'a>>, String)>,
    /// The participants whose last conclusions show what is wrong.
    pub(super) witnesses: Vec<usize>,
    pub(super) verdict: String,
}

/// Something that happens in a row.
#[derive(Debug)]
pub(super) enum Direction<'a> {
    /// The event of the counterexample at this position.
    Step(usize),
    /// A participant does something with a message or a text, towards or from others.
    Deed { who: usize, verb: Verb, word: &'a str, others: Vec<usize> },
}

/// The verbs of the table in [the parent module](super).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verb {
    Sends,
    Lies,
    Withholds,
    Gets,
    Learns,
    Misses,
    Shows,
    Notes,
    Refuses,
    Marks,
}

pub(super) fn parse<'a>(text: &'a str, run: &Counterexample) -> Result<Storyboard<'a>, String> {
    let mut board = Storyboard::default();
    let mut is_continued = false;
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with(['@', '>', '*'])) {
        if let Some(words) = line.strip_prefix("    ") {
            // The text after the line that names the witnesses is the verdict.
            let caption = match board.rows.last_mut() {
                Some((_, caption)) if board.witnesses.is_empty() => caption,
                _ => &mut board.verdict,
            };
            *caption += if caption.is_empty() { "" } else { " " };
            *caption += words;
        } else if let Some(names) = line.strip_prefix('!') {
            board.witnesses = participants(names, run)?;
        } else {
            let mut directions = Vec::new();
            for text in line.split_terminator(';') {
                directions.extend(self::directions(text.trim(), run)?);
            }
            // A line that ends with a semicolon goes on in the next one.
            match board.rows.last_mut() {
                Some((earlier, _)) if is_continued => earlier.extend(directions),
                _ => board.rows.push((directions, String::new())),
            }
            is_continued = line.ends_with(';');
        }
    }
    let is_told = !board.verdict.is_empty() && board.rows.iter().all(|(_, caption)| !caption.is_empty());
    if is_told { Ok(board) } else { Err("each row needs a caption, and the last one a verdict".to_owned()) }
}

/// The lane of each view's primary. The list is empty if the design has no primary.
pub(super) fn primaries(text: &str, run: &Counterexample) -> Result<Vec<usize>, String> {
    let names = text.lines().find_map(|line| line.strip_prefix('*'));
    participants(names.unwrap_or_default(), run)
}

fn directions<'a>(text: &'a str, run: &Counterexample) -> Result<Vec<Direction<'a>>, String> {
    if text.starts_with(|letter: char| letter.is_ascii_digit()) {
        let position = |number: &str| number.parse::<usize>().ok()?.checked_sub(1).filter(|at| *at < run.events.len());
        let step = |number| position(number).map(Direction::Step).ok_or(format!("there is no step {number}"));
        return text.split(' ').map(step).collect();
    }
    let [name, verb, rest] = text.splitn(3, ' ').collect::<Vec<_>>()[..] else {
        return Err(format!("`{text}` is no direction"));
    };
    let verb = match verb {
        "sends" => Verb::Sends,
        "lies" => Verb::Lies,
        "withholds" => Verb::Withholds,
        "gets" => Verb::Gets,
        "learns" => Verb::Learns,
        "misses" => Verb::Misses,
        "shows" => Verb::Shows,
        "notes" => Verb::Notes,
        "refuses" => Verb::Refuses,
        "marks" => Verb::Marks,
        _ => return Err(format!("`{verb}` is no verb of a direction")),
    };
    let (word, others) = rest.split_once(['<', '>']).unwrap_or((rest, ""));
    let who = participant(name, run)?;
    let others = participants(others, run)?;
    Ok(vec![Direction::Deed { who, verb, word: word.trim(), others }])
}

fn participant(name: &str, run: &Counterexample) -> Result<usize, String> {
    run.cast.iter().position(|it| it.name == name).ok_or(format!("there is no participant {name}"))
}

fn participants(names: &str, run: &Counterexample) -> Result<Vec<usize>, String> {
    names.split_whitespace().map(|name| participant(name, run)).collect()
}
