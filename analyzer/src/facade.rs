//! The public paths of what the inner crates define.
//!
//! Items are listed by name, so that one which is `pub` only for another of our crates is not released.

pub mod model {
    //! The in-memory model of a recorded run: its events, and tables of the objects that they refer to, such as tasks,
    //! locks and RPCs. Start with [`Trace::events`].
    //!
    //! A [`Trace`] can have millions of events, so it is stored in columns. It uses about 6 bytes per event plus the
    //! event's fields, which are decoded on demand ([`Event::body`]). This module does no I/O.
    //!
    //! These terms are used throughout:
    //!
    //! - A *line* is the sequence of one task's events in program order.
    //! - An *edge* is a happens-before relation between events of different lines, such as a send and its receive.
    //! - A *scope* is the context of an event: its file, test, cluster, peer, task and Raft term.
    //! - A *shape* is the layout of an event record: its kind, and the names and encodings of its fields.

    pub use peerscope_trace::model::{
        Accuracy, ChannelId, ClientId, ClusterId, ConditionId, Correction, Dense, Event, EventId, EventList, Events,
        EventsOf, GroupId, Grouped, LineId, LockId, MessageId, OnceId, PeerId, PeerScope, RpcId, Scope, SemaphoreId,
        Source, SourceId, Table, Tables, Task, TaskId, TestId, TimerId, Trace, VariableId,
    };

    #[doc(hidden)]
    pub mod packed {
        pub use peerscope_trace::model::packed::{BLOCK, Packed, Packer};
    }
}

pub mod read {
    //! Reads trace files and merges them into one trace.

    pub use peerscope_trace::read::{
        Error, Follow, Grown, Growth, Outline, Problem, ProblemKind, Progress, Reading, Rule, RunFiles, Stage, Writers,
        files, from_images, image, image_with, is_being_written, is_same_file, list_runs, open, open_outlined,
        open_watched, open_with, read, slots,
    };
}

#[doc(hidden)]
pub mod order {
    pub use peerscope_trace::order::{Order, Past, Steps};
}

#[doc(hidden)]
pub mod synthetic {
    pub use peerscope_trace::testing::synthetic::{cluster, lab, owners, raft, recorded, short_tasks, tasks, write};
}

#[doc(hidden)]
pub mod vector_clocks {
    pub use peerscope_trace::testing::vector_clocks::VectorClocks;
}

pub mod facts {
    //! Data that is derived from a trace and shared by the bug detectors, such as lock holds, the wait-for graph and
    //! each Raft peer's log.

    #[doc(hidden)]
    pub use peerscope_detect::facts::{
        Accounts, Advance, Advanced, Ballot, Ballots, Blocker, Certainty, Claim, Config, Configs, Coverage, Cycle,
        Digest, Entry, Guesses, Hold, Holds, List, Log, Logs, Mark, Mode, Outage, OutageKind, Outlook, PeerCoverage,
        Policy, Rewrite, Role, Roles, Root, Rpc, Rpcs, Slot, Step, Store, Stuck, WAITING_KINDS, Wait, WaitGraph,
        WaitOn, Waits, is_plain_heartbeat, outages,
    };
    pub use peerscope_detect::facts::{Facts, LEADER_ID};

    #[doc(hidden)]
    pub mod cluster {
        pub use peerscope_detect::facts::cluster::{Cell, ClusterState, Column, Persisted, Row};
    }
}

pub mod detect {
    //! Runs the detectors on a trace and collects their results. Each detector checks for one kind of concurrency bug.

    pub use peerscope_detect::detect::{Verdict, run, run_unless};

    #[doc(hidden)]
    pub use peerscope_detect::detect::detectors;

    pub mod finding {
        //! Re-exports the types in which a detector reports its results: findings, their evidence and severity, and the
        //! coverage gaps that say what it could not check.

        pub use peerscope_detect::detect::finding::{Class, Finding, Gap, Nature, Object, Outcome, Severity, Witness};
    }

    #[doc(hidden)]
    pub mod linker {
        pub use peerscope_detect::detect::linker::{Linked, Raised, link};
    }

    pub mod registry {
        //! The registry of all bug detectors. It lists them with their families, and looks up detectors and thresholds
        //! by the names that users give.

        pub use peerscope_detect::detect::registry::{
            DETECTORS, Detector, Explain, FAMILIES, Need, Threshold, Thresholds, find, is_known, threshold, unknown,
        };
    }
}

