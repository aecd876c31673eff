//! Checks that the tracked `sync` and `thread` types are drop-in replacements for those of `std`.
//!
//! One program that calls every method is compiled against both, and must behave the same. Without the `record`
//! feature, the tracked types must also be no larger than the originals.

/// Defines a module that runs the test program with a crate's `sync` and `thread`. Each needs its own statics.
macro_rules! program {
    ($name:ident of $from:ident) => {
        mod $name {
            use $from::{sync, thread};
            include!("atomics.rs");
            include!("program.rs");

            /// Returns the program's observations.
            pub(crate) fn run() -> Vec<Vec<String>> {
                are_shared_as_before();
                vec![locks(), conditions(), channels(), meetings(), initialisations(), threads(), atomics()]
            }
        }
    };
}

program!(original of std);
program!(tracked of peerscope);

#[test]
fn a_program_does_the_same_with_either() {
    assert_eq!(original::run(), tracked::run());
}

#[cfg(feature = "record")]
#[allow(dead_code, reason = "sizes do not change by recording")]
mod while_it_is_recorded {
    program!(original of std);
    program!(recorded of peerscope);

    #[test]
    fn a_program_does_the_same() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        peerscope::Builder::new(folder.path().join("trace.pscope")).start().expect("a trace begins");
        assert_eq!(original::run(), recorded::run());
    }
}

/// Every primitive, guard and handle is as large as its original.
#[cfg(not(feature = "record"))]
#[test]
fn nothing_is_larger_without_the_feature() {
    assert_eq!(original::sizes(), tracked::sizes());
}

/// With the feature the sizes must differ. Otherwise the test above would prove nothing.
#[cfg(feature = "record")]
#[test]
fn primitives_are_larger_with_the_feature() {
    let (original, tracked) = (original::sizes(), tracked::sizes());
    for (before, after) in original.into_iter().zip(tracked) {
        assert!(after.1 > before.1 || ["Scope", "Thread"].contains(&after.0), "{before:?} {after:?}");
    }
}
