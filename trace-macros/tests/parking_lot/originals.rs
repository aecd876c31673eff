//! Checks that the tracked `parking_lot` types are drop-in replacements.
//!
//! One program that calls every method is compiled against both the original and the tracked types, and must behave the
//! same. Without the `record` feature, the tracked types must also be no larger than the originals.

/// Defines a module that runs the test program with these imports. Each needs its own statics.
macro_rules! program {
    ($name:ident of $($from:tt)*) => {
        mod $name {
            use $($from)*::*;
            include!("program.rs");

            /// Returns the program's observations.
            pub(crate) fn run() -> Vec<Vec<String>> {
                vec![mutexes(), guards(), rw_locks(), upgrades(), re_entrant(), conditions(), initialisations()]
            }
        }
    };
}

program!(original of ::parking_lot);
program!(tracked of peerscope::parking_lot);

#[test]
fn a_program_does_the_same_with_either() {
    assert_eq!(original::run(), tracked::run());
}

#[cfg(feature = "record")]
#[allow(dead_code, reason = "sizes do not change by recording")]
mod while_it_is_recorded {
    program!(original of ::parking_lot);
    program!(recorded of peerscope::parking_lot);

    #[test]
    fn a_program_does_the_same() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        peerscope::Builder::new(folder.path().join("trace.pscope")).start().expect("a trace begins");
        assert_eq!(original::run(), recorded::run());
    }
}

/// Every lock and guard is as large as its original.
#[cfg(not(feature = "record"))]
#[test]
fn nothing_is_larger_without_the_feature() {
    assert_eq!(original::sizes(), tracked::sizes());
}

/// With the feature the locks must be larger, or the test above would prove nothing. Guards keep their size.
#[cfg(feature = "record")]
#[test]
fn locks_are_larger_with_the_feature() {
    for (before, after) in original::sizes().into_iter().zip(tracked::sizes()) {
        assert_eq!(after.1 > before.1, !before.0.ends_with("Guard"), "{before:?} {after:?}");
    }
}
