//! Puts a page together as one file, which works from a server and from a disk alike.
//!
//! Browsers load no modules from a disk, so the modules are joined in the order of their dependencies, without their
//! imports. The content security policy admits that one script and the one style sheet by their digests.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use sha2::{Digest, Sha256};

/// The modules that every page has.
const MODULES: &[&str] = &[
    include_str!("../../assets/dom.js"),
    include_str!("../../assets/ask.js"),
    include_str!("../../assets/cluster-trust.js"),
    include_str!("../../assets/cluster-map.js"),
    include_str!("../../assets/cluster-charts.js"),
    include_str!("../../assets/cluster-replicas.js"),
    include_str!("../../assets/cluster-decisions.js"),
    include_str!("../../assets/cluster-store.js"),
    include_str!("../../assets/cluster.js"),
];
const COLOURS: &str = include_str!("../../assets/colours.css");
const STYLE: &str = concat!(include_str!("../../assets/base.css"), include_str!("../../assets/cluster.css"));

/// What a page adds to the scripts and styles that draw a cluster. Nothing here is escaped.
#[derive(Clone, Copy, Debug, Default)]
pub struct Document<'a> {
    /// The texts of further modules, in the order of their dependencies.
    pub modules: &'a [&'a str],
    /// Rules that directly follow the colours, so that an exported picture can take both along.
    pub picture_style: &'a str,
    /// Rules that follow all others.
    pub style: &'a str,
    /// Markup with the data that the script needs at its start.
    pub before_script: &'a str,
    /// Markup with data that may still be loading while the script runs.
    pub after_script: &'a str,
    /// Whether the script may start a worker with WebAssembly.
    pub runs_webassembly: bool,
}

/// The page of `status --web`.
pub fn status_page() -> String {
    Document { modules: &[include_str!("../../assets/status.js")], ..Document::default() }.to_html()
}

impl Document<'_> {
    /// The whole file.
    pub fn to_html(&self) -> String {
        let Self { before_script, after_script, .. } = self;
        let script = self.script();
        let style = [COLOURS, self.picture_style, STYLE, self.style].concat();
        let [of_script, of_style] = [&script, &style].map(|text| BASE64_STANDARD.encode(Sha256::digest(text)));
        let for_worker = if self.runs_webassembly { " 'wasm-unsafe-eval'; worker-src blob:" } else { "" };
        format!(
            "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
             <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; \
             script-src 'sha256-{of_script}'{for_worker}; style-src 'sha256-{of_style}'; \
             connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <link rel=\"icon\" href=\"data:,\">\n<title>synod</title>\n<style>{style}</style>\n</head>\n<body>\n\
             <noscript>This page needs JavaScript.</noscript>\n\
             {before_script}<script type=\"module\" async>{script}</script>\n{after_script}</body>\n</html>\n"
        )
    }

    fn script(&self) -> String {
        let mut is_import = false;
        let lines = MODULES.iter().chain(self.modules).flat_map(|module| module.lines()).filter(|line| {
            let is_left_out = is_import || line.starts_with("import ") || line.starts_with("export * from ");
            is_import = is_left_out && !line.ends_with(';');
            !is_left_out
        });
        lines.map(|line| line.strip_prefix("export ").unwrap_or(line)).collect::<Vec<_>>().join("\n")
    }
}
