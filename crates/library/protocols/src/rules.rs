//! Declares the rules of a protocol together with their names, so that a campaign can tell which were never applied.

/// An enum of rules, with the names of its variants.
macro_rules! rules {
    ($(#[$about:meta])* pub enum $rule:ident { $($(#[doc = $says:literal])* $name:ident $(($of:ty))?),* $(,)? }) => {
        $(#[$about])*
        pub enum $rule {
            $($(#[doc = $says])* $name $(($of))?),*
        }

        impl $rule {
            /// The names of all rules.
            pub const NAMES: &[&str] = &[$(stringify!($name)),*];

            /// What each rule says, and where its paper says it, in the order of the names.
            pub const EXPLANATIONS: &[&str] = &[$(concat!($($says),*)),*];

            /// The name of this rule.
            pub const fn name(&self) -> &'static str {
                match self {
                    $(Self::$name { .. } => stringify!($name)),*
                }
            }
        }
    };
}

pub(crate) use rules;
