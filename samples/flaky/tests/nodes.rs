//! What a node of a scenario sees of its machine. The steps are in `analyzer/tests/simulate/nodes.rs`: node 0 is cut off
//! for two seconds, its connections are reset, and then all nodes lose power.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::net::UdpSocket;
use std::os::unix::fs::{FileExt, OpenOptionsExt, symlink};
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use peerscope::nodes::{Fault, Node, System};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const PAUSE: Duration = Duration::from_millis(200);
const LONG: Duration = Duration::from_millis(1500);

static SEEN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// A system whose data survives everything. Node 0 acknowledges all writes, so the steps apply to it.
fn system(start: impl Fn(&Node) + Send + Sync + 'static) -> System {
    static DATA: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
    System::start(start).get(|_, key| Ok(DATA.lock()?.get(key).cloned())).put(|node, key, value| {
        DATA.lock()?.insert(key.into(), value.into());
        if node.id() == 0 { Ok(()) } else { Err("not node 0".into()) }
    })
}

fn see(what: impl Into<String>) {
    SEEN.lock().unwrap().insert(what.into());
}

/// Runs the scenario, and lists what its nodes have seen.
fn seen_in(system: System) -> String {
    system.run();
    Vec::from_iter(SEEN.lock().unwrap().iter().cloned()).join(", ")
}

fn change_files() -> io::Result<()> {
    const DSYNC: i32 = 0o10_000;
    fs::create_dir("folder")?;
    fs::write("unsynced", "new")?;
    for name in ["appended", "overwritten", "removed", "replaced", "truncated"] {
        fs::write(name, "old")?;
        File::open(name)?.sync_data()?;
    }
    File::options().append(true).create(true).custom_flags(DSYNC).open("eager")?.write_all(b"new")?;
    File::options().append(true).open("appended")?.write_all(b"er")?; // the append
    File::options().write(true).open("overwritten")?.write_all_at(b"ther", 1)?;
    File::create("truncated")?;
    fs::remove_file("removed")?;
    fs::remove_dir("folder")?;
    fs::copy("eager", "copy")?;
    fs::rename("copy", "replaced")
}

fn use_files(node: &Node) {
    if node.restarts() == 0 {
        return change_files().unwrap();
    }
    for entry in fs::read_dir(node.dir()).unwrap().flatten() {
        see(format!("{}={}", entry.file_name().display(), fs::read_to_string(entry.path()).unwrap_or_default()));
    }
}

#[test]
fn good_power_loss_takes_back_what_was_not_synced() {
    let old = "appended=old, eager=new, folder=, overwritten=old, removed=old, replaced=old, truncated=old, unsynced=";
    assert_eq!(seen_in(system(use_files)), old);
}

#[test]
fn good_kill_loses_nothing() {
    let new = "appended=older, eager=new, overwritten=other, replaced=new, truncated=, unsynced=new";
    assert_eq!(seen_in(system(use_files).without(Fault::PowerLoss)), new);
}

#[test]
fn good_files_outside_are_left_alone() {
    let start = |node: &Node| match node.restarts() {
        0 => symlink(std::env::temp_dir(), "link")
            .and_then(|()| fs::write(node.dir().join("link/outside"), "kept"))
            .unwrap(),
        _ => see(fs::read_to_string(std::env::temp_dir().join("outside")).unwrap()),
    };
    assert_eq!(seen_in(system(start).nodes(1)), "kept");
}

#[test]
fn good_kill_frees_locks_and_ports_without_destructors() {
    struct Guard;
    impl Drop for Guard {
        fn drop(&mut self) {
            see("a destructor");
        }
    }
    let start = |node: &Node| {
        let (_guard, file, restarts) = (Guard, File::create("lock").unwrap(), node.restarts());
        let _copy = std::net::TcpListener::bind(node.addr(0)).unwrap().try_clone().unwrap();
        file.try_lock().unwrap();
        node.set_state(restarts);
        loop {
            assert_eq!(node.restarts(), restarts);
            thread::sleep(PAUSE);
        }
    };
    let admin = |node: &Node| see(format!("state {}", node.state::<u64>()));
    assert_eq!(seen_in(system(start).in_process().admin(admin)), "state 1");
}