pub mod linearizability {
    //! Checks whether a client history is linearizable: each operation must appear to take effect atomically between
    //! its call and its return. This module does not depend on traces or detectors.
    //!
    //! ```
    //! use peerscope_analyzer::linearizability::models::{Register, RegisterOperation::*};
    //! use peerscope_analyzer::linearizability::{Budget, Call, Verdict, check, explain};
    //!
    //! let history = [
    //!     Call::new(Write { value: 1 }, 10, Some(20)),
    //!     Call::new(Write { value: 2 }, 30, Some(40)),
    //!     Call::new(Read { value: Some(1) }, 50, Some(60)), // 2 was written long before
    //! ];
    //! let (register, mut budget) = (Register { initial: 0 }, Budget::default());
    //! assert_eq!(check(&register, &history, &mut budget), Verdict::Impossible);
    //!
    //! let violation = explain(&register, &history, &mut budget).expect("there is one");
    //! assert_eq!((violation.operation, violation.core, violation.states), (2, vec![1, 2], vec![2]));
    //! ```
    //!
    //! Implement [`Model`] for your own data type; see [`models`] for examples. Check independent objects separately,
    //! which is much faster than checking them together.

    pub use peerscope_detect::linearizability::{Budget, Call, Model, Role, Verdict, Violation, check, explain};

    pub mod models {
        //! The built-in models for the linearizability checker: a register, a key-value store, a lock and a queue.

        pub use peerscope_detect::linearizability::models::{
            KeyValue, KeyValueOperation, Lock, LockOperation, Queue, QueueOperation, Register, RegisterOperation, Text,
        };
    }
}

#[doc(hidden)]
pub mod verdict {
    pub use peerscope_detect::testing::verdict::{check, check_with};
}

pub mod report {
    //! Output for people, scripts and CI systems: findings, event logs and trace summaries.
    //!
    //! [`check`] analyzes a trace and returns a [`Report`]: plain data with all names resolved. Strings from the trace
    //! are stored verbatim and escaped by [`Report::write_text`] and [`Report::write_json`]. Output is deterministic:
    //! the same trace produces the same bytes.

    pub use peerscope_report::report::{
        ClockNote, Detail, FORMATS, FindingNote, Format, GapNote, Group, Invocation, Options, ProblemNote, Report,
        Style, TraceNote, WARNING, WitnessNote, check, check_facts, check_facts_watched, source_line, source_place,
        unexpected_problems, write_json,
    };

    pub mod custom {
        //! Custom invariants: turns violations that your own code found in a trace into ordinary findings.
        //!
        //! Collect [`Violation`]s in an [`Invariant`] and pass it to [`Report::add_invariants`]. [`save`] writes them
        //! to a file that `peerscope check` and the viewer open together with the trace. `examples/two_phase_commit` is
        //! a complete program.
        //!
        //! [`Report::add_invariants`]: super::Report::add_invariants

        pub use peerscope_report::report::custom::{Error, Invariant, Violation, is_findings_file, load, save};
    }

    #[doc(hidden)]
    pub mod escape {
        pub use peerscope_report::report::escape::{Escaped, clip, escape, is_unsafe, quoted};
    }

    #[doc(hidden)]
    pub mod explain {
        pub use peerscope_report::report::explain::{example, family, list, one, thresholds};
    }

    #[doc(hidden)]
    pub mod info {
        pub use peerscope_report::report::info::Info;
    }

    #[doc(hidden)]
    pub mod instrumentation {
        pub use peerscope_report::report::instrumentation::{INSTRUMENTATION, RACE_TOPIC, SCHEDULER_ONLY};
    }

    #[doc(hidden)]
    pub mod log {
        pub use peerscope_report::report::log::{
            Filtered, Options, Page, by_column, describe, follow_json, misses, write, write_json,
        };
    }

    #[doc(hidden)]
    pub mod markdown {
        pub use peerscope_report::report::markdown::{block, code, findings};
    }

    #[doc(hidden)]
    pub mod moment {
        pub use peerscope_report::report::moment::{Moment, Position};
    }

    #[doc(hidden)]
    pub mod perfetto {
        pub use peerscope_report::report::perfetto::write;
    }

    #[doc(hidden)]
    pub mod search {
        pub use peerscope_report::report::search::{Entry, Index};
    }

    #[doc(hidden)]
    pub mod state {
        pub use peerscope_report::report::state::{heading, write_json, write_text};
    }

    #[doc(hidden)]
    pub mod stuck {
        pub use peerscope_report::report::stuck::{Evidence, Stalls, StuckReport, WIDTH};
    }

    #[doc(hidden)]
    pub mod template {
        pub use peerscope_report::report::template::render;
    }

    pub mod twin {
        //! Explains a flaky failure by its passing twin: the run with the same seed, but without the deciding choice.

        pub use peerscope_report::report::twin::{Cause, CauseKind, Comparison, Flaky, PASSING};
    }

