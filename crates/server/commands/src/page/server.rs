//! Offers a page on loopback, to the browser of this machine alone.
//!
//! Any site that the user visits can make that browser send requests here. So a request has to name this server as its
//! host, which defeats DNS rebinding, and must not come from a page of another origin.

use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::header::{HOST, HeaderMap, ORIGIN};
use hyper::http::request::Parts;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::convert::Infallible;
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Connections that are served at once; a further one replaces the oldest, so that nobody can hold them all.
const CONNECTIONS_MAX: usize = 32;
/// How long a connection stays in any case, so that it can get its answer.
const GRACE: Duration = Duration::from_millis(250);
/// Runs that are simulated or searched at once; further ones wait.
const RUNS_MAX: usize = 2;
/// Bytes of a script or a trace, at most.
const SCRIPT_BYTES_MAX: usize = 8 << 20;
/// Bytes of the body of a request to a site without runs, at most.
const BODY_BYTES_MAX: usize = 8 << 10;
/// How long a request may take to arrive, and how long a connection may last.
const ARRIVAL_MAX: Duration = Duration::from_secs(10);
const CONNECTION_MAX: Duration = Duration::from_secs(120);
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The real cluster that a page shows. Its methods may block.
pub trait Source: Send + Sync + 'static {
    /// What is known of the cluster now. `secret` is from the address of the page, and may be wrong or empty.
    fn report(&self, secret: &str) -> Value;

    /// Carries out a command of the page, and says what came of it. None if the page may change nothing.
    fn command(&self, _line: &str) -> Option<String> {
        None
    }
}

/// Makes the runs that the laboratory's page draws, as JSON. Its methods may block.
pub trait Runs: Send + Sync + 'static {
    /// The run of a script or a trace.
    ///
    /// # Errors
    /// What is wrong with the text, as a sentence.
    fn of_text(&self, text: &str) -> Result<String, String>;

    /// The run with this name, if there is such a run.
    fn named(&self, name: &str) -> Option<String>;
}

/// What a server offers.
#[derive(Clone)]
pub struct Site {
    /// The HTML at `/`.
    pub page: String,
    /// What answers at `/cluster`.
    pub source: Option<Arc<dyn Source>>,
    /// What answers at `/run`.
    pub runs: Option<Arc<dyn Runs>>,
}

/// A server that listens, and has yet to be run.
pub struct Server {
    listener: TcpListener,
    router: Arc<Router>,
}

struct Router {
    /// The hosts by which a browser on this machine names the server.
    hosts: [String; 2],
    site: Site,
    turns: Arc<Semaphore>,
}

type Answer = Response<String>;

impl Server {
    /// Listens on a port of 127.0.0.1; with 0 on any free one.
    ///
    /// # Errors
    /// If the port is taken.
    pub async fn bind(port: u16, site: Site) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
        let port = listener.local_addr()?.port();
        let hosts = ["127.0.0.1", "localhost"].map(|host| format!("{host}:{port}"));
        let router = Router { hosts, site, turns: Arc::new(Semaphore::new(RUNS_MAX)) };
        Ok(Self { listener, router: Arc::new(router) })
    }

    /// Where a browser finds the page.
    pub fn url(&self) -> String {
        format!("http://{}/", self.router.hosts[0])
    }

    /// Serves until this future is dropped.
    pub async fn run(self) -> Infallible {
        let mut connections = JoinSet::new();
        let mut by_age: VecDeque<(Instant, AbortHandle)> = VecDeque::new();
        loop {
            let Ok((socket, _)) = self.listener.accept().await else {
                sleep(ACCEPT_PAUSE).await;
                continue;
            };
            while connections.try_join_next().is_some() {}
            by_age.retain(|(_, task)| !task.is_finished());
            if by_age.len() >= CONNECTIONS_MAX
                && let Some((opened, oldest)) = by_age.front()
                && timeout_at(*opened + GRACE, connections.join_next()).await.is_err()
            {
                oldest.abort();
                connections.join_next().await;
            }
            let task = connections.spawn(timeout(CONNECTION_MAX, serve(socket, self.router.clone())));
            by_age.push_back((Instant::now(), task));
        }
    }
}