async fn receive_numbers(mut stream: TcpStream) -> io::Result<()> {
    for expected in 0.. {
        let since = Instant::now();
        assert_eq!(stream.read_u32().await?, expected);
        if since.elapsed() > LONG {
            see("late data");
        }
    }
    Ok(())
}

async fn send_numbers(node: Node, count: u32) -> io::Result<()> {
    let since = Instant::now();
    let mut stream = TcpStream::connect(node.addrs(0)[0]).await?;
    if since.elapsed() > LONG {
        see("a late connection");
    }
    for number in 0..count {
        stream.write_u32(number).await?; // the message
        tokio::time::sleep(PAUSE).await;
    }
    Ok(())
}

#[test]
fn good_tcp_waits_for_its_link() {
    #[tokio::main]
    async fn start(node: &Node) {
        let listener = TcpListener::bind(node.addr(0)).await.unwrap();
        tokio::fs::write("state", "new").await.unwrap(); // the job
        loop {
            match node.id() {
                0 => drop(tokio::spawn(receive_numbers(listener.accept().await.unwrap().0))),
                1 => see(send_numbers(*node, u32::MAX).await.unwrap_err().kind().to_string()),
                _ => drop(send_numbers(*node, 1).await),
            }
        }
    }
    assert_eq!(seen_in(system(start)), "a late connection, connection reset, late data");
}

#[test]
fn good_tcp_takes_a_write_that_is_larger_than_its_buffers() {
    const BYTES: usize = 30 << 20;
    #[tokio::main]
    async fn start(node: &Node) {
        if node.id() == 0 {
            let (mut stream, _) = TcpListener::bind(node.addr(0)).await.unwrap().accept().await.unwrap();
            let count = tokio::io::copy(&mut stream, &mut tokio::io::sink()).await.unwrap();
            return see(format!("{count} bytes"));
        }
        let mut stream = TcpStream::connect(node.addrs(0)[0]).await.unwrap();
        // The link is cut by then, and heals before the reset.
        tokio::time::sleep(LONG).await;
        let since = Instant::now();
        stream.write_all(&vec![0; BYTES]).await.unwrap();
        see(if since.elapsed() > PAUSE { "a wait for the link" } else { "no wait" });
    }
    let start = |node: &Node| {
        if node.restarts() == 0 {
            start(node)
        }
    };
    assert_eq!(seen_in(system(start).nodes(2)), format!("{BYTES} bytes, a wait for the link"));
}

#[test]
fn good_udp_is_dropped_by_a_partition() {
    let start = |node: &Node| {
        let (socket, mut buffer) = (UdpSocket::bind(node.addr(0)).unwrap(), [0]);
        for number in 0..=u8::MAX {
            if node.id() == 0 {
                socket.recv(&mut buffer).unwrap();
                see(if buffer == [number] { "in order" } else { "a gap" });
            } else {
                socket.send_to(&[number], node.addrs(0)[0]).unwrap();
                thread::sleep(PAUSE);
            }
        }
    };
    assert_eq!(seen_in(system(start).nodes(2)), "a gap, in order");
}

#[test]
fn good_recorded_events_belong_to_their_node() {
    system(|node| peerscope::dprintf!("start of {}", node.id())).run();
}

#[test]
fn bad_restart() {
    system(|node| assert!(node.restarts() == 0, "no state")).run(); // the panic
}

#[test]
fn bad_exit() {
    system(|_| std::process::exit(0)).run();
}

#[test]
fn bad_entries() {
    system(|node| node.applied(1, &node.id().to_string())).run();
}

#[test]
fn bad_adapter() {
    System::start(|_| {}).run();
}

#[test]
fn shared_lock() {
    static SHARED: Mutex<()> = Mutex::new(());
    let start = |_: &Node| {
        let _guard = SHARED.lock();
        thread::park();
    };
    system(start).nodes(1).run();
}
