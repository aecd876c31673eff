//! What a node sees of its process. `analyzer/tests/simulate/node_processes.rs` restarts all nodes once.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::Mutex;
use std::sync::atomic::AtomicU64;

use peerscope::nodes::{Node, System};

const NODES: usize = 2;
const ENOENT: i32 = 2;
const ESRCH: i32 = 3;
const ECHILD: i32 = 10;

unsafe extern "C" {
    safe fn kill(pid: u32, signal: i32) -> i32;
    safe fn getpgid(pid: u32) -> i32;
    fn waitpid(pid: u32, status: *mut i32, options: i32) -> i32;
    fn pthread_mutex_lock(mutex: *const [AtomicU64; 6]) -> i32;
    fn signal(signal: i32, handler: usize) -> usize;
    fn setrlimit(resource: i32, limits: *const [u64; 2]) -> i32;
    fn fcntl(descriptor: i32, command: i32, ...) -> i32;
}

/// Runs a system whose data survives everything.
fn run(start: impl Fn(&Node) + Send + Sync + 'static) {
    static DATA: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
    let system = System::start(start).nodes(NODES).get(|_, key| Ok(DATA.lock()?.get(key).cloned()));
    system
        .put(|_, key, value| {
            DATA.lock()?.insert(key.into(), value.into());
            Ok(())
        })
        .run();
}

fn error_of(result: i32) -> Option<i32> {
    if result < 0 { io::Error::last_os_error().raw_os_error() } else { None }
}

fn error_in<T>(result: io::Result<T>) -> Option<i32> {
    result.err()?.raw_os_error()
}

/// Asks in several ways whether a process exists, which is no child of the caller. It sends no signal.
fn probe(pid: u32, exists: bool) {
    let unless_alive = |error| if exists { None } else { Some(error) };
    assert_eq!(error_of(kill(pid, 0)), unless_alive(ESRCH));
    assert_eq!(error_of(getpgid(pid)), unless_alive(ESRCH));
    // SAFETY: the status may be null.
    assert_eq!(error_of(unsafe { waitpid(pid, std::ptr::null_mut(), 0) }), Some(ECHILD));
    assert_eq!(error_in(fs::metadata(format!("/proc/{pid}"))), unless_alive(ENOENT));
    assert_eq!(error_in(fs::read(format!("/proc/{pid}/cmdline"))), unless_alive(ENOENT));
    assert_eq!(error_in(fs::read_link(format!("/proc/{pid}/exe"))), unless_alive(ENOENT));
}

#[test]
fn good_start_has_its_own_pid() {
    static PIDS: Mutex<Vec<u32>> = Mutex::new(Vec::new());
    // The kernel gives the same answers for the test itself.
    probe(std::process::id(), true);
    run(|node| {
        PIDS.lock().unwrap().push(std::process::id());
        let pids = PIDS.lock().unwrap().clone();
        for (start, pid) in pids.into_iter().enumerate() {
            probe(pid, (start / NODES) as u64 == node.restarts());
        }
    });
    assert_eq!(PIDS.lock().unwrap().len(), 2 * NODES);
}

/// As SQLite does, it remembers its lock by inode.
fn lock(file: &File) {
    const SET_LOCK: i32 = 6;
    const WHOLE_FILE_EXCLUSIVELY: [u64; 4] = [1, 0, 0, 0];
    static LOCKED: Mutex<Vec<u64>> = Mutex::new(Vec::new());
    let inode = file.metadata().unwrap().ino();
    assert!(!LOCKED.lock().unwrap().contains(&inode), "the lock has survived");
    // SAFETY: the buffer is a `struct flock`.
    assert_eq!(unsafe { fcntl(file.as_raw_fd(), SET_LOCK, &WHOLE_FILE_EXCLUSIVELY) }, 0);
    LOCKED.lock().unwrap().push(inode);
}

#[test]
fn good_crash_releases_a_lock_that_is_kept_by_inode() {
    const HOLE: u64 = 1 << 36;
    run(|node| {
        let path = node.dir().join("lock");
        let link = node.dir().join("link");
        let file = File::options().read(true).write(true).create(true).truncate(false).open(&path).unwrap();
        lock(&file);
        lock(&File::create(node.dir().join("../lock")).unwrap());
        if node.restarts() == 0 {
            file.write_all_at(b"end", HOLE).unwrap();
            fs::hard_link(path, link).unwrap();
            file.sync_all().unwrap();
            return;
        }
        let mut end = [0; 3];
        file.read_exact_at(&mut end, HOLE).unwrap();
        assert_eq!(&end, b"end");
        assert_eq!(fs::metadata(link).unwrap().ino(), file.metadata().unwrap().ino());
    });
}

#[test]
fn cannot_copy_lock() {
    const SIZE: u64 = 1 << 36;
    const FILE_SIZE_LIMIT: i32 = 1;
    const FILE_TOO_LARGE: i32 = 25;
    const IGNORE: usize = 1;
    run(|node| {
        let file = File::create(node.dir().join("lock")).unwrap();
        lock(&file);
        if node.id() == 0 {
            file.set_len(SIZE).unwrap();
            file.sync_all().unwrap();
            // SAFETY: the buffer is a `struct rlimit`, and the signal gets no handler.
            unsafe {
                signal(FILE_TOO_LARGE, IGNORE);
                setrlimit(FILE_SIZE_LIMIT, &[SIZE / 2; 2]);
            }
        }
    });
}

#[test]
fn visits_other_node() {
    run(|node| fs::write(format!("../../{}/data/visit", 1 - node.id()), "").unwrap());
}

/// Node 0 waits for a message of node 1.
#[test]
fn channel_of_threads() {
    let (sender, receiver) = std::sync::mpsc::channel();
    let receiver = Mutex::new(Some(receiver));
    run(move |_| {
        let receiver = receiver.lock().unwrap().take();
        match receiver {
            Some(receiver) => receiver.recv().unwrap(),
            None => _ = sender.send(()),
        }
    });
}

#[test]
fn channel_of_tasks() {
    let (sender, receiver) = tokio::sync::mpsc::unbounded_channel();
    let receiver = Mutex::new(Some(receiver));
    run(move |_| {
        let receiver = receiver.lock().unwrap().take();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        match receiver {
            Some(mut receiver) => _ = runtime.block_on(runtime.spawn(async move { receiver.recv().await })),
            None => runtime.block_on(async { _ = sender.send(()) }),
        }
    });
}

#[test]
fn good_channels_lead_to_the_same_node_or_to_the_test() {
    let (to_test, from_nodes) = std::sync::mpsc::channel();
    std::thread::spawn(move || from_nodes.iter().count());
    run(move |_| {
        let (sender, receiver) = std::sync::mpsc::sync_channel(0);
        std::thread::spawn(move || sender.send(()));
        receiver.recv().unwrap();
        to_test.send(()).unwrap();
    });
}

#[test]
fn shared_mutex_of_c() {
    #[repr(align(64))]
    struct Aligned([AtomicU64; 6]);
    static MUTEX: Aligned = Aligned([const { AtomicU64::new(0) }; 6]);
    run(|node| {
        if node.id() == 0 {
            // SAFETY: zeros are an unlocked `pthread_mutex_t`, which is no larger.
            unsafe { pthread_mutex_lock(&MUTEX.0) };
            std::thread::park();
        }
    });
}
