//! The memory limit of the control groups of this process.
//!
//! On Linux, containers, services and jobs of a scheduler are control groups. Each group, and each of its ancestors,
//! may have a limit, and the smallest one applies. There are two versions, and a machine may use both; see cgroups(7),
//! and cgroup-v2.rst and cgroup-v1/memory.rst in the documentation of Linux.

use std::fs;
use std::path::{Component, Path, PathBuf};

/// The memory that the control groups of this process allow, in bytes; `None` if there is no limit. For a container or
/// a service it may be far less than the machine has.
pub fn group_memory() -> Option<u64> {
    limit_below(Path::new("/"))
}

/// The same for a system whose files are below `root`.
fn limit_below(root: &Path) -> Option<u64> {
    let read = |path: &str| fs::read_to_string(root.join(path)).ok();
    let (groups, mounts) = (read("proc/self/cgroup")?, read("proc/self/mountinfo")?);
    let groups = groups.lines().filter_map(Group::parse);
    let mounts: Vec<Mount> = mounts.lines().filter_map(Mount::parse).collect();
    let folders = groups.flat_map(|group| {
        let version = group.version;
        let own = mounts.iter().filter(move |mount| mount.version == version);
        own.flat_map(move |mount| mount.folders(&group.path)).map(move |folder| (version, folder))
    });
    folders.filter_map(|(version, folder)| version.limit(&root.join(folder))).min()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Version {
    One,
    Two,
}

impl Version {
    /// The limit of the group with this folder.
    fn limit(self, folder: &Path) -> Option<u64> {
        let read = |file| fs::read_to_string(folder.join(file)).ok();
        match self {
            Self::One => {
                let own = read("memory.limit_in_bytes").and_then(|text| parse_limit(&text));
                // Includes the limits of its ancestors, whose folders a container may not see.
                let all = read("memory.stat").and_then(|text| {
                    parse_limit(text.lines().find_map(|line| line.strip_prefix("hierarchical_memory_limit "))?)
                });
                own.into_iter().chain(all).min()
            }
            // Above `memory.high`, processes are slowed down until they make no progress.
            Self::Two => ["memory.max", "memory.high"].into_iter().filter_map(|file| parse_limit(&read(file)?)).min(),
        }
    }
}

/// Without a limit, the first version has a number larger than any memory, and the second "max".
fn parse_limit(text: &str) -> Option<u64> {
    text.trim().parse().ok().filter(|bytes| *bytes < 1 << 60)
}

/// A group of this process: a line of `/proc/self/cgroup`, `number:controllers:path`.
struct Group {
    version: Version,
    path: String,
}

impl Group {
    fn parse(line: &str) -> Option<Self> {
        let mut parts = line.splitn(3, ':').skip(1);
        let (controllers, path) = (parts.next()?, parts.next()?);
        let version = match controllers {
            "" => Version::Two,
            _ if controllers.split(',').any(|controller| controller == "memory") => Version::One,
            _ => return None,
        };
        Some(Self { version, path: path.to_owned() })
    }
}

/// A mounted hierarchy of groups: a line of `/proc/self/mountinfo`.
struct Mount {
    version: Version,
    /// The group whose folder is mounted at `point`. In a container this may be its own group.
    root: String,
    point: String,
}

impl Mount {
    fn parse(line: &str) -> Option<Self> {
        let (fields, kind) = line.split_once(" - ")?;
        let mut fields = fields.split(' ').skip(3).map(unescaped);
        let (root, point) = (fields.next()?, fields.next()?);
        let mut kind = kind.split(' ');
        let version = match (kind.next()?, kind.nth(1)?) {
            ("cgroup2", _) => Version::Two,
            ("cgroup", options) if options.split(',').any(|option| option == "memory") => Version::One,
            _ => return None,
        };
        Some(Self { version, root, point })
    }

    /// The folders of a group and its ancestors, relative to the root of the file system. If the group is not below
    /// this mount, only the visible folders are returned: in a container, paths are relative to a root of its own, and
    /// may lead outside of it.
    fn folders(&self, group: &str) -> Vec<PathBuf> {
        let below = Path::new(group).strip_prefix(&self.root).unwrap_or(Path::new(""));
        let is_visible = below.components().all(|part| matches!(part, Component::Normal(_)));
        let below = if is_visible { below } else { Path::new("") };
        let point = self.point.trim_start_matches('/');
        below.ancestors().map(|group| Path::new(point).join(group)).collect()
    }
}

/// In this file, spaces, tabs, line ends and backslashes are written in octal.
fn unescaped(text: &str) -> String {
    text.replace("\\040", " ").replace("\\011", "\t").replace("\\012", "\n").replace("\\134", "\\")
}

#[cfg(test)]
mod tests;
