//! The admin pages that the operator of a replica reads over HTTP: `/healthz`, `/readyz` and `/metrics`.
//!
//! They are for the operator's network only: answers are not authenticated and prove nothing. No page changes the
//! replica, and connections are few and short-lived, so clients of the pages can do little harm.

mod page;
mod server;

pub(crate) use page::Admin;
pub(crate) use server::serve;
