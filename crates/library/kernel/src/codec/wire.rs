//! One macro writes the encoders and decoders of structs and enums.

/// Implements [`Encode`](crate::Encode) and [`Decode`](crate::Decode): a struct's fields in order, or an enum's tag and
/// then the fields of that variant.
///
/// ```
/// # use synod_kernel::{Encode, Malformed, Seq};
/// struct Span {
///     first: Seq,
///     last: Seq,
///     open: Vec<Seq>,
/// }
/// synod_kernel::wire!(struct Span in scope {
///     first,
///     last => ascending(first, last),
///     open: list("open slots", scope.windows(1)),
/// });
///
/// enum Message {
///     Nothing,
///     Span(Span),
///     Count { of: u8 },
/// }
/// synod_kernel::wire!(enum Message("message") { 1 => Nothing, 2 => Span(span), 3 => Count { of } });
///
/// fn ascending(first: Seq, last: Seq) -> Result<(), Malformed> {
///     if first < last { Ok(()) } else { Err(Malformed::OutOfOrder { what: "ends of a span" }) }
/// }
/// assert_eq!(Message::Count { of: 7 }.to_bytes(), [3, 7]);
/// ```
///
/// A field is encoded as its type is, or
/// * `list("what", most)`: a list of at most so many items;
/// * `bytes("what", most)`, `optional_bytes("what", most)`: at most so many bytes;
/// * `with(write, read)`: by these two functions.
///
/// `field => check` fails with the error of `check` as soon as the field is read. `in scope` names the
/// [`Scope`](crate::Scope) that it is read in. A struct may end in `=> expression` that makes it of its fields, as a
/// `Result`. The word in front of an enum's variants is what
/// [`Malformed::UnknownTag`](crate::Malformed::UnknownTag) calls it.
///
/// It is for synod's own crates, and may change with them.
#[macro_export]
macro_rules! wire {
    (struct $name:ident $(in $scope:ident)?
        $(( $($element:ident $(: $kind:ident ($($how:expr),+))? $(=> $check:expr)?),+ ))?
        $({ $($field:ident $(: $field_kind:ident ($($field_how:expr),+))? $(=> $field_check:expr)?),+ $(,)? })?
        $(=> $made:expr)?
    ) => {
        impl $crate::Encode for $name {
            fn encode(&self, writer: &mut $crate::Writer) {
                let Self $(($($element),+))? $({ $($field),+ })? = self;
                $($($crate::wire!(@write writer, $element $(, $kind ($($how),+))?);)+)?
                $($($crate::wire!(@write writer, $field $(, $field_kind ($($field_how),+))?);)+)?
            }
        }
        impl $crate::Decode for $name {
            fn decode(reader: &mut $crate::Reader<'_>) -> Result<Self, $crate::Malformed> {
                $(let $scope = *reader.scope();)?
                $($(
                    let $element = $crate::wire!(@read reader $(, $kind ($($how),+))?);
                    $($check?;)?
                )+)?
                $($(
                    let $field = $crate::wire!(@read reader $(, $field_kind ($($field_how),+))?);
                    $($field_check?;)?
                )+)?
                $crate::wire!(@make Self $(($($element),+))? $({ $($field),+ })? $(, $made)?)
            }
        }
    };
    (enum $name:ident ($what:literal) $(in $scope:ident)? { $(
        $tag:literal => $variant:ident
        $(( $($element:ident $(: $kind:ident ($($how:expr),+))? $(=> $check:expr)?),+ ))?
        $({ $($field:ident $(: $field_kind:ident ($($field_how:expr),+))? $(=> $field_check:expr)?),+ $(,)? })?
    ),+ $(,)? }) => {
        impl $crate::Encode for $name {
            fn encode(&self, writer: &mut $crate::Writer) {
                match self { $(
                    Self::$variant $(($($element),+))? $({ $($field),+ })? => {
                        writer.raw(&[$tag]);
                        $($($crate::wire!(@write writer, $element $(, $kind ($($how),+))?);)+)?
                        $($($crate::wire!(@write writer, $field $(, $field_kind ($($field_how),+))?);)+)?
                    }
                )+ }
            }
        }
        impl $crate::Decode for $name {
            fn decode(reader: &mut $crate::Reader<'_>) -> Result<Self, $crate::Malformed> {
                $(let $scope = *reader.scope();)?
                match <u8 as $crate::Decode>::decode(reader)? {
                    $($tag => {
                        $($(
                            let $element = $crate::wire!(@read reader $(, $kind ($($how),+))?);
                            $($check?;)?
                        )+)?
                        $($(
                            let $field = $crate::wire!(@read reader $(, $field_kind ($($field_how),+))?);
                            $($field_check?;)?
                        )+)?
                        Ok(Self::$variant $(($($element),+))? $({ $($field),+ })?)
                    })+
                    tag => Err($crate::Malformed::UnknownTag { what: $what, tag }),
                }
            }
        }
    };
    (@make $default:expr) => { Ok($default) };
    (@make $default:expr, $made:expr) => { $made };
    (@write $writer:ident, $field:ident) => { $crate::Encode::encode($field, $writer) };
    (@write $writer:ident, $field:ident, list($what:expr, $most:expr)) => { $writer.list($field.iter()) };
    (@write $writer:ident, $field:ident, bytes($what:expr, $most:expr)) => { $writer.bytes($field) };
    (@write $writer:ident, $field:ident, optional_bytes($what:expr, $most:expr)) => {
        $crate::Encode::encode(&$field.is_some(), $writer);
        if let Some(bytes) = $field {
            $writer.bytes(bytes);
        }
    };
    (@write $writer:ident, $field:ident, with($write:expr, $read:expr)) => { $write($field, $writer) };
    (@read $reader:ident) => { $crate::Decode::decode($reader)? };
    (@read $reader:ident, list($what:expr, $most:expr)) => { $reader.list($what, $most)? };
    (@read $reader:ident, bytes($what:expr, $most:expr)) => { $reader.bytes($what, $most)? };
    (@read $reader:ident, optional_bytes($what:expr, $most:expr)) => {
        if <bool as $crate::Decode>::decode($reader)? { Some($reader.bytes($what, $most)?) } else { None }
    };
    (@read $reader:ident, with($write:expr, $read:expr)) => { $read($reader)? };
}