    pub mod values {
        //! Explains a failed test by the statements that led to it.
        //!
        //! After a simulated Go test fails, `peerscope test` runs it again and records each statement with the values
        //! that it read and wrote. [`Replay`] reads that recording. [`Replay::story`] follows values and branches back
        //! from the failure, or from any line, and returns a [`Story`] of a few source lines. A run without such a
        //! recording only gets [`Story::of_loops`]. `analyzer/replay/DESIGN.md` describes the design.

        pub use peerscope_replay::values::{Question, Replay, Step};
        pub use peerscope_report::report::provenance::{PLACES, Place, Provenance as Story, StepId, Value};
        #[doc(hidden)]
        pub use peerscope_report::report::provenance::{is_symptom, start_of_failure};
    }

    #[doc(hidden)]
    pub mod verdicts {
        pub use peerscope_report::report::verdicts::{TestResult, Verdict, of_tests};
    }

    #[doc(hidden)]
    pub mod duration {
        pub use peerscope_trace::text::duration::{format, parse};
    }
}

pub mod settings {
    //! Project configuration, read from the nearest `peerscope.toml` in the working directory or its ancestors.
    //!
    //! ```toml
    //! predict = true                  # also check other interleavings, like `check --predict`
    //! skip = ["busy-wait"]            # detectors to disable
    //! deny = ["warning", "data-race"] # also fail on any warning, or on a detector's findings
    //!
    //! [thresholds]                    # for a list: peerscope explain thresholds
    //! long-lock-hold.waits = 20
    //!
    //! [raft]
    //! leader-id = "term,peer"         # a term may have several leaders; the default is "term"
    //!
    //! [go]                            # overrides the state mapping: peerscope test --print-mapping
    //! term = "rf.epoch"
    //!
    //! [[rule]]                        # maps lines of a print log to events
    //! pattern = 'S(?<peer>\d+) leads term (?<term>\d+)'
    //! kind = "role"
    //! role = "leader"
    //! ```
    //!
    //! Command-line options and metadata in the trace override these settings.

    pub use peerscope_report::settings::{Error, FILE, Settings};
}

#[doc(hidden)]
pub mod diff {
    pub use peerscope_report::diff::{Comparison, Difference, Frequency, Options, compare};
}

#[doc(hidden)]
pub mod html {
    pub use peerscope_report::html::Page;
}

// The viewer re-exports the same module.
#[doc(hidden)]
pub use peerscope_report::statistics;

#[doc(hidden)]
pub mod words {
    pub use peerscope_report::words::{event_text, fault};

    pub mod names {
        pub use peerscope_report::words::names::{
            MAX_TEXT, author, channel_of, client_of, count, enumerate, file_name, full_lock, grouped, lock, lock_of,
            method, name, named_peer, named_task, peer, rpc_of, safe, short_task, spawned_at, task, thing, variable_of,
        };
    }

    pub mod operations {
        pub use peerscope_report::words::operations::{asked, client};
    }

    pub mod plumbing {
        pub use peerscope_report::plumbing::{Plumbing, is_search_field};
    }

    // The viewer re-exports the same module.
    pub use peerscope_report::words::query;

    pub mod story {
        pub use peerscope_report::words::story::{Arrow, ArrowKind, Bar, BarKind, Step, StepKind, Stories, Story};
    }
}

#[doc(hidden)]
pub mod explore {
    pub mod aim {
        pub use peerscope_explore::aim::{Aim, Seen};
    }

    pub mod change {
        pub use peerscope_explore::change::{Change, with_new_tests};
    }

    pub mod choices {
        pub use peerscope_explore::choices::Choice;
    }

    pub mod evidence {
        pub use peerscope_explore::evidence::{Count, highest_rate};
    }

    pub mod fairness {
        pub use peerscope_explore::fairness::{Baseline, Doubt, doubt, is_excused};
    }

    pub mod network {
        pub use peerscope_explore::network::Fault;
    }

    pub mod order {
        pub use peerscope_explore::order::{by_line, describe};
    }

    pub mod plan {
        pub use peerscope_explore::plan::{
            Delay, Effect, Fired, Injection, Point, Rule, VARIABLE, delays, encode, encode_all, fired,
        };
    }

    pub mod scenario {
        pub use peerscope_explore::scenario::Step;
    }

    pub mod schedule {
        pub use peerscope_explore::schedule::{Anchor, Failure, Invalid, Schedule, Sources, name};
    }

    pub mod search {
        pub use peerscope_explore::search::{Means, Search};
    }

    pub mod shrink {
        pub use peerscope_explore::shrink::minimize;
    }

    pub mod steering {
        pub use peerscope_explore::steering::{Steering, Strategy};
    }
}
