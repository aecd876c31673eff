//! A replicated key/value store without a leader. Each read and write goes through a majority of the nodes twice, as in
//! the algorithm of Attiya, Bar-Noy and Dolev. Keys and values are single words.
//!
//! It has one bug, in `table.rs`. The feature `fixed` removes it.

mod network;
mod table;

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread;

use crate::network::{Connection, Majority};
use crate::table::{Entry, Table};

/// Runs a node. `all` has the addresses of all nodes, including its own.
pub fn serve(own: SocketAddr, all: &[SocketAddr], directory: &Path) -> io::Result<()> {
    let others = Majority::new(all.iter().copied().filter(|address| *address != own));
    let node = Arc::new(Node { table: Mutex::new(Table::open(directory)?), others });
    for stream in TcpListener::bind(own)?.incoming() {
        let (node, connection) = (Arc::clone(&node), Connection::new(stream?));
        thread::spawn(move || connection.serve(|request| node.handle(request)));
    }
    Ok(())
}

/// Writes through the node at this address.
pub fn put(node: SocketAddr, key: &str, value: &str) -> io::Result<()> {
    Connection::open(node)?.call(&format!("put {key} {value}")).map(drop)
}

/// Reads through the node at this address.
pub fn get(node: SocketAddr, key: &str) -> io::Result<Option<String>> {
    Ok(Some(Connection::open(node)?.call(&format!("get {key}"))?).filter(|value| !value.is_empty()))
}

struct Node {
    table: Mutex<Table>,
    others: Majority,
}

impl Node {
    fn handle(&self, request: &str) -> io::Result<String> {
        match Vec::from_iter(request.splitn(3, ' '))[..] {
            ["put", key, value] => {
                self.spread(key, Entry { version: self.newest(key)?.version + 1, value: value.into() })
            }
            // A later read must not find an older value, so a majority has to store this one first.
            ["get", key] => self.spread(key, self.newest(key)?),
            ["load", key] => Ok(self.table.lock().unwrap().load(key).to_string()),
            ["store", key, entry] => {
                self.table.lock().unwrap().store(key, entry.parse()?);
                Ok(String::new())
            }
            _ => Err(ErrorKind::InvalidData.into()),
        }
    }

    fn newest(&self, key: &str) -> io::Result<Entry> {
        let own = self.table.lock().unwrap().load(key);
        self.others.call(&format!("load {key}"))?.iter().try_fold(own, |newest, reply| Ok(newest.max(reply.parse()?)))
    }

    fn spread(&self, key: &str, entry: Entry) -> io::Result<String> {
        self.table.lock().unwrap().store(key, entry.clone());
        self.others.call(&format!("store {key} {entry}"))?;
        Ok(entry.value)
    }
}
