//! Routes the replies of each client session to the right connections.
//!
//! Programs that share a client's key have a session each, and each program needs the replies of its own session. A
//! client announces on each connection which session it is for; replies of sessions that were not announced go to the
//! client's newest connection. Connections are authenticated, so only the client itself can announce its sessions, and
//! a false announcement harms nobody else.
//!
//! For each connection the last [`SESSIONS_MAX`] sessions are remembered, as long as it is up.

use super::connection::Origin;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use synod_kernel::{Address, ClientId, SessionId};

/// Sessions remembered for one connection, at most.
const SESSIONS_MAX: usize = 64;
/// Connections that receive the replies of one session, at most; each of them gets all replies. Two, because one may be
/// half open.
const CONNECTIONS_MAX: usize = 2;

/// A connection, and the sessions whose replies it receives, newest last.
#[derive(Debug)]
struct Route {
    origin: Arc<Origin>,
    sessions: VecDeque<SessionId>,
}

/// The routes of all clients: at most one for each established connection.
#[derive(Debug, Default)]
pub(super) struct Routes {
    clients: BTreeMap<ClientId, Vec<Route>>,
}

impl Routes {
    /// A client has announced that a connection receives the replies of a session. Must not be called for replicas.
    pub(super) fn add(&mut self, origin: &Arc<Origin>, session: SessionId) {
        let Address::Client(client) = origin.peer else { return };
        let routes = self.clients.entry(client).or_default();
        let known = routes.iter().position(|route| Arc::ptr_eq(&route.origin, origin));
        let position = known.unwrap_or_else(|| {
            routes.push(Route { origin: origin.clone(), sessions: VecDeque::new() });
            routes.len() - 1
        });
        let sessions = &mut routes[position].sessions;
        sessions.retain(|known| *known != session);
        sessions.push_back(session);
        if sessions.len() > SESSIONS_MAX {
            sessions.pop_front();
        }
        let takes = |route: &&mut Route| !Arc::ptr_eq(&route.origin, origin) && route.sessions.contains(&session);
        let mut others: Vec<_> = routes.iter_mut().filter(takes).collect();
        if others.len() >= CONNECTIONS_MAX {
            others[0].sessions.retain(|known| *known != session);
        }
    }

    /// Removes a connection that has ended.
    pub(super) fn remove(&mut self, origin: &Arc<Origin>) {
        let Address::Client(client) = origin.peer else { return };
        if let Some(routes) = self.clients.get_mut(&client) {
            routes.retain(|route| !Arc::ptr_eq(&route.origin, origin));
            if routes.is_empty() {
                self.clients.remove(&client);
            }
        }
    }

    /// The connections that were announced for a session.
    pub(super) fn of(&self, client: ClientId, session: SessionId) -> impl Iterator<Item = &Arc<Origin>> {
        let routes = self.clients.get(&client).into_iter().flatten();
        routes.filter(move |route| route.sessions.contains(&session)).map(|route| &route.origin)
    }
}

#[cfg(test)]
mod tests;
