//! The laboratory in a browser.
//!
//! The page is one HTML file, put together from the modules in `page/src`. It draws *runs*. It finds them in itself,
//! asks its server for them, or has them made by the simulator that an exported course may contain.
//!
//! * `catalogue` lists what there is to choose from, and `attacks` sorts the attacks for it.
//! * `page` puts the file together, and `site` hands it to the server of the status page.

mod attacks;
mod catalogue;
mod page;
mod site;

pub(crate) use attacks::groups as attack_groups;
pub(crate) use page::{Simulator, export_course, export_run, simulate};
pub(crate) use site::site;
pub(crate) use synod_lab::picture::Run;

#[cfg(test)]
mod tests;
