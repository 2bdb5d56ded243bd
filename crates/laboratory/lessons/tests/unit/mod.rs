//! Texts, diagrams and quorums of lessons. What the search finds is tested in `lessons.rs`.

mod course;
mod design;
mod diagram;
mod parts;
mod pictures;
mod speculation;
mod texts;
