//! The ports of a local cluster: those that the user asked for, or any free ones.

use crate::failure::{Cause, Failure};
use synod_folders::genesis::DevOptions;
use synod_kernel::Protocol;
use synod_server::genesis;

/// Options for a cluster whose ports are free now. Without a base port, any free ports in a row are used.
pub(crate) fn options(
    protocol: Protocol,
    replicas: u16,
    faults: u16,
    base_port: Option<u16>,
) -> Result<DevOptions, Failure> {
    if let Some(base_port) = base_port {
        let options = genesis::options(protocol, replicas, faults, base_port)?;
        if let Some(address) = options.taken() {
            let sentence = format!("{address} is taken; choose another --base-port, or none for any that is free");
            return Err(Failure::new(Cause::Failed, sentence));
        }
        return Ok(options);
    }
    let options = DevOptions::on_free_ports(protocol, replicas, faults)?;
    options
        .ok_or_else(|| Failure::new(Cause::Failed, format_args!("no {} free ports in a row were found", 2 * replicas)))
}
