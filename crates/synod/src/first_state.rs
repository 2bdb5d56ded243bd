//! The state with which a new cluster of a service begins.

use crate::service::{self, Service};
use crate::{Error, Failure, Space, quota};
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use synod_client::snapshot::{self, Header};
use synod_kernel::Seq;
use synod_kernel::descriptor::{Origin, ServiceName};
use synod_state::Past;
use synod_state::map::{MerkleMap, Snapshot};

/// The batch before the first one of a cluster with such a state. A restored cluster has a later one.
pub(crate) const ORIGIN: Seq = Seq::new(1);

/// The state with which a new cluster begins, such as its first administrator. The descriptor has the digest of this
/// state, so every operator signs it.
///
/// ```
/// # use synod::{Context, Counter, FirstState, Service, Space};
/// # struct Tally;
/// # const TOTAL: Counter = Counter::new("total");
/// # impl Service for Tally {
/// #     const NAME: &'static str = "tally/1";
/// #     type Operation = u64;
/// #     type Answer = u64;
/// #     fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 { TOTAL.add(space, number) }
/// # }
/// let first = FirstState::of::<Tally>(|space| _ = TOTAL.add(space, 100))?;
/// assert_eq!(synod::testing::Single::starting_with(Tally, &first).call("ann", 1), Ok(101));
/// # Ok::<(), synod::Failure>(())
/// ```
#[derive(Clone, Debug)]
pub struct FirstState {
    service: ServiceName,
    pub(crate) state: Snapshot,
}

impl FirstState {
    /// The state that `fill` writes. It has to be deterministic, so that each operator can make the same state.
    ///
    /// # Errors
    /// If it writes a key or a value that is too long, or more than the service's quota.
    pub fn of<S: Service>(fill: impl FnOnce(&mut Space<'_>)) -> Result<Self, Failure> {
        let mut map = MerkleMap::new();
        let mut space = Space::in_map(&mut map);
        space.0.set_past(Past { is_checked: true, ..Past::default() });
        fill(&mut space);
        crate::versions::check_limits(&space)?;
        quota::check(&space, S::QUOTA_BYTES)?;
        quota::count(&mut space);
        Ok(Self { service: service::name::<S>(), state: map.seal() })
    }

    /// The digest that the descriptor names, and that a review of the draft shows.
    pub fn digest(&self) -> [u8; 32] {
        self.state.root().0
    }

    /// Writes a new file, which `synod genesis draft --from` takes. Only its owner may read it. In a work tree of
    /// git, the repository is told to ignore it.
    ///
    /// # Errors
    /// If the file exists, or the system refuses.
    pub fn save(&self, path: impl AsRef<Path>) -> Result<(), Error> {
        let path = path.as_ref();
        self.write(path).map_err(|source| Error::FirstState { path: path.to_owned(), source })
    }

    fn write(&self, path: &Path) -> io::Result<()> {
        let about = snapshot::FirstState {
            origin: self.origin(),
            service: Some(self.service.clone()),
            source: format!("the program of {}", self.service),
            old_cluster: None,
        };
        let mut file = create_private(path)?;
        for bytes in snapshot::encode(&Header::First(about), &self.state) {
            file.write_all(&bytes)?;
        }
        file.sync_all()
    }

    pub(crate) fn origin(&self) -> Origin {
        Origin { seq: ORIGIN, state: self.state.root() }
    }

    /// Refuses the state of another service or version.
    pub(crate) fn expect_service(&self, service: &ServiceName) -> Result<(), Error> {
        if self.service == *service {
            return Ok(());
        }
        Err(Error::OtherFirstState { expected: service.to_string(), found: self.service.to_string() })
    }
}

/// Creates a file for stored values, which other users cannot read and git ignores.
pub(crate) fn create_private(path: &Path) -> io::Result<File> {
    synod_folders::git::ignore_file(path)?;
    File::options().write(true).create_new(true).mode(0o600).open(path)
}

#[cfg(all(test, feature = "testing"))]
mod tests;
