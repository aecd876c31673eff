//! Small traced programs that the tests of `peerscope` start as child processes. They hang or end in various ways.

use std::io::Read;
use std::process::exit;
use std::sync::{Arc, Barrier};
use std::time::Duration;

use peerscope::sync::Mutex;
use peerscope::{Peer, dprintf, role, rpc_recv, rpc_return, rpc_send, thread};

/// The environment variable that selects the program which this process runs.
pub(crate) const PLAYS: &str = "PEERSCOPE_TEST_PLAYS";

/// If set, a scenario runs with a watchdog.
pub(crate) const WATCHDOG: &str = "PEERSCOPE_TEST_WATCHDOG";

/// The entry point of a child process that runs a program. It is not a real test.
#[test]
fn plays() {
    match std::env::var(PLAYS).as_deref() {
        Ok("deadlock") => deadlock(),
        Ok("call under a lock") => call_under_a_lock(),
        Ok("ends") => {
            dprintf!(log, "ends at once");
            exit(7);
        }
        Ok("ends when its input does") => {
            dprintf!(log, "waits for input");
            println!("> ready");
            let _ = std::io::stdin().read_to_end(&mut Vec::new());
            exit(0);
        }
        Ok("leads") => {
            let peer = Peer::builder(2).members(0..3).start();
            role!(peer, "leader", 3);
            exit(0);
        }
        // Every third run hangs, and the run after it fails.
        Ok("fails now and then") => {
            match std::env::var("PEERSCOPE_SOAK_RUN").map(|run| run.parse::<u32>().unwrap() % 3) {
                Ok(0) => deadlock(),
                Ok(1) => {
                    println!("a bad day");
                    exit(7);
                }
                _ => exit(0),
            }
        }
        Ok("times out like Go") => {
            let _test = peerscope::Test::begin("TestSlow");
            eprintln!("\npanic: test timed out after 1s");
            crate::common::send(std::process::id() as i32, libc::SIGKILL);
        }
        Ok("counts in two tests") => counts_in_two_tests(),
        Ok("node") => crate::cluster::node(),
        Ok("silent") => exit(0),
        Ok("ticks forever") => loop {
            thread::sleep(Duration::from_millis(50));
        },
        Ok(program) if program.starts_with(crate::failures::PREFIX) => crate::failures::play(program),
        Ok(scenario) => {
            let _watchdog = std::env::var_os(WATCHDOG).map(|_| peerscope::watchdog(Duration::from_millis(200)));
            crate::scenarios::play(scenario);
        }
        Err(_) => {}
    }
}

/// Each test logs twelve lines, and the second one fails.
fn counts_in_two_tests() {
    for name in ["wins", "loses"] {
        let counts = move || {
            let _test = peerscope::Test::begin(name);
            let peer = Peer::new(0);
            peerscope::term!(peer, 3);
            for ballots in 0..12 {
                dprintf!(peer, vote, "{name} has {ballots} ballots\x1b[2J");
            }
            assert_eq!(name, "wins");
        };
        let _ = std::thread::spawn(counts).join();
    }
    exit(101);
}

/// Two threads transfer money between two accounts in opposite directions, and each locks its own account first.
fn deadlock() {
    let accounts = Arc::new((Mutex::new(1), Mutex::new(2))); // line: accounts
    let both_have_one = Arc::new(Barrier::new(2));
    let movers = [0, 1].map(|me| {
        let (accounts, both_have_one) = (Arc::clone(&accounts), Arc::clone(&both_have_one));
        let peer = Peer::builder(me).members(0..2).start();
        let _in = peer.enter();
        let moves = move || {
            let (own, other) = if me == 0 { (&accounts.0, &accounts.1) } else { (&accounts.1, &accounts.0) };
            let _own = own.lock().unwrap(); // line: own
            both_have_one.wait();
            let _other = other.lock().unwrap(); // line: other
        };
        thread::Builder::new().name(format!("mover {me}")).spawn(moves).unwrap()
    });
    for mover in movers {
        mover.join().unwrap(); // line: join
    }
}

/// Peer 0 calls peer 1 while holding a lock that peer 1 needs before it replies.
fn call_under_a_lock() {
    let state = Arc::new(Mutex::named("state", ()));
    let (ask, asked) = std::sync::mpsc::channel::<()>();
    let (answer, answered) = std::sync::mpsc::channel::<()>();
    let wanted = Arc::clone(&state);
    let (caller, callee) = (Peer::builder(0).members(0..2).start(), Peer::builder(1).members(0..2).start());
    let peer = callee.clone();
    let handle = move || {
        let _in = peer.enter();
        asked.recv().unwrap();
        rpc_recv!(peer, 7, "Ask", 0);
        drop(wanted.lock().unwrap()); // line: handler
        answer.send(()).unwrap();
    };
    thread::Builder::new().name("handler".into()).spawn(handle).unwrap();
    let _in = caller.enter();
    let _state = state.lock().unwrap();
    rpc_send!(caller, 7, "Ask", 1);
    ask.send(()).unwrap();
    answered.recv().unwrap();
    rpc_return!(caller, 7, "ok");
}
