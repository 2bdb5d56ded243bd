//! guests first FILE | replica DIR | sign DIR TEXT FILE | prove DIR FILE | trust DESCRIPTOR FILE

use guests::{Guests, Order, first_state, guest};
use std::error::Error;
use std::fs;
use synod::{Client, Replica};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["first", file] => first_state()?.save(file)?,
        ["replica", dir] => Replica::open(dir)?.run(Guests)?,
        ["sign", dir, text, file] => {
            let client = Client::<Guests>::connect(dir).await?;
            let counter = client.counter(guest().caller()).await?;
            let request = guest().sign::<Guests>(client.cluster_name(), counter, &Order::Sign(text.into()))?;
            println!("{:?}", client.carry(&request).await??);
            fs::write(file, request.as_bytes())?;
        }
        ["prove", dir, file] => {
            let client = Client::<Guests>::connect(dir).await?;
            let (_, receipt) = client.call_with_receipt(Order::Read(guest().caller())).await?;
            fs::write(file, receipt.as_bytes())?;
        }
        ["trust", descriptor, file] => fs::write(file, synod::trust_file::<Guests>(descriptor)?)?,
        _ => return Err("see the first line of main.rs".into()),
    }
    Ok(())
}
