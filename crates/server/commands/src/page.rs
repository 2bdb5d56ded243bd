//! The status of a cluster in a browser. The laboratory builds its own page on the same parts.
//!
//! * `document` puts a page together as one file, from the scripts and styles in `assets`.
//! * `board` keeps what the page shows of a cluster. This module never talks to a cluster itself.
//! * `server` offers both on loopback.

mod board;
mod document;
mod server;

pub use board::{Board, Sample};
pub use document::{Document, status_page};
pub use server::{Runs, Server, Site, Source};
