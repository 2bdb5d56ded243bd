//! Reads sizes as people write them, in the manual's form and in that of Kubernetes.

use bytesize::ByteSize;

/// What to tell somebody whose size cannot be read.
pub const SIZE_FORMS: &str = "write a size like 512MiB, 64GiB or 1.5TiB; Kubernetes' 512Mi, 64Gi and 64G work, too";

/// The bytes of a size such as `256`, `64KiB`, `1.5Gi`, `64G` or `64GB`. A fraction of a byte is dropped.
///
/// An `i` makes a unit binary, and every other unit is decimal. Capitals do not matter.
pub fn parse_size(text: &str) -> Option<u64> {
    let ByteSize(bytes) = text.parse().ok()?;
    // Whoever writes a fraction of single bytes has forgotten the unit.
    let lacks_unit = text.contains('.') && text.trim_end_matches(['B', 'b', ' ']).parse::<f64>().is_ok();
    // The library gives the largest number for every size that is too large.
    (!lacks_unit && bytes < u64::MAX).then_some(bytes)
}

#[cfg(test)]
mod tests;
