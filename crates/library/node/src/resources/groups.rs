//! The memory limit of the control groups of this process.
//!
//! On Linux, containers, services and jobs of a scheduler are control groups. Each group, and each of its ancestors,
//! may have a limit, and the smallest one applies. There are two versions, and a machine may use both; see cgroups(7),
//! and cgroup-v2.rst and cgroup-v1/memory.rst in the documentation of Linux. procfs tells the groups and their mounts,
//! but not their limits, which lie outside `/proc`.

use procfs_core::process::{MountInfo, MountInfos};
use procfs_core::{FromRead, ProcessCGroup, ProcessCGroups};
use std::fs;
use std::path::{Component, Path, PathBuf};

/// The memory that the control groups of this process allow, in bytes; `None` if there is no limit. For a container or
/// a service it may be far less than the machine has.
pub fn group_memory() -> Option<u64> {
    limit_below(Path::new("/"))
}

/// The same for a system whose files are below `root`.
fn limit_below(root: &Path) -> Option<u64> {
    let groups = ProcessCGroups::from_file(root.join("proc/self/cgroup")).ok()?;
    let mounts = MountInfos::from_file(root.join("proc/self/mountinfo")).ok()?;
    let mut limits = Vec::new();
    for group in &groups {
        let Some(version) = Version::of_group(group) else { continue };
        for mount in mounts.iter().filter(|mount| Version::of_mount(mount) == Some(version)) {
            let folders = folders(mount, &group.pathname);
            limits.extend(folders.iter().filter_map(|folder| version.limit(&root.join(folder))));
        }
    }
    limits.into_iter().min()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Version {
    One,
    Two,
}

impl Version {
    /// `None` if the group cannot limit memory.
    fn of_group(group: &ProcessCGroup) -> Option<Self> {
        match &group.controllers[..] {
            [] => Some(Self::Two),
            controllers if controllers.iter().any(|controller| controller == "memory") => Some(Self::One),
            _ => None,
        }
    }

    /// `None` if the mount has no groups that can limit memory.
    fn of_mount(mount: &MountInfo) -> Option<Self> {
        match mount.fs_type.as_str() {
            "cgroup2" => Some(Self::Two),
            "cgroup" if mount.super_options.contains_key("memory") => Some(Self::One),
            _ => None,
        }
    }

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

/// The folders of a group and its ancestors, relative to the root of the file system. If the group is not below this
/// mount, only the visible folders are returned: in a container, paths are relative to a root of its own, and may lead
/// outside of it.
fn folders(mount: &MountInfo, group: &str) -> Vec<PathBuf> {
    let below = Path::new(group).strip_prefix(unescaped(&mount.root)).unwrap_or(Path::new(""));
    let is_visible = below.components().all(|part| matches!(part, Component::Normal(_)));
    let below = if is_visible { below } else { Path::new("") };
    let point = unescaped(&mount.mount_point.to_string_lossy());
    below.ancestors().map(|group| Path::new(point.trim_start_matches('/')).join(group)).collect()
}

/// The paths of a mount have spaces, tabs, line ends and backslashes in octal, and procfs leaves them so.
fn unescaped(text: &str) -> String {
    text.replace("\\040", " ").replace("\\011", "\t").replace("\\012", "\n").replace("\\134", "\\")
}

#[cfg(test)]
mod tests;
