//! The key/value store that each peer of the Raft lab uses as its state machine.
//!
//! A command is `x=1` (put), `x+=1` (append) or `x` (get). A client that gets no reply retries, perhaps with another
//! server, so its command may appear in the log twice. Each request therefore has a sequence number, and the store
//! skips duplicates (section 8 of the Raft paper).

use super::mistake::Mistake;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant};

/// A client's request.
#[derive(Clone, Debug)]
pub struct Request {
    /// The client's id.
    pub client: u64,
    /// The client's sequence number for this request. A retry keeps the same number.
    pub number: u64,
    /// The command to execute.
    pub command: String,
}

/// Formats the request as a log entry: `3/7 x=1` is the seventh request of client 3.
impl fmt::Display for Request {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}/{} {}", self.client, self.number, self.command)
    }
}

impl Request {
    fn from_log(entry: &str) -> Option<Request> {
        let (session, command) = entry.split_once(' ')?;
        let (client, number) = session.split_once('/')?;
        Some(Request { client: client.parse().ok()?, number: number.parse().ok()?, command: command.to_owned() })
    }
}

/// One peer's copy of the store.
pub struct Store {
    contents: Mutex<Contents>,
    changed: Condvar,
    mistake: Mistake,
}

#[derive(Default)]
struct Contents {
    values: BTreeMap<String, String>,
    /// The number and result of each client's last request.
    sessions: BTreeMap<u64, (u64, String)>,
}

impl Store {
    /// An empty store.
    pub fn new(mistake: Mistake) -> Store {
        Store { contents: Mutex::default(), changed: Condvar::new(), mistake }
    }

    /// Executes the command in a log entry.
    pub fn execute(&self, entry: &str) {
        let mut contents = self.contents.lock().unwrap();
        let Some(request) = Request::from_log(entry) else {
            contents.execute(entry);
            return;
        };
        // the mistake: a client that got no response retries, so a request may be in the log twice.
        let is_done = contents.sessions.get(&request.client).is_some_and(|(last, _)| *last >= request.number);
        if is_done && self.mistake != Mistake::RequestDoneTwice {
            return;
        }
        let answer = contents.execute(&request.command);
        contents.sessions.insert(request.client, (request.number, answer));
        self.changed.notify_all();
    }

    /// Reads a key directly from this copy of the store, without going through the log.
    pub fn look(&self, key: &str) -> String {
        self.contents.lock().unwrap().values.get(key).cloned().unwrap_or_default()
    }

    /// Waits for the result of a request. Returns `None` if it is not executed within `patience`.
    pub fn wait_for(&self, request: &Request, patience: Duration) -> Option<String> {
        let deadline = Instant::now() + patience;
        let mut contents = self.contents.lock().unwrap();
        loop {
            if let Some((_, answer)) =
                contents.sessions.get(&request.client).filter(|(number, _)| *number == request.number)
            {
                return Some(answer.clone());
            }
            let time_left = deadline.saturating_duration_since(Instant::now());
            if time_left.is_zero() {
                return None;
            }
            contents = self.changed.wait_timeout(contents, time_left).unwrap().0;
        }
    }

    /// Serializes the store's whole state.
    pub fn snapshot(&self) -> String {
        let contents = self.contents.lock().unwrap();
        serde_json::to_string(&(&contents.values, &contents.sessions)).expect("maps of texts are JSON")
    }

    /// Replaces the store's state with a snapshot.
    pub fn restore(&self, snapshot: &str) {
        let (values, sessions) = serde_json::from_str(snapshot).expect("a store has written it");
        *self.contents.lock().unwrap() = Contents { values, sessions };
        self.changed.notify_all();
    }
}

impl Contents {
    /// Executes a command. The result is the value for a read, and empty otherwise.
    fn execute(&mut self, command: &str) -> String {
        if let Some((key, more)) = command.split_once("+=") {
            self.values.entry(key.to_owned()).or_default().push_str(more);
        } else if let Some((key, value)) = command.split_once('=') {
            self.values.insert(key.to_owned(), value.to_owned());
        } else {
            return self.values.get(command).cloned().unwrap_or_default();
        }
        String::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retried_request_is_executed_once_and_gets_the_same_result() {
        let store = Store::new(Mistake::None);
        let ask = |number, command: &str| {
            let request = Request { client: 3, number, command: command.to_owned() };
            store.execute(&request.to_string());
            store.wait_for(&request, Duration::ZERO)
        };
        assert_eq!(ask(1, "x+=a").as_deref(), Some(""));
        assert_eq!(ask(1, "x+=a").as_deref(), Some(""));
        assert_eq!(ask(2, "x").as_deref(), Some("a"));
        store.execute("x=b");
        assert_eq!(ask(2, "x").as_deref(), Some("a"));
        assert_eq!((ask(1, "x"), store.look("x")), (None, "b".to_owned()));
    }

    #[test]
    fn a_snapshot_includes_the_client_sessions() {
        let (first, second) = (Store::new(Mistake::None), Store::new(Mistake::None));
        first.execute("3/1 x+=a");
        second.restore(&first.snapshot());
        second.execute("3/1 x+=a");
        assert_eq!((second.look("x").as_str(), second.snapshot()), ("a", first.snapshot()));
    }
}
