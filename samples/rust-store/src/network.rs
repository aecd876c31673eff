//! Requests and replies of one line each, over TCP.

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::thread;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(1);
/// A node with this many waiting requests does not get the next one.
const MAX_WAITING: usize = 16;

pub(crate) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(crate) fn new(stream: TcpStream) -> Connection {
        Connection(BufReader::new(stream))
    }

    pub(crate) fn open(address: SocketAddr) -> io::Result<Connection> {
        let stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Connection::new(stream))
    }

    pub(crate) fn call(&mut self, request: &str) -> io::Result<String> {
        self.send(request)?;
        self.receive()
    }

    /// Replies to requests until one fails.
    pub(crate) fn serve(mut self, handle: impl Fn(&str) -> io::Result<String>) -> io::Result<()> {
        loop {
            let request = self.receive()?;
            self.send(&handle(&request)?)?;
        }
    }

    fn send(&mut self, line: &str) -> io::Result<()> {
        self.0.get_mut().write_all(format!("{line}\n").as_bytes())
    }

    fn receive(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        if line.pop() == Some('\n') { Ok(line) } else { Err(ErrorKind::UnexpectedEof.into()) }
    }
}

/// A request, and where its reply goes.
type Call = (String, SyncSender<String>);

/// A node's connections to all others.
pub(crate) struct Majority(Vec<SyncSender<Call>>);

impl Majority {
    pub(crate) fn new(others: impl Iterator<Item = SocketAddr>) -> Majority {
        let start = |address| {
            let (sender, calls) = mpsc::sync_channel(MAX_WAITING);
            thread::spawn(move || forward(address, &calls));
            sender
        };
        Majority(others.map(start).collect())
    }

    /// Returns the replies of enough nodes to form a majority with the caller.
    pub(crate) fn call(&self, request: &str) -> io::Result<Vec<String>> {
        let (sender, replies) = mpsc::sync_channel(self.0.len());
        for node in &self.0 {
            let _ = node.try_send((request.into(), sender.clone()));
        }
        (0..self.0.len().div_ceil(2)).map(|_| replies.recv_timeout(TIMEOUT).map_err(io::Error::other)).collect()
    }
}

/// Makes each call, and connects again after an error.
fn forward(address: SocketAddr, calls: &Receiver<Call>) {
    let mut kept = None;
    for (request, caller) in calls {
        if let Ok(mut connection) = kept.take().map_or_else(|| Connection::open(address), Ok)
            && let Ok(reply) = connection.call(&request)
        {
            // The caller may already have its majority.
            let _ = caller.send(reply);
            kept = Some(connection);
        }
    }
}
