//! The systems of `../../../verdicts/faults.rs`. `../go/probes_test.go` has the same ones.

#![cfg(test)]

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use peerscope::nodes::{Node, System};

static DATA: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
static SEEN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

fn see(what: String) {
    SEEN.lock().unwrap().insert(what);
}

/// Writes what the nodes have seen to `seen.txt`.
fn run(system: System) {
    system.run();
    fs::write("seen.txt", Vec::from_iter(SEEN.lock().unwrap().iter().cloned()).join(", ")).unwrap();
}

fn put(node: &Node, key: &str, value: &str) -> peerscope::nodes::Result<()> {
    if node.id() != 0 {
        return Err("not node 0".into());
    }
    DATA.lock()?.insert(key.into(), value.into());
    Ok(())
}

/// Its data survives everything. Node 0 acknowledges all writes, so the steps count from it.
fn system(start: impl Fn(&Node) + Send + Sync + 'static) -> System {
    System::start(start).put(put).get(|_, key| Ok(DATA.lock()?.get(key).cloned()))
}

#[test]
fn sleeper() {
    run(system(|node| {
        loop {
            let since = Instant::now();
            sleep(Duration::from_millis(10));
            let gap = since.elapsed().as_millis();
            if gap > 100 {
                see(format!("node {} misses {}00 ms", node.id(), (gap + 50) / 100));
            }
        }
    }));
}

/// Appends four bytes to a file of node 0 again and again.
fn append_until_error(node: &Node) -> io::Result<()> {
    if node.id() != 0 {
        return Ok(());
    }
    if node.restarts() > 0 {
        see("a restart".into());
        return Ok(());
    }
    let mut file = File::options().create(true).append(true).open("log")?;
    let mut synced = 0;
    loop {
        sleep(Duration::from_millis(200));
        if let Err(error) = file.write_all(b"abcd").and_then(|()| file.sync_all()) {
            let rest = fs::read_to_string("log")?.split_off(synced);
            let written = rest.trim_end_matches('\0').len();
            see(format!("error {} leaves {written} bytes of {}", error.raw_os_error().unwrap(), rest.len()));
            return Err(error);
        }
        synced += 4;
    }
}

#[test]
fn gives_up() {
    run(system(|node| _ = append_until_error(node)));
}

#[test]
fn panics() {
    run(system(|node| append_until_error(node).unwrap()));
}

#[test]
fn exits() {
    run(system(|node| append_until_error(node).unwrap_or_else(|_| std::process::exit(1))));
}

#[test]
fn two_descriptors() {
    run(system(|node| {
        let other = File::options().create(true).append(true).open("log").unwrap();
        if append_until_error(node).is_err() {
            see(format!("other syncs fail: {} {}", other.sync_all().is_err(), other.sync_all().is_err()));
        }
    }));
}

/// It has a duplicate of an older descriptor, one that gets the number of another, and a new one.
#[test]
fn later_descriptors() {
    unsafe extern "C" {
        fn dup2(old: i32, new: i32) -> i32;
    }
    run(system(|node| {
        let open = || File::options().create(true).append(true).open("log").unwrap();
        let (older, reused) = (open(), open());
        if append_until_error(node).is_ok() {
            return;
        }
        let duplicate = older.try_clone().unwrap();
        // SAFETY: both descriptors are open, and stay so.
        unsafe { dup2(open().as_raw_fd(), reused.as_raw_fd()) };
        let [new, reused, duplicate, older] = [open(), reused, duplicate, older].map(|file| file.sync_all().is_err());
        see(format!("new {new}, reused {reused}, duplicate {duplicate}, its original {older}"));
    }));
}

#[test]
fn allocates() {
    run(system(|_| {
        let file = File::create("log").unwrap();
        file.set_len(100).unwrap();
        while file.write_all_at(b"abcd", 0).is_ok() {
            sleep(Duration::from_millis(200));
        }
        see("an error".into());
    }));
}

fn keep_file(node: &Node) {
    if node.restarts() > 0 {
        see(format!("node {} has its file: {}", node.id(), fs::exists("file").unwrap()));
    }
    fs::write("file", "").unwrap();
}

#[test]
fn needs_disk() {
    run(system(keep_file));
}

#[test]
fn survives_empty_disk() {
    run(system(keep_file).survives_empty_disk());
}

/// Its nodes catch up only with the next write.
#[test]
fn lazy() {
    let index = AtomicU64::new(1);
    run(system(|_| {}).put(move |node, key, value| {
        let last = index.fetch_add(1, Ordering::Relaxed);
        node.all().for_each(|node| node.applied(if node.id() == 1 { last - 1 } else { last }, "put"));
        put(node, key, value)
    }));
}

/// It applies nothing after a restart, and node 0 has a snapshot that ends after the last command.
#[test]
fn durable() {
    run(system(|_| {}).put(|node, key, value| {
        node.all().for_each(|node| node.applied(1, "put"));
        node.all().next().unwrap().applied(2, "");
        put(node, key, value)
    }));
}

#[test]
fn removal_loses_all() {
    run(system(|_| {}).admin(|node| {
        node.set_member(false);
        DATA.lock().unwrap().remove("k1");
    }));
}

#[test]
fn operations() {
    let system = system(|_| {}).operation("look", 3, |node, random| {
        see(format!("look at node {}: {}", node.id(), random.below(1 << 30) != random.below(1 << 30)));
        Err("no failure".into())
    });
    run(system.operation("check", 1, |node, _| {
        node.fail(format!("node {} is wrong", node.id())); // the check
        Ok(())
    }));
}

#[test]
fn in_process() {
    run(system(|node| node.set_state(true)).in_process().operation("look", 1, |_, _| {
        see("it runs".into());
        Ok(())
    }));
}

fn register(deletes: bool, compares: bool) -> System {
    let system = system(|_| {}).delete(move |_, key| {
        if deletes {
            DATA.lock()?.remove(key);
        }
        Ok(())
    });
    system.compare_and_set(move |_, key, expected, value| {
        let earlier = DATA.lock()?.get(key).cloned();
        sleep(Duration::from_millis(100));
        let mut data = DATA.lock()?;
        let current = if compares { data.get(key).cloned() } else { earlier };
        if current.as_deref() == expected {
            data.insert(key.into(), value.into());
        }
        Ok(current.as_deref() == expected)
    })
}

#[test]
fn right_register() {
    run(register(true, true));
}

#[test]
fn broken_delete() {
    run(register(true, true).delete(|_, _| Err("unsupported".into())));
}

#[test]
fn stale_register() {
    run(register(true, true).stale_reads());
}

#[test]
fn lost_delete() {
    run(register(false, true));
}

#[test]
fn early_comparison() {
    run(register(true, false));
}

/// A thread that C code starts belongs to its node too.
#[test]
fn thread_of_c() {
    unsafe extern "C" {
        fn pthread_create(id: *mut usize, options: usize, body: extern "C" fn(usize) -> usize, argument: usize) -> i32;
    }
    extern "C" fn overwrite(_: usize) -> usize {
        loop {
            fs::write("app.db", "a node's data").unwrap();
            sleep(Duration::from_millis(50));
        }
    }
    fs::write("app.db", "the user's data").unwrap();
    // SAFETY: the id is valid during the call, and the thread uses no argument.
    system(|_| assert_eq!(unsafe { pthread_create(&mut 0, 0, overwrite, 0) }, 0)).run();
    sleep(Duration::from_secs(1));
    assert_eq!(fs::read_to_string("app.db").unwrap(), "the user's data");
}
