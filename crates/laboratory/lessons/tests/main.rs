//! All tests of lessons.
//!
//! They are one program: it links once, and tests of different files run at the same time.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod attacks;
mod lessons;
mod support;
mod unit;
mod variants;
