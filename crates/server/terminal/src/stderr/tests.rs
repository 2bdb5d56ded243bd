//! Readers that are gone, slow or blocked.
#![allow(clippy::unwrap_used)]

use super::*;
use std::fs::OpenOptions;
use std::io::{PipeReader, PipeWriter, Read};

/// A time limit that is never reached, for tests in which somebody reads.
const LONG: Option<Duration> = Some(Duration::from_secs(600));

fn pipe(timeout: Option<Duration>) -> (PipeReader, Lines<PipeWriter>) {
    let (reader, writer) = io::pipe().unwrap();
    (reader, Lines::new(writer, timeout))
}

#[test]
fn a_line_for_which_nobody_is_there_is_left_out() {
    let (reader, mut lines) = pipe(LONG);
    drop(reader);
    lines.write(b"one\n");
    lines.write(b"two\n");
    assert_eq!(lines.left_out, 2);
}

#[cfg(target_os = "linux")]
#[test]
fn a_full_disk_is_survived() {
    let mut lines = Lines::new(OpenOptions::new().write(true).open("/dev/full").unwrap(), LONG);
    lines.write(b"one\n");
    assert_eq!(lines.left_out, 1);
}

#[test]
fn a_reader_who_stands_still_is_not_waited_for_and_hears_what_it_missed() {
    let (mut reader, mut lines) = pipe(Some(Duration::ZERO));
    let line = [&[b'x'; 999][..], b"\n"].concat();
    while lines.left_out < 3 {
        lines.write(&line);
    }
    assert!(!lines.is_torn, "pipes take a piece or nothing of it");
    let mut heard = vec![0; 1 << 15];
    reader.read_exact(&mut heard).unwrap();
    lines.write(b"last\n");
    drop(lines);
    let mut heard = String::new();
    reader.read_to_string(&mut heard).unwrap();
    assert!(heard.ends_with("x\nlines that could not be written here: 3\nlast\n"), "{}", &heard[heard.len() - 100..]);
}

#[test]
fn a_line_longer_than_the_free_space_is_ended_before_the_next() {
    let (mut reader, mut lines) = pipe(Some(Duration::ZERO));
    lines.format = LogFormat::Json;
    lines.write(&vec![b'x'; 1 << 22]);
    assert!(lines.is_torn);
    let mut heard = vec![0; 1 << 14];
    reader.read_exact(&mut heard).unwrap();
    lines.write(b"{}\n");
    drop(lines);
    let mut heard = String::new();
    reader.read_to_string(&mut heard).unwrap();
    let whole = heard.split_once('\n').unwrap().1;
    assert_eq!(whole, "{\"left_out\":1,\"place\":\"stderr\"}\n{}\n");
}

#[test]
fn who_reads_slowly_misses_nothing() {
    let (mut reader, mut lines) = pipe(LONG);
    let text = vec![b'x'; 1 << 20];
    let heard = std::thread::spawn(move || {
        let mut heard = Vec::new();
        reader.read_to_end(&mut heard).unwrap();
        heard
    });
    lines.write(&text);
    drop(lines);
    assert!(heard.join().unwrap() == text);
}
