//! A request that is done twice (section 8 of the paper).
//!
//! A client appends a word to a text. The leader has it done, and crashes before its answer is out. The client cannot know, and
//! sends the request again, to the new leader: it stands in the log twice now. The buggy store does what the log says, and the text
//! has the word twice. The repaired one looks at the number of the request, and answers without doing it again.

use crate::lab::mistake::Mistake;
use crate::lab::service::Client;
use crate::lab::story::{elect, tell};
use peerscope::{Current, phase};

/// Runs the story with three peers that make this mistake.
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
