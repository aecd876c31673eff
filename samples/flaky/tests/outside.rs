//! Correct tests that cannot be simulated, because they use outside resources. None sends anything beyond loopback.

use std::fs::File;
use std::net::{TcpStream, UdpSocket};
use std::time::Duration;

#[test]
fn child_process() {
    assert!(std::process::Command::new("true").status().unwrap().success());
}

/// The address is reserved for documentation, so no machine has it.
#[test]
fn foreign_address() {
    assert!(UdpSocket::bind("192.0.2.77:0").is_err());
}

/// `FLAKY_SERVER` is the address of a loopback server in another process.
#[test]
fn server_of_another_process() {
    assert!(std::env::var("FLAKY_SERVER").map_or(true, |address| TcpStream::connect(address).is_ok()));
}

#[test]
fn file_lock() {
    let path = std::env::temp_dir().join(format!("flaky-lock-{}", std::process::id()));
    let [first, second] = [(); 2].map(|()| File::create(&path).unwrap());
    first.lock().unwrap();
    std::thread::spawn(move || {
        std::thread::sleep(Duration::from_millis(10));
        drop(first);
    });
    assert!(second.lock().is_ok());
    std::fs::remove_file(path).unwrap();
}
