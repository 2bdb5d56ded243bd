//! Texts, diagrams and quorums of lessons. What the search finds is tested in `lessons.rs`.

mod design;
mod diagram;
mod parts;
mod texts;
