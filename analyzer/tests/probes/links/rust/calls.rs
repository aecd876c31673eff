//! Makes the calls of `../probes.txt` on the sockets of `std`, whether those are simulated or the kernel's.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsRawFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{self as unix, UnixListener, UnixStream};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex};
use std::time::Duration;

const SOCKET: i32 = 1;
const TCP: i32 = 6;

unsafe extern "C" {
    fn setsockopt(descriptor: i32, level: i32, name: i32, value: *const i32, length: u32) -> i32;
}

pub(crate) type Job = Box<dyn FnOnce() + Send>;

/// A socket that a call can use while another call blocks on it.
struct Slot<T>(Mutex<Option<Arc<T>>>);

impl<T> Slot<T> {
    fn new() -> Slot<T> {
        Slot(Mutex::new(None))
    }

    fn get(&self) -> Arc<T> {
        self.0.lock().unwrap().clone().expect("the probe has not opened this socket")
    }

    fn set(&self, socket: Option<T>) {
        *self.0.lock().unwrap() = socket.map(Arc::new);
    }
}

/// Those of one node in one probe.
struct Sockets {
    own: SocketAddr,
    other: SocketAddr,
    listener: Slot<TcpListener>,
    stream: Slot<TcpStream>,
    datagrams: Slot<UdpSocket>,
    unix_listener: Slot<UnixListener>,
}

/// The state of all probes, by the address of each node.
#[derive(Default)]
pub(crate) struct Calls {
    sockets: BTreeMap<SocketAddr, Arc<Sockets>>,
    blocked: BTreeMap<SocketAddr, Receiver<String>>,
}

impl Calls {
    /// Starts `call` through `spawn`, and waits for its result for the time `limit`.
    pub(crate) fn make(
        &mut self,
        [own, other]: [SocketAddr; 2],
        call: &str,
        limit: Duration,
        spawn: impl FnOnce(Job),
    ) -> String {
        let result = if call == "resume" {
            let Some(result) = self.blocked.remove(&own) else { return "nothing has blocked".into() };
            result
        } else {
            let sockets = Arc::clone(self.sockets.entry(own).or_insert_with(|| Arc::new(Sockets::new(own, other))));
            let (sender, result) = mpsc::channel();
            let call = call.to_owned();
            spawn(Box::new(move || _ = sender.send(sockets.perform(&call).unwrap_or_else(name_of))));
            result
        };
        result.recv_timeout(limit).unwrap_or_else(|_| {
            self.blocked.insert(own, result);
            "blocks".into()
        })
    }
}

impl Sockets {
    fn new(own: SocketAddr, other: SocketAddr) -> Sockets {
        Sockets {
            own,
            other,
            listener: Slot::new(),
            stream: Slot::new(),
            datagrams: Slot::new(),
            unix_listener: Slot::new(),
        }
    }

    fn perform(&self, call: &str) -> io::Result<String> {
        let words = Vec::from_iter(call.split(' '));
        let number = |at: usize| words[at].parse::<i32>().unwrap();
        match words[0] {
            "listen" => self.listener.set(Some(TcpListener::bind(self.own)?)),
            "unlisten" => self.listener.set(None),
            "accept" => self.stream.set(Some(self.listener.get().accept()?.0)),
            "dial" => self.stream.set(Some(TcpStream::connect(self.other)?)),
            "write" => (&*self.stream.get()).write_all(&pattern(number(1)))?,
            "read" => {
                let mut bytes = vec![0; number(1) as usize];
                (&*self.stream.get()).read_exact(&mut bytes)?;
                if bytes != pattern(number(1)) {
                    return Ok("other bytes".into());
                }
            }
            "close" => self.stream.set(None),
            "close-write" => self.stream.get().shutdown(Shutdown::Write)?,
            "keep-alive" => {
                self.set_option(TCP, 4, &[number(1)])?;
                self.set_option(TCP, 5, &[number(2)])?;
                self.set_option(TCP, 6, &[number(3)])?;
                self.set_option(SOCKET, 9, &[1])?;
            }
            "user-timeout" => self.set_option(TCP, 18, &[number(1)])?,
            "syn-count" => self.set_option(TCP, 7, &[number(1)])?,
            "send-buffer" => self.set_option(SOCKET, 7, &[number(1)])?,
            "linger" => self.set_option(SOCKET, 13, &[1, number(1)])?,
            "bind" => self.datagrams.set(Some(UdpSocket::bind(self.own)?)),
            "unbind" => self.datagrams.set(None),
            "connect" => self.datagrams.get().connect(self.other)?,
            "send" => _ = self.datagrams.get().send_to(&pattern(number(1)), self.other)?,
            "receive" => return Ok(self.datagrams.get().recv(&mut [0; 100])?.to_string()),
            "listen-unix" => self.unix_listener.set(Some(UnixListener::bind_addr(&unix_name(self.own)?)?)),
            "dial-unix" => _ = UnixStream::connect_addr(&unix_name(self.other)?)?,
            _ => return Ok("unknown call".into()),
        }
        Ok("ok".into())
    }

    fn set_option(&self, level: i32, name: i32, value: &[i32]) -> io::Result<()> {
        let stream = self.stream.get();
        // SAFETY: the value is valid for its length.
        match unsafe { setsockopt(stream.as_raw_fd(), level, name, value.as_ptr(), size_of_val(value) as u32) } {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    }
}

fn unix_name(address: SocketAddr) -> io::Result<unix::SocketAddr> {
    // The name must be the same in all nodes, and differ from that of another copy of these probes.
    unix::SocketAddr::from_abstract_name(format!("{} {address}", env!("CARGO_MANIFEST_DIR")))
}

/// Its period is a prime, so that a lost or repeated block shows.
fn pattern(length: i32) -> Vec<u8> {
    let mut bytes = Vec::from_iter(0..251).repeat(length as usize / 251 + 1);
    bytes.truncate(length as usize);
    bytes
}

fn name_of(error: io::Error) -> String {
    match error.kind() {
        ErrorKind::UnexpectedEof => "EOF".into(),
        ErrorKind::BrokenPipe => "EPIPE".into(),
        ErrorKind::ConnectionReset => "ECONNRESET".into(),
        ErrorKind::ConnectionRefused => "ECONNREFUSED".into(),
        ErrorKind::TimedOut => "ETIMEDOUT".into(),
        _ => error.to_string(),
    }
}
