//! A registry of certificates, whose public verifies every answer in a browser, and whose issuers sign for themselves.
//!
//! `cargo xtask certificates` builds the verifier and runs this. It starts four replicas of the first version, issues
//! certificates, upgrades the cluster, and serves a page. Two arguments choose the ports of the page and the gateway.
//!
//! * `first` and `second` are the versions of the service.
//! * `site` serves the files in `page`, and plays two gateways that lie.

mod first;
mod second;
mod site;
#[cfg(test)]
mod tests;

use first::{First, ISSUERS};
use second::{Order, Second, Status};
use site::Site;
use std::error::Error;
use synod::testing::Cluster;
use synod::{Client, ClusterBuilder, Failure, FirstState, PublicGateway, Service, User};
use tokio::net::TcpListener;

/// The secret of the first issuer. The page has it too, so that you can try it. A real one is random, and secret.
const ISSUER_SECRET: [u8; 32] = [1; 32];
/// The first of January 2020 and 2040, in seconds since 1970.
const IN_2020: u64 = 1_577_836_800;
const IN_2040: u64 = 2_208_988_800;

/// The operators sign this state, and with it the first issuer.
fn first_state(issuer: &User) -> Result<FirstState, Failure> {
    FirstState::of::<First>(|space| ISSUERS.insert(space, &issuer.caller(), &()))
}

/// Signs an operation as a user, and has a client carry it.
async fn order<S: Service>(client: &Client<S>, user: &User, order: S::Operation) -> Result<S::Answer, Box<dyn Error>> {
    let counter = client.counter(user.caller()).await?;
    let request = user.sign::<S>(client.cluster_name(), counter, &order)?;
    Ok(client.carry(&request).await??)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut ports = std::env::args().skip(1).map(|port| port.parse::<u16>());
    let page = format!("127.0.0.1:{}", ports.next().unwrap_or(Ok(7691))?);
    let gateway = format!("127.0.0.1:{}", ports.next().unwrap_or(Ok(7690))?);
    let listener = TcpListener::bind(&page).await.map_err(|why| format!("cannot listen on {page}: {why}"))?;

    println!("Starting four replicas of {}.", First::NAME);
    let issuer = User::new(ISSUER_SECRET);
    let builder = ClusterBuilder::edition_2028().clients(&["backup", "public"]).starting_with(&first_state(&issuer)?);
    let cluster = Cluster::of(builder, || First);
    let client = cluster.client_named("public").await;
    let certificates =
        [("1", "blog.example", IN_2040), ("2", site::FORGED_HOLDER, IN_2040), ("3", "mail.example", IN_2040)];
    for (serial, holder, expires) in certificates.into_iter().chain([("4", "old.example", IN_2020)]) {
        order(&client, &issuer, first::Order::Issue { serial: serial.into(), holder: holder.into(), expires }).await?;
    }
    order(&client, &issuer, first::Order::Revoke("3".into())).await?;

    println!("Upgrading the cluster to {}.", Second::NAME);
    let cluster = cluster.switch(|| Second).await;
    let client = cluster.client_named("public").await;
    // A liar keeps this receipt, which says that the certificate is valid.
    let (_, old_receipt) = client.call_with_receipt(Order::Lookup("2".into())).await?;
    order(&client, &issuer, Order::Mark { serial: "2".into(), status: Status::Revoked }).await?;

    let folder = cluster.client_folder().with_file_name("public");
    let site = Site::new(synod::trust_file::<Second>(folder.join("descriptor.toml"))?, old_receipt, &gateway)?;
    let public = PublicGateway::<Second>::new(&folder).listen(&gateway).carrying_users();
    println!("Open http://{page}/ in a browser. Ctrl-C ends the registry, and removes its data.");
    tokio::select! {
        served = public.serve() => served?,
        served = site.serve(listener) => served?,
        signal = tokio::signal::ctrl_c() => signal?,
    }
    Ok(())
}
