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
