//! Reports what happens during the demonstration: with a progress bar on a terminal, in plain lines elsewhere.
//!
//! With `--json` these reports go to standard error, because standard output is for the JSON report alone.

use super::arguments::Attack;
use super::gateway::Gateway;
use super::pace::Recent;
use super::page::DemoPage;
use super::scene::Scene;
use crate::local::ClusterFolder;
use crate::output;
use crate::stderr::tell;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::time::Instant;
use synod_folders::genesis::DevCluster;
use synod_server::genesis;

/// Fits into 80 columns.
const BAR: &str = "{msg:>10} [{bar:8}] {pos} of {len}  {prefix}";

/// Whether another line about the rate should be printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Line {
    Due,
    TooEarly,
}

/// Prints the reports. Clones share one clock and one progress bar.
#[derive(Clone)]
pub(crate) struct Narrator {
    begun: Instant,
    is_json: bool,
    bar: ProgressBar,
}

impl Narrator {
    /// Starts the clock that the lines show.
    pub(crate) fn new(is_json: bool) -> Self {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
        bar.set_style(ProgressStyle::with_template(BAR).expect("the template is right").progress_chars("=> "));
        Self { begun: Instant::now(), is_json, bar }
    }

    /// Prints an event, with its time.
    pub(crate) fn say(&self, text: &str) {
        let time = format!("{:6.1} s  ", self.begun.elapsed().as_secs_f64());
        // Others may read this line by line, so it is broken for a terminal only.
        self.tell(&match output::terminal_columns() {
            Some(_) => output::hanging(&time, text, output::columns()),
            None => time + text,
        });
    }

    /// Prints text without a time.
    pub(crate) fn tell(&self, text: &str) {
        self.bar.suspend(|| {
            if self.is_json {
                tell!("{text}");
            } else {
                // The demonstration goes on even if nobody reads its output any more.
                let _ = output::print(text);
            }
        });
    }

    /// Whether standard output is for a report in JSON.
    pub(crate) fn is_json(&self) -> bool {
        self.is_json
    }

    /// Starts a progress bar of so many steps.
    pub(crate) fn begin(&self, what: &'static str, steps: usize) {
        self.bar.reset();
        self.bar.set_length(steps as u64);
        self.bar.set_message(what);
        self.bar.set_prefix("");
    }

    /// Sets how many steps are done.
    pub(crate) fn advance(&self, now: usize) {
        self.bar.set_position(now as u64);
    }

    /// Shows the rate, in the progress bar, or in a line of its own where there is no bar and a line is due.
    pub(crate) fn pace(&self, recent: &Recent, line: Line) {
        if !self.bar.is_hidden() {
            self.bar.set_prefix(recent.to_string());
        } else if line == Line::Due {
            let done = self.bar.position();
            let steps = self.bar.length().unwrap_or_default();
            self.say(&format!("{}: {done} of {steps}, {recent}", self.bar.message()));
        }
    }

    /// Removes the progress bar.
    pub(crate) fn clear(&self) {
        self.bar.finish_and_clear();
    }

    /// Introduces the cluster and the attack.
    pub(crate) fn opening(&self, scene: &Scene, folder: &ClusterFolder) {
        let replicas = scene.replicas();
        let faults = scene.faults();
        let replicas = if replicas == 1 { "1 replica".to_owned() } else { format!("{replicas} replicas") };
        let faults = if faults == 0 { "none".to_owned() } else { faults.to_string() };
        let fail = if scene.protocol().survives_lies() { "lie" } else { "crash" };
        let lifetime = if folder.is_temporary() { "removed in the end; --dir keeps one" } else { "it is kept" };
        self.tell(&format!(
            "A cluster of {replicas}, each a process of its own; {faults} of them may {fail}.\n\
             Keys, data and logs are in {}\n({lifetime}).",
            folder.path().display()
        ));
        if let Some(sentence) = genesis::shortcomings(scene.protocol()) {
            self.tell(sentence);
        }
        match scene.attack() {
            Attack::None => {}
            Attack::Silent => self.tell("Replica 0, the first primary, says nothing to anybody."),
            Attack::Equivocate => self.tell(
                "Replica 0, the first primary, lies: to some replicas it proposes one batch of writes, to the rest \
                 another.",
            ),
        }
        self.tell("");
    }

    /// Announces the writes.
    pub(crate) fn writing(&self, scene: &Scene) {
        let operations = scene.operations();
        let bundle = scene.bundle();
        let source = scene.source();
        let bundle = if bundle == 1 { "one to a request".to_owned() } else { format!("{bundle} to a request") };
        self.say(&format!("writing {operations} keys, {bundle}, many requests at once: lines of {source}"));
    }

    /// Prints commands with which the user can go on from another terminal.
    pub(crate) fn invite(&self, made: &DevCluster, folder: &ClusterFolder, gateway: &Gateway) {
        let client = output::typed(&made.client);
        let program = output::program();
        let admin = &made.cluster.contents().replicas[made.replicas.len() - 1].admin;
        let replica = folder.path().join(format!("replica-{}.log", made.replicas.len() - 1));
        self.tell(&format!(
            "\nThe cluster stays up until Ctrl-C. From another terminal:\n  \
             {}\n  \
             {program} kv --dir {client} put hello world\n  \
             {program} kv --dir {client} get hello\n  \
             {program} kv --dir {client} range LICENSE: --limit 5\n  \
             {program} status --dir {client}\n  \
             curl http://{admin}/metrics\n  \
             tail -f {}",
            gateway.example(),
            output::typed(&replica)
        ));
    }

    /// Prints the address of the page.
    pub(crate) fn invite_to_page(&self, page: &DemoPage) {
        self.tell(&format!("\nWatch the cluster in your browser, and break it with a click:\n  {}", page.url()));
    }

    /// Introduces the prompt.
    pub(crate) fn invite_to_prompt(&self, gateway: &Gateway) {
        self.tell(&format!(
            "\nThe cluster stays up, and serves etcd's clients at {}:\n  \
             {}\n\
             Here you can use it too, and break it:\n  \
             put hello world\n  \
             \\lie 2 lying-replies\n  \
             get hello\n  \
             \\help\n",
            gateway.url(),
            gateway.example()
        ));
    }
}