async fn serve(socket: TcpStream, router: Arc<Router>) {
    let service = service_fn(|request| async { Ok::<_, Infallible>(router.clone().answer(request).await) });
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(ARRIVAL_MAX).keep_alive(false).max_buf_size(64 << 10);
    // A browser that has left needs no answer.
    let _ = http.serve_connection(TokioIo::new(socket), service).await;
}

impl Router {
    async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Answer {
        if !self.is_own(request.headers()) {
            return refusal(403, &format!("this server answers only its own page, at http://{}/", self.hosts[0]));
        }
        let (head, body) = request.into_parts();
        let (bytes_max, too_long) = match self.site.runs {
            Some(_) => (SCRIPT_BYTES_MAX, "a script or a trace has at most 8 MiB; shorten it"),
            None => (BODY_BYTES_MAX, "a request has at most 8 KiB"),
        };
        let body = match timeout(ARRIVAL_MAX, Limited::new(body, bytes_max).collect()).await {
            Ok(Ok(body)) => body.to_bytes(),
            Ok(Err(_)) | Err(_) => return refusal(413, too_long),
        };
        let path = head.uri.path();
        let Ok(body) = String::from_utf8(body.to_vec()) else { return refusal(400, "the file is not text in UTF-8") };
        if head.method == Method::GET && path == "/" {
            return response(200, "text/html", self.site.page.clone());
        }
        let turn = if path.starts_with("/run") { self.turns.clone().acquire_owned().await.ok() } else { None };
        let work = move || (self.work(&head, &body), turn).0;
        spawn_blocking(work).await.unwrap_or_else(|_| refusal(500, "this is a defect of synod; see its terminal"))
    }

    fn is_own(&self, headers: &HeaderMap) -> bool {
        let host = self.hosts.iter().find(|host| headers.get(HOST).is_some_and(|named| named == host.as_str()));
        // Browsers send no origin with an image or a link, but say whose page it is on.
        let is_embedded = headers.get("sec-fetch-site").is_some_and(|site| site != "same-origin" && site != "none")
            && headers.get("sec-fetch-dest").is_none_or(|destination| destination != "document");
        host.is_some_and(|host| headers.get(ORIGIN).is_none_or(|origin| *origin == format!("http://{host}")))
            && !is_embedded
    }

    fn work(&self, head: &Parts, body: &str) -> Answer {
        let Site { source, runs, .. } = &self.site;
        let path = head.uri.path();
        let secret = head.headers.get("synod-secret").and_then(|value| value.to_str().ok()).unwrap_or_default();
        let found = match (&head.method, path, path.strip_prefix("/run/")) {
            (&Method::POST, "/run", _) => match runs.as_ref().map(|runs| runs.of_text(body)).transpose() {
                Ok(run) => run,
                Err(why) => return refusal(422, &why),
            },
            (&Method::GET, _, Some(name)) => runs.as_ref().and_then(|runs| runs.named(name)),
            (&Method::GET, "/cluster", _) => source.as_ref().map(|source| source.report(secret).to_string()),
            (&Method::POST, "/cluster", _) => match source.as_ref().and_then(|source| source.command(body)) {
                Some(said) => Some(json!(said).to_string()),
                None => return refusal(405, "this page can change nothing"),
            },
            _ => None,
        };
        found.map_or_else(
            || refusal(404, "there is no such run or page"),
            |json| response(200, "application/json", json),
        )
    }
}

fn refusal(code: u16, why: &str) -> Answer {
    response(code, "text/plain", why.to_owned())
}

fn response(code: u16, kind: &str, body: String) -> Answer {
    let headers = Response::builder()
        .status(code)
        .header("content-type", format!("{kind}; charset=utf-8"))
        .header("content-security-policy", "frame-ancestors 'none'")
        .header("x-content-type-options", "nosniff")
        .header("cache-control", "no-store");
    headers.body(body).expect("the code and the headers are valid")
}

#[cfg(test)]
mod tests;
