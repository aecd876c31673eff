//! Tests of how sockets, files and threads behave. They must pass both on the real kernel and in the simulator.

use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream, UdpSocket};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::{Arc, Barrier, Condvar, Mutex, RwLock, mpsc};
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant, SystemTime};

const SHORT: Duration = Duration::from_millis(20);

fn connection() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    (TcpStream::connect(listener.local_addr().unwrap()).unwrap(), listener.accept().unwrap().0)
}

fn temporary(name: &str) -> std::path::PathBuf {
    std::env::temp_dir().join(format!("flaky-{name}-{}", std::process::id()))
}

#[test]
fn both_ends_agree_on_addresses() {
    let listener = TcpListener::bind("0.0.0.0:0").unwrap();
    let client = TcpStream::connect(("localhost", listener.local_addr().unwrap().port())).unwrap();
    let (server, address) = listener.accept().unwrap();
    assert_eq!(address, client.local_addr().unwrap());
    assert_eq!(server.try_clone().unwrap().local_addr().unwrap(), client.peer_addr().unwrap());
    assert_eq!(TcpListener::bind(listener.local_addr().unwrap()).unwrap_err().kind(), ErrorKind::AddrInUse);
}

#[test]
fn a_closed_port_refuses() {
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    assert_eq!(TcpStream::connect(address).unwrap_err().kind(), ErrorKind::ConnectionRefused);
}

#[test]
fn options_keep_their_values() {
    let (client, _server) = connection();
    assert!(!client.nodelay().unwrap());
    client.set_nodelay(true).and_then(|()| client.set_ttl(7)).unwrap();
    assert_eq!((client.nodelay().unwrap(), client.ttl().unwrap()), (true, 7));
}

