//! An example of tracing a `turmoil` simulation: a key/value store and its client, on a network that loses a reply.
//!
//! Two lines record the client's operations and their results. The messages come from turmoil's own `tracing` events,
//! which also name their hosts.
//!
//! A client that gets no reply retries, because it cannot know whether the request or the reply was lost. The store
//! must therefore recognize duplicate requests. With `--fault` it does not, and appends the same text twice. Nothing in
//! the store's own logs looks wrong. Only the results that the client saw reveal the bug.

use std::collections::HashMap;
use std::io;
use std::time::Duration;

use peerscope::{Current, PeerscopeLayer, SimulatedNetwork, event};
use tokio::time::timeout;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use turmoil::net::UdpSocket;

const PORT: u16 = 7000;
const EVERYWHERE: (&str, u16) = ("0.0.0.0", PORT);

/// Answers requests, each `ID append KEY TEXT` or `ID get KEY`.
async fn store(knows_requests: bool) -> turmoil::Result {
    let socket = UdpSocket::bind(EVERYWHERE).await?;
    let mut texts: HashMap<String, String> = HashMap::new();
    let mut answers: HashMap<String, String> = HashMap::new();
    loop {
        let (request, client) = receive(&socket).await?;
        let words: Vec<&str> = request.split(' ').collect();
        let mut act = || match words[..] {
            [_, "append", key, text] => {
                texts.entry(key.to_owned()).or_default().push_str(text);
                String::new()
            }
            [_, "get", key] => texts.get(key).cloned().unwrap_or_default(),
            _ => format!("what is {request:?}?"),
        };
        let answer = if knows_requests { answers.entry(request.clone()).or_insert_with(act).clone() } else { act() };
        socket.send_to(answer.as_bytes(), client).await?;
    }
}

async fn receive(socket: &UdpSocket) -> io::Result<(String, std::net::SocketAddr)> {
    let mut buffer = [0; 1024];
    let (length, from) = socket.recv_from(&mut buffer).await?;
    Ok((String::from_utf8_lossy(&buffer[..length]).into_owned(), from))
}

/// The client's end.
struct Client {
    socket: UdpSocket,
    requests: u64,
}

impl Client {
    /// Sends a request to the store, and retries until it gets a response.
    async fn ask(&mut self, op: &str, key: &str, text: Option<&str>) -> io::Result<String> {
        event!(Current, OpCall, client = 1, model = "kv", op = op, key = key, args = text);
        self.requests += 1;
        let request = [&self.requests.to_string(), op, key].into_iter().chain(text).collect::<Vec<_>>().join(" ");
        let answer = loop {
            self.socket.send_to(request.as_bytes(), ("store", PORT)).await?;
            match timeout(Duration::from_millis(100), receive(&self.socket)).await {
                Ok(answer) => break answer?.0,
                Err(_) => turmoil::repair("store", "client"),
            }
        };
        event!(Current, OpReturn, client = 1, outcome = "ok", result = (op == "get").then_some(&answer));
        Ok(answer)
    }
}

async fn client() -> turmoil::Result {
    let mut client = Client { socket: UdpSocket::bind(EVERYWHERE).await?, requests: 0 };
    client.ask("append", "greeting", Some("good")).await?;
    // The next request arrives, but its response is lost.
    turmoil::partition_oneway("store", "client");
    client.ask("append", "greeting", Some("bye")).await?;
    println!("the store says {:?}", client.ask("get", "greeting", None).await?);
    Ok(())
}

fn main() -> turmoil::Result {
    let has_fault = peerscope_published::begin("turmoil");
    let layer = PeerscopeLayer::builder().network(SimulatedNetwork::TURMOIL).build();
    tracing_subscriber::registry().with(layer).init();
    peerscope::clock::simulated(turmoil::sim_elapsed);

    let mut simulation = turmoil::Builder::new().max_message_latency(Duration::from_millis(10)).rng_seed(1).build();
    simulation.host("store", move || store(!has_fault));
    simulation.client("client", client());
    simulation.run()
}
