//! Attacks that consist of many connections, all of which do the same.

use super::Tally;
use crate::channel::Outcome;
use crate::folder::Folder;
use crate::pace::Pace;
use std::future::Future;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// One of many connections.
#[derive(Clone)]
pub(super) struct Member {
    pub(super) folder: Arc<Folder>,
    /// Its number, from 0.
    pub(super) number: usize,
    /// The remaining time of the attack.
    pub(super) left: Duration,
}

impl Member {
    /// The replica to connect to; the connections alternate between the replicas.
    pub(super) fn replica(&self) -> usize {
        self.number % self.folder.replicas()
    }

    /// Chooses a number below `variants`. The choice changes after each round over the replicas.
    pub(super) fn variant(&self, variants: usize) -> usize {
        self.number / self.folder.replicas() % variants
    }
}

/// Many connections.
pub(super) struct Crowd {
    pub(super) folder: Arc<Folder>,
    pub(super) at_once: usize,
}

impl Crowd {
    /// Runs `one` at the given pace, for at most a certain number of connections at once, until the time is over.
    pub(super) async fn run<F>(&self, mut pace: Pace, tally: &mut Tally, one: fn(Member) -> F) -> io::Result<()>
    where
        F: Future<Output = io::Result<Outcome>> + Send + 'static,
    {
        let mut members = JoinSet::new();
        let mut number = 0;
        while let Some(portion) = pace.portion().await {
            for _ in 0..portion {
                while let Some(ended) = members.try_join_next() {
                    tally.count(ended.unwrap_or_else(|error| Err(io::Error::other(error))));
                }
                if members.len() >= self.at_once {
                    continue;
                }
                tally.actions += 1;
                members.spawn(one(Member { folder: self.folder.clone(), number, left: pace.left() }));
                number += 1;
            }
        }
        let end = async {
            while let Some(ended) = members.join_next().await {
                tally.count(ended.unwrap_or_else(|error| Err(io::Error::other(error))));
            }
        };
        // Connections that still wait for the replica are dropped.
        let _ = timeout(Duration::from_secs(1), end).await;
        Ok(())
    }
}
