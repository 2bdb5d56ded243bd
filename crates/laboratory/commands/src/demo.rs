//! `synod demo`: runs a whole cluster on this machine, with real processes, keys, connections and disks, under load and
//! under attack. It succeeds if every acknowledged write can be read back afterwards. The cluster then stays up, with a
//! gateway for etcd's clients, a page and a prompt.
//!
//! The replicas are children of this process and never outlive it.

mod arguments;
mod gateway;
mod input;
mod load;
mod narrator;
mod pace;
mod page;
mod prompt;
mod report;
mod scene;
mod watcher;

pub use arguments::Demo;

use crate::failure::{Cause, Failure};
use crate::interrupts::Interrupts;
use crate::local::{self, ClusterFolder, Network, Replicas};
use crate::stderr::tell;
use gateway::{Gateway, ReservedPort};
use load::Load;
use narrator::Narrator;
use page::DemoPage;
use prompt::{Lines, Prompt, Remote, is_at_terminal};
use report::DemoReport;
use scene::Scene;
use std::time::Duration;
use synod_folders::ReplicaSettings;
use synod_folders::genesis::DevCluster;
use synod_kernel::ReplicaId;
use synod_server::genesis;
use synod_server::session::{self, Session};
use watcher::{Seen, Watcher};

/// How long to wait for one request before sending it again.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(40);

/// Runs the demonstration, and leaves the cluster up afterwards unless `--exit` is given.
pub fn run(arguments: &Demo) -> Result<(), Failure> {
    let port = arguments.gateway_port.map(ReservedPort::new).transpose()?;
    let scene = Scene::new(arguments)?;
    let folder = ClusterFolder::new(arguments.dir.as_deref())?;
    let has_prompt = arguments.prompt || (!arguments.exit && !arguments.json && is_at_terminal());
    // The replicas of a folder that is kept can also be started without these relays, so they must not need them.
    let has_network = !arguments.exit && folder.is_temporary() && Network::is_possible();
    let made = genesis::make(folder.path(), scene.options(), |position| {
        if has_network { Network::settings(scene.options(), position) } else { ReplicaSettings::default() }
    })?;
    let network = has_network.then(|| Network::start(scene.options())).transpose()?;
    let narrator = Narrator::new(arguments.json);
    crate::unoptimised::mention();
    session::block_on(async {
        let mut interrupts = Interrupts::new()?;
        narrator.opening(&scene, &folder);
        let shown = tokio::select! {
            shown = show(&scene, &made, network, &narrator) => shown.inspect_err(|_| {
                narrator.clear();
                tell!("folders and logs are kept in {}", folder.keep().display());
            })?,
            signal = interrupts.next() => {
                narrator.clear();
                let sentence = format!("{signal}: the demonstration was ended before it was over");
                return Err(Failure::new(Cause::Failed, sentence));
            }
        };
        let Shown { mut replicas, session, seen, report } = shown;
        let is_good = report.is_good();
        // Dropping this restores the terminal, which has to be the last thing that happens to it.
        let mut lines = None;
        if is_good && !arguments.exit {
            let gateway = Gateway::start(&made.client, port).await?;
            let (remote, orders) = Remote::new(&scene, &replicas, &made.client)?;
            // Only an operator's client sees the proposals and the history.
            let operators_client = made.operator.with_file_name("client");
            let page = DemoPage::open(remote, orders.healed.clone(), &operators_client, arguments.page_port).await?;
            report.at(&gateway, &page).tell(&narrator)?;
            narrator.invite_to_page(&page);
            if has_prompt {
                lines = Some(Lines::open()?);
                narrator.invite_to_prompt(&gateway);
            } else {
                narrator.invite(&made, &folder, &gateway);
            }
            let prompt = Prompt::new(&scene, &made, &mut replicas, &session.client, seen, orders);
            tokio::select! {
                ended = prompt.run(lines.as_mut(), &mut interrupts) => ended?,
                failure = page.serve() => return Err(failure),
            }
        } else {
            report.tell(&narrator)?;
        }
        replicas.end();
        if is_good {
            return Ok(());
        }
        let kept = folder.keep();
        let sentence = format!("the cluster did not keep its promises; its folders and logs are in {}", kept.display());
        Err(Failure::new(Cause::Failed, sentence))
    })
}

/// The cluster after the demonstration, and the results.
struct Shown {
    replicas: Replicas,
    session: Session,
    seen: Seen,
    report: DemoReport,
}

/// The demonstration itself, up to its report.
async fn show(
    scene: &Scene,
    made: &DevCluster,
    network: Option<Network>,
    narrator: &Narrator,
) -> Result<Shown, Failure> {
    let mut replicas = Replicas::start_in(network, &made.replicas, scene.liar())?;
    local::wait_until_connected(&mut replicas, made).await?;
    narrator.say("every replica is connected to every other, over TLS with pinned keys");
    let session = Session::open(&made.client, REQUEST_TIMEOUT).await?;
    let watcher = Watcher::start(&session.client, scene, narrator);

    narrator.writing(scene);
    let load = Load::new(&session.client, scene, narrator);
    let (written, killed) = tokio::join!(load.write_all(), strike(scene, &load, &watcher, &mut replicas, narrator));
    let written = written?;
    let recovered = match killed? {
        Some(id) => Some((id, watcher.wait_until_recovered(id, narrator).await)),
        None => None,
    };
    let read = load.read_all(&written).await?;
    let seen = watcher.final_observations().await;
    let report = DemoReport::new(scene, &written, &read, recovered, &seen);
    drop(watcher);
    Ok(Shown { replicas, session, seen, report })
}

/// Kills a replica in the middle of the load and starts it again, if the cluster tolerates that. Returns which one.
async fn strike(
    scene: &Scene,
    load: &Load<'_>,
    watcher: &Watcher,
    replicas: &mut Replicas,
    narrator: &Narrator,
) -> Result<Option<ReplicaId>, Failure> {
    let Some(victim) = scene.victim() else { return Ok(None) };
    if scene.liar().is_some() {
        tokio::select! {
            () = watcher.wait_for_view_change() => {}
            () = load.reached(scene.operations()) => {}
        }
    }
    load.reached(scene.operations() / 2).await;
    replicas.kill(victim)?;
    narrator.say(&format!("kill -9 of replica {victim}, which is honest: the others carry on"));
    load.reached(scene.operations() * 3 / 4).await;
    replicas.restart(victim)?;
    narrator.say(&format!("replica {victim} is started again, from what it has on disk"));
    Ok(Some(victim))
}
