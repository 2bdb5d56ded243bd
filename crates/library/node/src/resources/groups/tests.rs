//! Control groups of a service, of containers in both versions, and of a machine without groups.
#![allow(clippy::unwrap_used)]

use super::*;
use tempfile::TempDir;

/// A file system with these files.
fn system(files: &[(&str, &str)]) -> TempDir {
    let root = TempDir::new().unwrap();
    for (path, text) in files {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    root
}

const TWO: &str = "24 1 0:22 / /proc rw - proc proc rw\n\
                   35 24 0:30 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n";

#[test]
fn the_smallest_limit_of_a_group_and_those_around_it_counts() {
    let files = |own, high, slice| {
        system(&[
            ("proc/self/cgroup", "0::/system.slice/synod.service\n"),
            ("proc/self/mountinfo", TWO),
            ("sys/fs/cgroup/system.slice/synod.service/memory.max", own),
            ("sys/fs/cgroup/system.slice/synod.service/memory.high", high),
            ("sys/fs/cgroup/system.slice/memory.max", slice),
        ])
    };
    for (own, high, slice, limit) in [
        ("314572800\n", "max\n", "max\n", Some(314_572_800)),
        ("314572800\n", "1000\n", "max\n", Some(1000)),
        ("314572800\n", "max\n", "2000\n", Some(2000)),
        ("max\n", "max\n", "max\n", None),
    ] {
        assert_eq!(limit_below(files(own, high, slice).path()), limit, "{own:?} {high:?} {slice:?}");
    }
}

/// In a container, its own group appears as the root. If the container was moved, the path leads outside of that root.
#[test]
fn the_group_of_a_container_is_at_the_root() {
    for path in ["0::/\n", "0::/../other\n", "0::/gone/from/here\n"] {
        let files =
            [("proc/self/cgroup", path), ("proc/self/mountinfo", TWO), ("sys/fs/cgroup/memory.max", "314572800\n")];
        assert_eq!(limit_below(system(&files).path()), Some(314_572_800), "{path:?}");
    }
}

#[test]
fn the_first_version_is_read_where_it_has_the_memory() {
    let mounts = "30 24 0:26 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n\
                  31 24 0:27 /docker/ab /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n\
                  32 24 0:28 /docker/ab /sys/fs/my\\040groups rw master:1 - cgroup cgroup rw,memory\n";
    let no_limit = "9223372036854771712\n";
    let files = |own, all| {
        system(&[
            ("proc/self/cgroup", "5:cpu:/docker/ab\n4:hugetlb,memory:/docker/ab/job:1\n0::/\n"),
            ("proc/self/mountinfo", mounts),
            ("sys/fs/my groups/job:1/memory.limit_in_bytes", own),
            ("sys/fs/my groups/memory.limit_in_bytes", no_limit),
            ("sys/fs/my groups/job:1/memory.stat", all),
        ])
    };
    assert_eq!(limit_below(files("314572800\n", "cache 1\n").path()), Some(314_572_800));
    assert_eq!(limit_below(files(no_limit, "cache 1\n").path()), None);
    let pod = "cache 1\nhierarchical_memory_limit 2000\n";
    assert_eq!(limit_below(files("314572800\n", pod).path()), Some(2000), "a limit around what can be seen");
}

#[test]
fn a_system_without_groups_has_no_limit() {
    assert_eq!(limit_below(system(&[]).path()), None);
    let strange = [("proc/self/cgroup", "0\n::\n\n"), ("proc/self/mountinfo", "1 2 3 - x\n - \n\n")];
    assert_eq!(limit_below(system(&strange).path()), None);
}
