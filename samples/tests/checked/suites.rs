//! Example test suites that use the `checked()` guard. They do nothing unless the guard's own tests start them.

use peerscope::{Peer, role, term};

/// Whether this process should run the suites.
fn plays() -> bool {
    std::env::var_os(crate::stage::PLAYS).is_some()
}

/// Records each peer as the leader of the given term, in order.
fn lead(terms: &[(u64, u64)]) {
    for (peer, current_term) in terms {
        let peer = Peer::new(*peer);
        term!(peer, *current_term);
        role!(peer, "leader");
    }
}

/// The variable that names the scenario to run.
pub(crate) const SCENARIO: &str = "PEERSCOPE_TEST_SCENARIO";

#[test]
fn scenario() {
    if let Ok(name) = std::env::var(SCENARIO) {
        let limit = std::time::Duration::from_secs(crate::scenarios::time_limit(&name));
        let _checked = peerscope_analyzer::testing::Checks::new().time_limit(limit).begin();
        crate::scenarios::play(&name);
    }
}

mod passes {
    use std::sync::Arc;

    use peerscope::sync::{Mutex, mpsc};
    use peerscope::thread;
    use peerscope_analyzer::testing::checked;

    #[test]
    fn two_deposits() {
        if !super::plays() {
            return;
        }
        let _checked = checked();
        let balance = Arc::new(Mutex::named("balance", 0));
        let deposit = |_| {
            let balance = Arc::clone(&balance);
            thread::spawn(move || *balance.lock().expect("nobody panics") += 1)
        };
        (0..2).map(deposit).collect::<Vec<_>>().into_iter().for_each(|task| task.join().expect("it ends well"));
        assert_eq!(*balance.lock().expect("nobody panics"), 2);
    }

    /// Tasks that are still running when the test ends are not reported as stuck.
    #[test]
    fn tasks_that_outlive_it() {
        if !super::plays() {
            return;
        }
        let (work, jobs) = mpsc::channel::<u64>();
        let (done, answers) = mpsc::channel();
        let _checked = checked();
        let state = Arc::new(Mutex::named("state", 0));
        for _ in 0..2 {
            let (state, done) = (Arc::clone(&state), done.clone());
            thread::spawn(move || {
                let _held = state.lock().expect("nobody panics");
                done.send(()).expect("the receiver is alive");
                // This thread holds the lock until the process exits, and the other one waits for it.
                std::thread::park();
            });
        }
        thread::spawn(move || jobs.recv());
        answers.recv().expect("one has the lock");
        // Keep the other end of the channel alive too.
        std::mem::forget(work);
    }
}

mod fails {
    use peerscope::sync::Shared;
    use peerscope::thread;
    use peerscope_analyzer::testing::checked;

    #[test]
    fn two_leaders() {
        if super::plays() {
            let _checked = checked();
            super::lead(&[(0, 1), (1, 1)]);
        }
    }

    #[test]
    fn unsaved_vote() {
        use peerscope::{Peer, persist, rpc_recv, rpc_reply, term, vote};
        if super::plays() {
            let _checked = checked();
            let [_candidate, voter] = [0, 1_u64].map(|id| Peer::builder(id).members(0..2_u64).start());
            term!(voter, 0);
            rpc_recv!(voter, 7, "RequestVote", 0, msg_term = 1);
            term!(voter, 1);
            persist!(voter, 1, None::<u64>, 0);
            vote!(voter, 0);
            rpc_reply!(voter, 7, to = 0, msg_term = 1, granted = true);
        }
    }

    #[test]
    fn race() {
        if super::plays() {
            let _checked = checked();
            let balance = Shared::named("balance", 0);
            thread::scope(|scope| {
                scope.spawn(|| balance.set(1));
                scope.spawn(|| balance.set(2));
            });
        }
    }
}

mod hangs {
    use std::sync::{Arc, Barrier};

    use peerscope::sync::{Mutex, mpsc};
    use peerscope::thread;
    use peerscope_analyzer::testing::checked;

    #[test]
    fn deadlock() {
        if !super::plays() {
            return;
        }
        let _checked = checked();
        let accounts = Arc::new((Mutex::named("alice", 1), Mutex::named("bob", 1)));
        let both = Arc::new(Barrier::new(2));
        let other = {
            let (accounts, both) = (Arc::clone(&accounts), Arc::clone(&both));
            thread::spawn(move || {
                let _alice = accounts.0.lock().expect("nobody panics");
                both.wait();
                *accounts.1.lock().expect("nobody panics") += 1; // line: then bob
            })
        };
        let _bob = accounts.1.lock().expect("nobody panics");
        both.wait();
        *accounts.0.lock().expect("nobody panics") += 1; // line: then alice
        other.join().expect("it ends well");
    }

