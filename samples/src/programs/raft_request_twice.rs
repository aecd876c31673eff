//! Sample: a key/value store on Raft executes a retried request twice (Raft paper, section 8).
//!
//! A client appends a word. The leader executes the request, but crashes before it replies. The client retries with the
//! new leader, so the request is in the log twice. The buggy store executes both, and the word appears twice. The fixed
//! store recognizes the request's sequence number, and replies without executing it again.

use crate::lab::mistake::Mistake;
use crate::lab::service::Client;
use crate::lab::story::{elect, tell};
use peerscope::{Current, phase};

/// Runs the scenario with three peers that have this bug.
pub fn run(mistake: Mistake, seed: u64) -> Result<(), String> {
    tell(3, mistake, seed, |cluster| {
        let mut client = Client::new();
        phase!(Current, "the leader appends a word and crashes before it responds");
        elect(cluster, 0, 1)?;
        let request = client.begin("text+=word");
        let _never_arrives = cluster.servers().ask(0, &request);
        cluster.crash(0);

        phase!(Current, "the client retries its request with the new leader");
        elect(cluster, 1, 2)?;
        let answer = cluster.servers().ask(1, &request).ok_or("the new leader does not respond")?;
        client.end(&request, 1, &answer);

        phase!(Current, "the client reads the text");
        match client.call(cluster.servers(), "text")?.as_str() {
            "word" => Ok(()),
            text => Err(format!("one word was written, and a client reads {text:?}")),
        }
    })
}
