//! An example of recording RPCs over TCP with serde, with no change to the messages.
//!
//! Both ends run in one process here. They could be separate processes on one machine.
//!
//! ```sh
//! PEERSCOPE_TRACE=tcp.pscope cargo run -p peerscope --example tcp_serde && peerscope log --columns tcp.pscope
//! ```

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};

use peerscope::{Peer, call, handle, term, thread};
use serde::{Deserialize, Serialize};

/// One line of JSON.
#[derive(Deserialize, Serialize)]
struct Envelope<T> {
    from: u64,
    body: T,
}

#[derive(Debug, Deserialize, Serialize)]
struct AppendEntries {
    term: u64,
    prev_index: u64,
    entries: Vec<String>,
}

#[derive(Debug, Deserialize, Serialize)]
struct Appended {
    term: u64,
    success: bool,
}

fn write<T: Serialize>(mut stream: &TcpStream, envelope: &Envelope<T>) -> io::Result<()> {
    let mut line = serde_json::to_vec(envelope)?;
    line.push(b'\n');
    stream.write_all(&line)
}

fn read<T: for<'d> Deserialize<'d>>(stream: &TcpStream) -> io::Result<Envelope<T>> {
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

/// Sends one request, and waits for its reply.
fn exchange(address: SocketAddr, body: AppendEntries) -> io::Result<Appended> {
    let stream = TcpStream::connect(address)?;
    write(&stream, &Envelope { from: 0, body })?;
    Ok(read(&stream)?.body)
}

/// The follower's handler.
fn append_entries(me: &Peer, request: &AppendEntries) -> Appended {
    term!(me, request.term);
    Appended { term: request.term, success: request.prev_index == 0 }
}

/// The follower serves one connection.
fn serve_one(me: &Peer, listener: &TcpListener) -> io::Result<()> {
    let (stream, _) = listener.accept()?;
    let Envelope { from, body } = read::<AppendEntries>(&stream)?;
    let reply = handle!(from, &body, append_entries(me, &body));
    write(&stream, &Envelope { from: 1, body: reply })
}

pub(crate) fn main() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("it has an address");
    let follower = thread::spawn(move || {
        let me = Peer::new(1);
        let _in = me.enter();
        (0..2).try_for_each(|_| serve_one(&me, &listener))
    });
    let me = Peer::new(0);
    let _in = me.enter();
    term!(me, 3);
    for prev_index in [7, 0] {
        let body = AppendEntries { term: 3, prev_index, entries: vec!["x = 1".into()] };
        let success = call!(1, &body, exchange(address, body)).expect("the follower answers").success;
        println!("entries after {prev_index}: {}", if success { "taken" } else { "refused" });
    }
    follower.join().expect("it ends well").expect("the leader asks");
}
