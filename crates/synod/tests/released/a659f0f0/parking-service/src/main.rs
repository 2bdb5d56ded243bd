//! parking replica DIR | park DIR CAR SECONDS | leave DIR CAR | prove DIR FILE | follow DIR UNTIL

use parking::{Answer, First, GATE, Order, Second};
use std::error::Error;
use synod::{Client, Replica, Service};

const USAGE: &str = "see the first line of main.rs";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["replica", dir] => Ok(Replica::open(dir)?.run(Second)?),
        [command, dir, ref rest @ ..] => match Client::<Second>::connect(dir).await {
            Err(synod::Error::OtherService { .. }) => ask(Client::<First>::connect(dir).await?, command, rest).await,
            client => ask(client?, command, rest).await,
        },
        _ => Err(USAGE.into()),
    }
}

async fn ask<S>(client: Client<S>, command: &str, arguments: &[&str]) -> Result<(), Box<dyn Error>>
where
    S: Service<Operation = Order, Answer = Answer>,
{
    let answer = match (command, arguments) {
        ("park", &[car, seconds]) => client.call(Order::Park { car: car.into(), seconds: seconds.parse()? }).await?,
        ("leave", &[car]) => client.call(Order::Leave(car.into())).await?,
        ("prove", &[file]) => {
            let (answer, receipt) = client.call_with_receipt(Order::List).await?;
            std::fs::write(file, receipt.as_bytes()).map(|()| answer)?
        }
        ("follow", &[until]) => {
            let mut gate = client.follow(&GATE, 0);
            while gate.next().await?.0 < until.parse()? {}
            Answer::Done
        }
        _ => return Err(USAGE.into()),
    };
    println!("{answer:?}");
    Ok(())
}
