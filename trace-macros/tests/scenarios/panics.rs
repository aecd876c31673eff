//! Tests the recording of panics. A panic must be recorded at once, on its task and before unwinding releases any lock.
//! If it ends the task or the process, that is recorded separately, later.

use std::panic::catch_unwind;

use peerscope::sync::Mutex;
use peerscope::{Peer, dprintf, thread};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::{Common, Kind};

use crate::common::{Event, Stage, Trace, marked, recorded};

/// Returns the expected event for a panic with this message.
fn panicked(message: &str) -> String {
    format!("log msg=panicked: {{message}} args={{message: \"{message}\"}}")
}

fn panics(trace: &Trace) -> Vec<Event<'_>> {
    trace.events().into_iter().filter(|event| event.text(Common::Topic) == Some("panic")).collect()
}

#[test]
fn a_panic_is_recorded_before_any_release() {
    let trace = recorded(|| {
        let lock = std::sync::Arc::new(Mutex::named("state", ()));
        let thread = thread::spawn(move || {
            let _in = Peer::new(1).enter();
            let _held = lock.lock().expect("nobody has panicked yet");
            panic!("no {} in the log", 7); // line: panics
        });
        assert!(thread.join().is_err());
    });
    let panic = panics(&trace)[0];
    let expected = [
        "peer.start how=fresh",
        "lock.new lock=1 name=state",
        "lock.acquire lock=1 seq=1",
        &panicked("no 7 in the log"),
        "lock.release lock=1 seq=1",
        "task.end how=panic: no 7 in the log",
    ];
    let own: Vec<_> = trace.events().into_iter().filter(|event| event.task() == panic.task()).collect();
    assert_eq!(own[1..].iter().map(Event::says).collect::<Vec<_>>(), expected);
    assert_eq!((panic.src(), panic.whose()), (&*marked(file!(), "panics"), "//1.0".into()));
    assert_eq!(panic.text(Common::Level), Some("error"));
}

#[test]
fn a_panic_that_is_caught_ends_nothing() {
    let trace = recorded(|| {
        assert!(peerscope::is_recording(), "what comes before the recorder is not seen");
        for round in 0..2 {
            assert!(catch_unwind(|| panic!("caught")).is_err());
            dprintf!("goes on {round}");
        }
        assert!(catch_unwind(|| std::panic::panic_any(7)).is_err());
        // `resume_unwind` continues an earlier panic, so it records no new one.
        assert!(catch_unwind(|| std::panic::resume_unwind(Box::new("again"))).is_err());
    });
    let goes_on = |round| format!("log msg=goes on {{round}} args={{round: {round}}}");
    let caught = panicked("caught");
    assert_eq!(trace.lines(), [caught.clone(), goes_on(0), caught, goes_on(1), panicked("(no message)")]);
}

#[test]
fn a_fatal_panic_is_recorded_as_the_end_of_the_process() {
    extern "C" fn no_way_out() {
        panic!("the end");
    }
    let stage = Stage::new(|| {
        let lock = Mutex::named("state", ());
        let _held = lock.lock();
        no_way_out();
    });
    let ended = stage.run();
    assert_eq!(ended.status.code(), None, "it aborts: {}", ended.stderr);
    let trace = Trace::of(&stage.trace_file());
    let lines = trace.lines();
    assert_eq!(lines[..3], ["lock.new lock=1 name=state", "lock.acquire lock=1 seq=1", &panicked("the end")]);
    assert_eq!(trace.count(Kind::ProcessEnd), 0, "the end could not be recorded");
}

#[test]
fn the_programs_own_hooks_are_called_as_before() {
    let stage = Stage::new(|| {
        std::panic::set_hook(Box::new(|_| eprintln!("first hook")));
        dprintf!("the recorder begins");
        let _ = catch_unwind(|| panic!("one"));
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            eprintln!("second hook");
            before(panic);
        }));
        let _ = catch_unwind(|| panic!("two"));
    });
    let ended = stage.run();
    assert_eq!(ended.stderr, "first hook\nsecond hook\nfirst hook\n");
    assert_eq!(panics(&Trace::of(&stage.trace_file())).len(), 2);
}

/// The hook must not wait for a recorder that waits for the hook.
#[test]
fn a_recorder_can_begin_within_a_panic_hook() {
    let trace = recorded(|| {
        std::panic::set_hook(Box::new(|_| dprintf!("the first word of all")));
        assert!(catch_unwind(|| panic!("early")).is_err());
        dprintf!("goes on");
    });
    assert_eq!(trace.lines(), ["log msg=the first word of all", "log msg=goes on"]);
}

#[test]
fn a_panic_during_an_event_leaves_the_trace_intact() {
    struct Broken;
    impl std::fmt::Display for Broken {
        fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            out.write_str("half a text")?;
            dprintf!("from within");
            panic!("a broken Display")
        }
    }
    let trace = recorded(|| {
        for _ in 0..2 {
            assert!(catch_unwind(|| dprintf!("{}", Broken)).is_err());
        }
        dprintf!("after {}", 2);
    });
    let (within, panicked) = ("log msg=from within", panicked("a broken Display"));
    assert_eq!(trace.lines(), [within, &panicked, within, &panicked, "log msg=after {0} args={0: 2}"]);
}

#[test]
fn a_panic_during_thread_teardown_is_recorded() {
    struct Last;
    impl Drop for Last {
        fn drop(&mut self) {
            let _ = catch_unwind(|| panic!("in a destructor"));
        }
    }
    thread_local!(static EARLY: Last = const { Last }; static LATE: Last = const { Last });
    let trace = recorded(|| {
        let thread = std::thread::spawn(|| {
            // One is destroyed before the recorder leaves the thread, and one after.
            EARLY.with(|_| ());
            dprintf!("here");
            LATE.with(|_| ());
        });
        thread.join().expect("it ends well");
    });
    assert_eq!(panics(&trace).iter().map(Event::says).collect::<Vec<_>>(), vec![panicked("in a destructor"); 2]);
}

#[test]
fn a_panic_is_recorded_regardless_of_filter_and_length() {
    let stage = Stage::new(|| {
        dprintf!("left out");
        assert!(catch_unwind(|| panic!("{}", "long ".repeat(20_000))).is_err());
    })
    .env("PEERSCOPE", "vote");
    let trace = stage.record();
    let lines = panics(&trace);
    let Some(Value::Text(message)) = lines[0].arg("message") else { panic!("a message") };
    assert!(message.starts_with("long long") && message.len() < 5_000, "{} bytes", message.len());
    assert_eq!((lines.len(), trace.of_topic("log").len()), (1, 1));
}
