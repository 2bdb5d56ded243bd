//! Reads sizes as people write them, in the manual's form and in that of Kubernetes.

/// What to tell somebody whose size cannot be read.
pub const SIZE_FORMS: &str = "write a size like 512MiB, 64GiB or 1.5TiB; Kubernetes' 512Mi, 64Gi and 64G work, too";

/// The prefixes of the units, each of which is 1000 or 1024 times the one before.
const PREFIXES: [char; 5] = ['K', 'M', 'G', 'T', 'P'];
/// Digits after the point, at most. With more, the arithmetic could overflow.
const DECIMALS_MAX: usize = 9;

/// The bytes of a size such as `256`, `64KiB`, `1.5Gi`, `64G` or `64GB`. A fraction of a byte is rounded up.
///
/// An `i` makes a unit binary, and every other unit is decimal. Capitals matter, because Kubernetes' `m` is a
/// thousandth.
pub fn parse_size(text: &str) -> Option<u64> {
    let end = text.find(|letter: char| !letter.is_ascii_digit() && !".+".contains(letter)).unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let unit_bytes = u128::from(bytes_of(unit.trim_start())?);
    let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
    if whole.is_empty() || decimals.len() > DECIMALS_MAX || (unit_bytes == 1 && number.contains('.')) {
        return None;
    }
    let digits: u128 = format!("{whole}{decimals}").parse().ok()?;
    let divisor = 10_u128.pow(u32::try_from(decimals.len()).ok()?);
    u64::try_from(digits.checked_mul(unit_bytes)?.div_ceil(divisor)).ok()
}

fn bytes_of(unit: &str) -> Option<u64> {
    let unit = unit.strip_suffix('B').unwrap_or(unit);
    match unit {
        "" => return Some(1),
        "k" => return Some(1000),
        _ => {}
    }
    let (prefix, base) = unit.strip_suffix('i').map_or((unit, 1000_u64), |prefix| (prefix, 1024));
    let (power, _) = (1..).zip(PREFIXES).find(|(_, known)| prefix.chars().eq([*known]))?;
    Some(base.pow(power))
}

#[cfg(test)]
mod tests;
