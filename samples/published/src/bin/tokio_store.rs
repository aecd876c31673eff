//! An example of tracing a tokio program: a small key/value server with publish/subscribe, like mini-redis. It has a
//! task per connection, a `std` mutex around the shared state, a channel per subscriber, and a shutdown broadcast.
//!
//! The instrumentation is two `use` lines, which swap in the tracked tasks, locks and channels. A peer handle assigns
//! all of the server's tasks to one peer.
//!
//! A publisher sends to each subscriber's small bounded channel. With `--fault`, it holds the mutex while it does so.
//! This run still succeeds, because the subscriber is only slow. Had the subscriber's client subscribed to another
//! topic just then, its task would have blocked the only thread on the mutex, and the server would have deadlocked.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;

use peerscope::Peer;
use peerscope::sync::{Mutex, MutexGuard};
use peerscope::tokio;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream, ToSocketAddrs};
use tokio::sync::{broadcast, mpsc};
use tokio::task::{JoinSet, LocalSet, spawn_local};

/// The state that all connections share.
#[derive(Default)]
struct Store {
    texts: HashMap<String, String>,
    topics: HashMap<String, Vec<mpsc::Sender<String>>>,
}

/// The state of one connection's task.
struct Connection {
    store: Arc<Mutex<Store>>,
    /// The sender that is registered with each topic that the client subscribes to.
    door: mpsc::Sender<String>,
    /// As in Redis, a subscriber does nothing else, so two subscribers never wait for each other's channels.
    subscribes: bool,
    /// The bug: a publisher holds the lock while it sends.
    keeps_lock: bool,
}

impl Connection {
    fn store(&self) -> MutexGuard<'_, Store> {
        self.store.lock().expect("nobody panics")
    }

    async fn answer(&mut self, command: &str) -> String {
        let words: Vec<&str> = command.splitn(3, ' ').collect();
        match words[..] {
            ["SUBSCRIBE", topic] => {
                self.subscribes = true;
                self.store().topics.entry(topic.to_owned()).or_default().push(self.door.clone());
                "OK".to_owned()
            }
            _ if self.subscribes => "a subscriber may only subscribe".to_owned(),
            ["GET", key] => self.store().texts.get(key).cloned().unwrap_or_default(),
            ["SET", key, text] => {
                self.store().texts.insert(key.to_owned(), text.to_owned());
                "OK".to_owned()
            }
            ["PUBLISH", topic, text] => self.publish(topic, text).await.to_string(),
            _ => format!("what is {command:?}?"),
        }
    }

    /// Sends `text` to all subscribers of a topic, and returns their number.
    async fn publish(&self, topic: &str, text: &str) -> usize {
        let store = self.store();
        let subscribers = store.topics.get(topic).cloned().unwrap_or_default();
        // Without the bug, the lock is released here.
        let _kept = self.keeps_lock.then_some(store);
        for subscriber in &subscribers {
            // Ignore subscribers that have disconnected.
            let _ = subscriber.send(text.to_owned()).await;
        }
        subscribers.len()
    }
}

/// Serves one client until it disconnects or the server shuts down.
async fn serve(
    stream: TcpStream,
    store: Arc<Mutex<Store>>,
    keeps_lock: bool,
    mut end: broadcast::Receiver<()>,
) -> io::Result<()> {
    let (reads, mut writes) = stream.into_split();
    let mut commands = BufReader::new(reads).lines();
    let (door, mut messages) = mpsc::channel(1);
    let mut connection = Connection { store, door, subscribes: false, keeps_lock };
    loop {
        let line = tokio::select! {
            command = commands.next_line() => match command? {
                Some(command) => connection.answer(&command).await,
                None => return Ok(()),
            },
            Some(message) = messages.recv() => message,
            _ = end.recv() => return Ok(()),
        };
        writes.write_all(format!("{line}\n").as_bytes()).await?;
    }
}

/// Accepts clients until the server shuts down, and then waits for their tasks.
async fn listen(listener: TcpListener, keeps_lock: bool, end: broadcast::Sender<()>) -> io::Result<()> {
    let store = Arc::new(Mutex::new(Store::default()));
    let mut ends = end.subscribe();
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                tasks.spawn_local(serve(accepted?.0, store.clone(), keeps_lock, end.subscribe()));
            }
            _ = ends.recv() => break,
        }
    }
    while let Some(ended) = tasks.join_next().await {
        ended??;
    }
    Ok(())
}

/// A client's end of a connection.
struct Client(Lines<BufReader<OwnedReadHalf>>, OwnedWriteHalf);

impl Client {
    async fn connect(to: impl ToSocketAddrs) -> io::Result<Client> {
        let (reads, writes) = TcpStream::connect(to).await?.into_split();
        Ok(Client(BufReader::new(reads).lines(), writes))
    }

    /// Sends all commands at once, and returns one line of response for each.
    async fn ask(&mut self, commands: &[&str]) -> io::Result<Vec<String>> {
        self.1.write_all((commands.join("\n") + "\n").as_bytes()).await?;
        self.read(commands.len()).await
    }

    async fn read(&mut self, count: usize) -> io::Result<Vec<String>> {
        let mut lines = Vec::new();
        while lines.len() < count {
            lines.push(self.0.next_line().await?.ok_or(io::ErrorKind::UnexpectedEof)?);
        }
        Ok(lines)
    }
}

async fn run(keeps_lock: bool) -> io::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let (end, _) = broadcast::channel(1);
    let server = spawn_local(Peer::new("server").instrument(listen(listener, keeps_lock, end.clone())));

    let (mut reader, mut writer) = (Client::connect(address).await?, Client::connect(address).await?);
    println!("reader: {:?}", reader.ask(&["SUBSCRIBE news"]).await?);
    let told = ["SET greeting hello", "GET greeting", "PUBLISH news one", "PUBLISH news two", "PUBLISH news three"];
    println!("writer: {:?}", writer.ask(&told).await?);
    println!("reader: {:?}", reader.read(3).await?);
    println!("reader: {:?}", reader.ask(&["SUBSCRIBE weather"]).await?);
    end.send(()).expect("the server listens");
    server.await?
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> io::Result<()> {
    let keeps_lock = peerscope_published::begin("tokio_store");
    LocalSet::new().run_until(run(keeps_lock)).await
}
