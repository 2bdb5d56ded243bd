//! A service with values of every shape in serde's data model, to try a generator of clients.
//!
//! ```text
//! synod genesis dev --service shapes/1 --dir try
//! shapes replica try/replica-0                   # and the other three
//! shapes gateway try/client 127.0.0.1:7680
//! ```
//!
//! Have the client fetch a `Sample` and send it back in a `Compare`, as `checks/run generated-clients` does.

mod service;

use service::Shapes;
use synod::{Caller, Context, Gateway, Replica, Service, Space};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["replica", dir] => Replica::open(dir)?.run(Shapes)?,
        ["gateway", dir, address] => Gateway::<Shapes>::new(dir).listen(address).serve().await?,
        _ => return Err("usage: shapes replica DIR | shapes gateway DIR ADDRESS".into()),
    }
    Ok(())
}
