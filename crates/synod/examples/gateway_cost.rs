//! Measures what the gateway adds to a call. Direct calls and calls over HTTP take turns on one cluster.
//!
//! ```text
//! cargo run --release --example gateway_cost
//! ```

use std::error::Error;
use std::net::TcpListener;
use std::time::{Duration, Instant};
use synod::testing::Cluster;
use synod::{ClusterBuilder, Context, Counter, Gateway, Service, Space};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

const TURNS: usize = 2000;

struct Tally;

impl Service for Tally {
    const NAME: &'static str = "tally/1";
    type Operation = u64;
    type Answer = u64;

    fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 {
        Counter::new("total").add(space, number)
    }
}

async fn post(socket: &mut BufReader<TcpStream>, headers: &str) -> Result<(), Box<dyn Error>> {
    let request = format!("POST /v1/call HTTP/1.1\r\n{headers}Content-Length: 15\r\n\r\n{{\"operation\":1}}");
    socket.write_all(request.as_bytes()).await?;
    let mut line = String::new();
    while !line.starts_with('{') {
        line.clear();
        socket.read_line(&mut line).await?.checked_sub(1).ok_or("the gateway has closed the connection")?;
    }
    if line.contains("answer") { Ok(()) } else { Err(line.into()) }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
    let gateway = Gateway::<Tally>::new(cluster.client_folder()).listen(&address.to_string());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let served = std::thread::spawn(move || runtime.block_on(gateway.serve()));
    let client = cluster.client_named("direct").await;
    let mut socket = loop {
        match TcpStream::connect(address).await {
            Ok(socket) => break BufReader::new(socket),
            Err(_) if served.is_finished() => return Err(format!("{:?}", served.join()).into()),
            Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
        }
    };
    let mut times = [("direct", Vec::new()), ("over HTTP", Vec::new()), ("with a key of idempotency", Vec::new())];
    for turn in 0..TURNS {
        for (way, (_, times)) in times.iter_mut().enumerate() {
            let begun = Instant::now();
            match way {
                0 => _ = client.call(1).await?,
                1 => post(&mut socket, "").await?,
                _ => post(&mut socket, &format!("Idempotency-Key: {turn}\r\n")).await?,
            }
            times.push(begun.elapsed());
        }
    }
    for (way, mut times) in times {
        times.sort_unstable();
        println!("{way}: a median of {:.2?}", times[TURNS / 2]);
    }
    Ok(())
}
