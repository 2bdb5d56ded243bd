//! Numbers in groups of seven bits, the lowest first. The highest bit of a byte says that another follows.

use synod_kernel::{Malformed, Reader, Writer};

pub(crate) const TOO_LARGE: Malformed = Malformed::Inconsistent("a number is too large");

pub(crate) fn write_number(number: i64, writer: &mut Writer) {
    let mut rest = number.cast_unsigned();
    while rest >= 0x80 {
        writer.raw(&[rest.to_le_bytes()[0] | 0x80]);
        rest >>= 7;
    }
    writer.raw(&rest.to_le_bytes()[..1]);
}

pub(crate) fn write_length(length: usize, writer: &mut Writer) {
    write_number(i64::try_from(length).expect("lengths are bounded"), writer);
}

pub(crate) fn read_number(reader: &mut Reader<'_>) -> Result<i64, Malformed> {
    number_from(|| reader.array().map(|[byte]| byte))
}

/// Reads a number from the bytes that `next` returns.
#[inline]
pub(crate) fn number_from(mut next: impl FnMut() -> Result<u8, Malformed>) -> Result<i64, Malformed> {
    let mut number = 0_u64;
    for shift in (0..64).step_by(7) {
        let byte = next()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(number.cast_signed());
        }
    }
    Err(TOO_LARGE)
}

/// A number as a length of at most `most`.
#[inline]
pub(crate) fn length_within(number: i64, most: usize) -> Result<usize, Malformed> {
    usize::try_from(number).ok().filter(|length| *length <= most).ok_or(TOO_LARGE)
}