#[test]
fn a_read_times_out() {
    let ((mut client, _server), start) = (connection(), Instant::now());
    client.set_read_timeout(Some(SHORT)).unwrap();
    assert_eq!(client.read(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
    assert!(start.elapsed() >= SHORT / 2);
}

#[test]
fn a_half_closed_connection_carries_more_than_its_buffers() {
    let (mut client, mut server) = connection();
    client.shutdown(Shutdown::Write).unwrap();
    spawn(move || {
        assert_eq!(server.read(&mut [0]).unwrap(), 0);
        assert_eq!(server.write(&vec![1; 8 << 20]).unwrap(), 8 << 20);
    });
    assert_eq!(std::io::copy(&mut client, &mut std::io::sink()).unwrap(), 8 << 20);
}

#[test]
fn only_the_first_write_after_a_close_succeeds() {
    let (mut client, server) = connection();
    drop(server);
    client.write_all(b"a").unwrap();
    sleep(SHORT);
    assert_eq!(client.write(b"b").unwrap_err().kind(), ErrorKind::BrokenPipe);
}

#[test]
fn a_connected_datagram_socket_hears_only_its_peer() {
    let [one, other, stranger] = [(); 3].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
    one.connect(other.local_addr().unwrap()).unwrap();
    stranger.send_to(b"no", one.local_addr().unwrap()).unwrap();
    other.send_to(b"yes", one.local_addr().unwrap()).unwrap();
    assert_eq!(one.recv_from(&mut [0; 8]).unwrap(), (3, other.local_addr().unwrap()));
}

#[test]
fn pipes_and_unix_sockets_block() {
    let (path, (mut reader, mut writer)) = (temporary("socket"), std::io::pipe().unwrap());
    let listener = UnixListener::bind(&path).unwrap();
    spawn(move || std::io::copy(&mut listener.accept().unwrap().0, &mut writer));
    UnixStream::connect(&path).unwrap().write_all(b"through").unwrap();
    std::fs::remove_file(path).unwrap();
    assert_eq!(std::io::read_to_string(&mut reader).unwrap(), "through");
}

#[test]
fn a_file_is_as_old_as_the_clock_says() {
    let path = temporary("file");
    std::fs::write(&path, "text").unwrap();
    sleep(SHORT);
    let age = SystemTime::now().duration_since(path.metadata().unwrap().modified().unwrap()).unwrap();
    std::fs::remove_file(path).unwrap();
    assert!(age >= SHORT && age < Duration::from_secs(600), "{age:?}");
}

#[test]
fn a_thread_local_destructor_can_block() {
    struct Farewell(mpsc::SyncSender<u8>);
    impl Drop for Farewell {
        fn drop(&mut self) {
            self.0.send(1).unwrap();
        }
    }
    thread_local!(static FAREWELL: std::cell::Cell<Option<Farewell>> = const { std::cell::Cell::new(None) });
    let (sender, receiver) = mpsc::sync_channel(0);
    spawn(move || FAREWELL.set(Some(Farewell(sender))));
    sleep(SHORT);
    assert_eq!(receiver.recv(), Ok(1));
}

#[test]
fn contended_locks_and_conditions_are_no_hang() {
    let shared = Arc::new((Mutex::new(0), Condvar::new(), RwLock::new(0), Barrier::new(4)));
    let worker = |turn| {
        let shared = shared.clone();
        spawn(move || {
            let (next, changed, total, barrier) = &*shared;
            barrier.wait();
            let mut next = changed.wait_while(next.lock().unwrap(), |next| *next != turn).unwrap();
            *total.write().unwrap() += 1;
            assert!(total.try_read().is_ok_and(|total| *total == turn + 1));
            *next += 1;
            changed.notify_all();
        })
    };
    Vec::from_iter((0..4).rev().map(worker)).into_iter().for_each(|thread| thread.join().unwrap());
}

#[test]
fn a_panic_of_another_thread_fails_nothing() {
    assert!(spawn(|| panic!("as intended")).join().is_err());
}

#[test]
#[should_panic(expected = "as intended")]
fn an_expected_panic_passes() {
    panic!("as intended");
}

#[test]
#[ignore = "to be reported as skipped"]
fn an_ignored_test_does_not_run() {
    panic!("it ran");
}

#[test]
fn an_existing_file_is_not_from_the_future() {
    assert!(std::fs::metadata(std::env::current_exe().unwrap()).unwrap().modified().unwrap().elapsed().is_ok());
}

#[test]
fn sleeping_takes_no_cpu_time() {
    unsafe extern "C" {
        fn clock_gettime(clock: i32, time: &mut [u64; 2]) -> i32;
    }
    const THREAD_CPU: i32 = 3;
    let mut time = [0; 2];
    std::thread::sleep(Duration::from_secs(1));
    // SAFETY: the buffer is a `timespec`.
    assert_eq!((unsafe { clock_gettime(THREAD_CPU, &mut time) }, time[0]), (0, 0));
}

#[test]
fn a_wildcard_address_overlaps_loopback() {
    let first = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = first.local_addr().unwrap().port();
    assert_eq!(TcpListener::bind(("0.0.0.0", port)).unwrap_err().kind(), ErrorKind::AddrInUse);
    drop(first);
    let _any = TcpListener::bind(("0.0.0.0", port)).unwrap();
    assert_eq!(TcpListener::bind(("127.0.0.1", port)).unwrap_err().kind(), ErrorKind::AddrInUse);
}

#[test]
fn small_writes_arrive_before_the_end_of_the_stream() {
    let (mut client, mut server) = connection();
    (0..3000_u32).for_each(|number| client.write_all(&number.to_be_bytes()).unwrap());
    client.shutdown(Shutdown::Write).unwrap();
    let mut all = Vec::new();
    server.read_to_end(&mut all).unwrap();
    assert_eq!(all, Vec::from_iter((0..3000_u32).flat_map(u32::to_be_bytes)));
}

#[test]
fn many_datagrams_wait_for_their_receiver() {
    let [sender, receiver] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
    (0..50).for_each(|number| _ = sender.send_to(&[number], receiver.local_addr().unwrap()).unwrap());
    let mut buffer = [0; 2];
    (0..50).for_each(|number| assert_eq!((receiver.recv(&mut buffer).unwrap(), buffer[0]), (1, number)));
}

#[test]
#[cfg(all(target_os = "linux", target_pointer_width = "64"))]
fn datagrams_travel_in_batches() {
    use std::os::fd::AsRawFd;
    /// `struct mmsghdr`, in words. The last two are the flags and the length.
    type Message = [usize; 8];
    unsafe extern "C" {
        fn sendmmsg(socket: i32, messages: *mut Message, count: u32, flags: i32) -> i32;
        fn recvmmsg(socket: i32, messages: *mut Message, count: u32, flags: i32, timeout: usize) -> i32;
    }
    const TRUNCATED: usize = 0x20;
    let [sender, receiver] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
    sender.connect(receiver.local_addr().unwrap()).unwrap();
    let mut buffers = [[0_u8; 3]; 2];
    let sent = ["ab", "cdef"].map(|text| [text.as_ptr() as usize, text.len()]);
    let room = buffers.each_mut().map(|buffer| [buffer.as_mut_ptr() as usize, buffer.len()]);
    let [mut outgoing, mut incoming] =
        [&sent, &room].map(|parts| parts.each_ref().map(|part| [0, 0, part.as_ptr() as usize, 1, 0, 0, 0, 0]));
    // SAFETY: each message points to one live buffer.
    unsafe {
        assert_eq!(sendmmsg(sender.as_raw_fd(), outgoing.as_mut_ptr(), 2, 0), 2);
        assert_eq!(recvmmsg(receiver.as_raw_fd(), incoming.as_mut_ptr(), 2, 0, 0), 2);
    }
    assert_eq!(buffers, [*b"ab\0", *b"cde"]);
    assert_eq!(incoming.map(|[.., flags, length]| (flags & TRUNCATED, length)), [(0, 2), (TRUNCATED, 3)]);
}

#[test]
fn shutting_down_ends_only_the_own_side() {
    let (mut client, server) = connection();
    server.shutdown(Shutdown::Read).unwrap();
    (0..4).for_each(|_| client.write_all(b"ignored").unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let same = TcpStream::from(std::os::fd::OwnedFd::from(listener.try_clone().unwrap()));
    let accepting = spawn(move || listener.accept().unwrap_err().kind());
    same.shutdown(Shutdown::Both).unwrap();
    assert_eq!(accepting.join().unwrap(), ErrorKind::InvalidInput);
}

#[test]
fn removing_a_file_modifies_its_directory() {
    let directory = temporary("entries");
    std::fs::create_dir_all(directory.join("inner")).unwrap();
    let before = directory.metadata().unwrap().modified().unwrap();
    sleep(SHORT);
    std::fs::remove_dir(directory.join("inner")).unwrap();
    assert!(directory.metadata().unwrap().modified().unwrap() > before);
    std::fs::remove_dir(directory).unwrap();
}

#[test]
fn a_thread_of_c_has_its_real_id() {
    unsafe extern "C" {
        safe fn gettid() -> i32;
        fn thrd_create(thread: &mut usize, run: extern "C" fn(usize) -> i32, argument: usize) -> i32;
        fn thrd_join(thread: usize, result: &mut i32) -> i32;
    }
    extern "C" fn run(_: usize) -> i32 {
        sleep(SHORT);
        std::fs::exists(format!("/proc/self/task/{}", gettid())).unwrap().into()
    }
    let (mut thread, mut result, start) = (0, 0, Instant::now());
    // SAFETY: the thread is joined once.
    assert_eq!(unsafe { [thrd_create(&mut thread, run, 0), thrd_join(thread, &mut result)] }, [0, 0]);
    assert!(result == 1 && start.elapsed() >= SHORT);
}

#[test]
fn the_vdso_has_the_same_clock() {
    type Clock = extern "C" fn(i32, &mut [u64; 2]) -> i32;
    unsafe extern "C" {
        fn dlopen(name: *const std::ffi::c_char, flags: i32) -> usize;
        fn dlsym(library: usize, name: *const std::ffi::c_char) -> Option<Clock>;
    }
    let name = if cfg!(target_arch = "aarch64") { c"__kernel_clock_gettime" } else { c"__vdso_clock_gettime" };
    // SAFETY: the function has this type.
    let read = unsafe { dlsym(dlopen(c"linux-vdso.so.1".as_ptr(), 1), name.as_ptr()) }.unwrap();
    let mut time = [0; 2];
    assert_eq!(read(0, &mut time), 0);
    assert!(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs().abs_diff(time[0]) < 60);
}

#[test]
fn only_files_and_directories_can_be_synced() {
    let path = temporary("synced");
    std::fs::File::create(&path).unwrap().sync_data().unwrap();
    std::fs::File::open(std::env::temp_dir()).unwrap().sync_all().unwrap();
    let socket = std::fs::File::from(std::os::fd::OwnedFd::from(UnixStream::pair().unwrap().0));
    assert_eq!(socket.sync_all().unwrap_err().kind(), ErrorKind::InvalidInput);
    std::fs::remove_file(path).unwrap();
}
