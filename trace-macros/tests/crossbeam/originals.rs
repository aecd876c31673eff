//! Checks that the tracked `crossbeam` types are drop-in replacements. One program is compiled against both the
//! original and the tracked types, and must behave the same.
//!
//! Without the `record` feature there is nothing to compare, because the modules re-export the originals.

/// Defines a module that runs the test program with these imports.
macro_rules! program {
    ($name:ident of $channel:path, $sync:path, $thread:path) => {
        mod $name {
            use $channel as channel;
            use $sync as sync;
            use $thread as thread;
            include!("program.rs");

            /// Returns the program's observations.
            pub(crate) fn run() -> Vec<Vec<String>> {
                vec![queues(), limits(), clocks(), selects(), selects_by_hand(), groups(), scopes()]
            }
        }
    };
}

program!(original of ::crossbeam_channel, ::crossbeam_utils::sync, ::crossbeam_utils::thread);
program!(tracked of peerscope::crossbeam::channel, peerscope::crossbeam::sync, peerscope::crossbeam::thread);

#[test]
fn a_program_does_the_same_with_either() {
    assert_eq!(original::run(), tracked::run());
}

#[cfg(feature = "record")]
mod while_it_is_recorded {
    program!(original of ::crossbeam_channel, ::crossbeam_utils::sync, ::crossbeam_utils::thread);
    program!(recorded of peerscope::crossbeam::channel, peerscope::crossbeam::sync, peerscope::crossbeam::thread);

    #[test]
    fn a_program_does_the_same() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        peerscope::Builder::new(folder.path().join("trace.pscope")).start().expect("a trace begins");
        assert_eq!(original::run(), recorded::run());
    }
}

#[cfg(not(feature = "record"))]
#[test]
fn without_the_feature_they_are_the_originals() {
    use std::any::TypeId;
    let tracked = TypeId::of::<peerscope::crossbeam::channel::Receiver<u32>>();
    assert_eq!(tracked, TypeId::of::<crossbeam_channel::Receiver<u32>>());
}