    #[test]
    fn alone() {
        if super::plays() {
            let _checked = checked();
            let (_sender, receiver) = mpsc::channel::<u64>();
            assert!(receiver.recv().is_ok()); // line: waits
        }
    }
}

mod panics {
    use peerscope_analyzer::testing::checked;

    #[test]
    fn two_leaders() {
        if super::plays() {
            let _checked = checked();
            super::lead(&[(0, 1), (1, 1)]);
            panic!("one leader is enough");
        }
    }

    #[test]
    fn for_another_reason() {
        if super::plays() {
            let _checked = checked();
            super::lead(&[(0, 1), (1, 2)]);
            panic!("2 and 2 is 4");
        }
    }
}

mod returns {
    use peerscope_analyzer::testing::checked;

    #[test]
    fn an_error() -> Result<(), String> {
        if !super::plays() {
            return Ok(());
        }
        let checked = checked();
        super::lead(&[(0, 1), (1, 1)]);
        checked.finish(Err("the votes were split".into()))
    }
}

mod at_once {
    use std::sync::Barrier;

    use peerscope_analyzer::testing::checked;

    /// Makes the two tests overlap.
    static BOTH: Barrier = Barrier::new(2);

    #[test]
    fn guilty() {
        if super::plays() {
            let _checked = checked();
            BOTH.wait();
            super::lead(&[(0, 1), (1, 1)]);
            BOTH.wait();
        }
    }

    #[test]
    fn innocent() {
        if super::plays() {
            let _checked = checked();
            BOTH.wait();
            super::lead(&[(0, 1), (1, 2)]);
            BOTH.wait();
        }
    }
}

mod shared_pool {
    use std::sync::Barrier;

    use peerscope::sync::Mutex;
    use peerscope_analyzer::testing::checked;

    static STATE: Mutex<()> = Mutex::new(());
    static ALL: Barrier = Barrier::new(3);

    #[test]
    fn blocked() {
        if super::plays() {
            let _checked = checked();
            std::thread::spawn(|| drop((STATE.lock(), ALL.wait(), STATE.lock())));
            ALL.wait();
            drop(STATE.lock());
        }
    }

    #[test]
    fn bystander() {
        if super::plays() {
            let _checked = checked();
            ALL.wait();
        }
    }
}

mod expected {
    use peerscope_analyzer::testing::checked;

    #[test]
    #[should_panic(expected = "one leader is enough")]
    fn panic() {
        let _checked = super::plays().then(checked);
        super::lead(&[(0, 1), (1, 1)]);
        panic!("one leader is enough");
    }
}

mod tokio {
    use std::sync::Arc;

    use peerscope::tokio;
    use peerscope_analyzer::testing::checked;
    use tokio::sync::{Barrier, Mutex};

    #[::tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn two_leaders() {
        if super::plays() {
            let _checked = checked();
            let leads = |peer| tokio::spawn(async move { super::lead(&[(peer, 1)]) });
            for task in [leads(0), leads(1)] {
                task.await.expect("it ends well");
            }
        }
    }

    #[::tokio::test]
    async fn deadlock() {
        if !super::plays() {
            return;
        }
        let _checked = checked();
        let accounts = Arc::new((Mutex::named("alice", 1), Mutex::named("bob", 1)));
        let both = Arc::new(Barrier::new(2));
        let other = {
            let (accounts, both) = (Arc::clone(&accounts), Arc::clone(&both));
            tokio::spawn(async move {
                let _alice = accounts.0.lock().await;
                both.wait().await;
                *accounts.1.lock().await += 1; // line: then bob
            })
        };
        let _bob = accounts.1.lock().await;
        both.wait().await;
        *accounts.0.lock().await += 1; // line: then alice
        other.await.expect("it ends well");
    }
}

/// Passing tests that need a runtime, which the module `passes` does not have.
mod passes_on_tokio {
    use peerscope::tokio;
    use peerscope_analyzer::testing::checked;
    use tokio::sync::mpsc;

    #[::tokio::test]
    async fn tasks_that_the_runtime_ends() {
        if super::plays() {
            let _checked = checked();
            let (sender, mut receiver) = mpsc::channel::<u64>(1);
            tokio::spawn(async move { receiver.recv().await });
            sender.send(1).await.expect("the receiver is alive");
            // This task ends only when the runtime is dropped, after the test.
            tokio::spawn(std::future::pending::<()>());
            tokio::task::yield_now().await;
        }
    }
}
