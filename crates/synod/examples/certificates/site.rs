//! Serves the page, which any web server could do, and plays two gateways that lie.

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::header::CONTENT_TYPE;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use std::error::Error;
use std::sync::Arc;
use std::{fs, io};
use synod::Receipt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// The forger calls the certificate of this holder valid.
pub(crate) const FORGED_HOLDER: &str = "shop.example";
const PACKAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../clients/js");
const BODY_BYTES_MAX: usize = 4096;

type Failure = Box<dyn Error + Send + Sync>;

pub(crate) struct Site {
    trust_file: Bytes,
    old_receipt: Receipt,
    gateway: String,
    script: Bytes,
    module: Bytes,
}

impl Site {
    pub(crate) fn new(trust_file: Vec<u8>, old_receipt: Receipt, gateway: &str) -> Result<Self, String> {
        let read = |name: &str| {
            let missing = |why| format!("cannot read clients/js/{name}: {why}; run `cargo xtask certificates`");
            fs::read(format!("{PACKAGE}/{name}")).map(Bytes::from).map_err(missing)
        };
        Ok(Self {
            trust_file: trust_file.into(),
            old_receipt,
            gateway: gateway.to_owned(),
            script: read("index.js")?,
            module: read("verifier.wasm")?,
        })
    }

    pub(crate) async fn serve(self, listener: TcpListener) -> io::Result<()> {
        let site = Arc::new(self);
        loop {
            let (socket, _) = listener.accept().await?;
            let site = site.clone();
            let service = service_fn(move |request| site.clone().answer(request));
            tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(socket), service));
        }
    }

    async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Result<Response<Full<Bytes>>, Failure> {
        let binary = "application/octet-stream";
        let (kind, body) = match request.uri().path() {
            "/" => ("text/html", include_str!("page/index.html").into()),
            "/page.js" => ("text/javascript", include_str!("page/page.js").into()),
            "/synod-verifier/index.js" => ("text/javascript", self.script.clone()),
            "/synod-verifier/verifier.wasm" => ("application/wasm", self.module.clone()),
            "/registry.trust" => (binary, self.trust_file.clone()),
            "/gateway.txt" => ("text/plain", format!("http://{}", self.gateway).into()),
            "/replaying/v1/receipt" => (binary, Bytes::copy_from_slice(self.old_receipt.as_bytes())),
            "/forging/v1/receipt" => (binary, self.forge(request.into_body()).await?),
            _ => return Ok(Response::builder().status(StatusCode::NOT_FOUND).body(Full::default())?),
        };
        Ok(Response::builder().header(CONTENT_TYPE, kind).body(Full::new(body))?)
    }

    /// Gets the true receipt, and changes the status in it to `Valid`.
    async fn forge(&self, body: Incoming) -> Result<Bytes, Failure> {
        let request = Limited::new(body, BODY_BYTES_MAX).collect().await?.to_bytes();
        let mut gateway = TcpStream::connect(&self.gateway).await?;
        let head = format!("POST /v1/receipt HTTP/1.0\r\nContent-Length: {}\r\n\r\n", request.len());
        gateway.write_all(&[head.as_bytes(), &request].concat()).await?;
        let mut response = Vec::new();
        gateway.read_to_end(&mut response).await?;
        let mut receipt = response.split_off(position_after(&response, "\r\n\r\n").ok_or("no response")?);
        if let Some(status) = position_after(&receipt, FORGED_HOLDER) {
            receipt[status] = crate::Status::Valid as u8;
        }
        Ok(receipt.into())
    }
}

fn position_after(bytes: &[u8], text: &str) -> Option<usize> {
    Some(bytes.windows(text.len()).position(|window| window == text.as_bytes())? + text.len())
}
