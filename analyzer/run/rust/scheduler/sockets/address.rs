//! Converts between IP addresses and the names of the Unix sockets that simulate them.

use core::net::{Ipv4Addr, Ipv6Addr};

use crate::kernel::{self, array, load, store};

pub(super) const UNIX: u16 = 1;
pub(super) const V4: u16 = 2;
pub(super) const V6: u16 = 10;

/// A `sockaddr_un` in the abstract namespace: the family, a zero, a tag, the process ID, the IP address and the port.
pub(super) type Name = [u8; 26];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Address {
    /// An IPv4 address is mapped.
    pub(super) ip: Ipv6Addr,
    pub(super) port: u16,
}

impl Address {
    pub(super) fn any(family: u16, port: u16) -> Address {
        Address { ip: if family == V4 { Ipv4Addr::UNSPECIFIED.to_ipv6_mapped() } else { Ipv6Addr::UNSPECIFIED }, port }
    }

    pub(super) fn family(self) -> u16 {
        if self.ip.to_ipv4_mapped().is_some() { V4 } else { V6 }
    }

    pub(super) fn is_local(self) -> bool {
        self.ip.to_canonical().is_loopback() || self.ip.to_canonical().is_unspecified()
    }

    /// The address that the other end sees.
    pub(super) fn specified(self) -> Address {
        let loopback = if self.family() == V4 { Ipv4Addr::LOCALHOST.to_ipv6_mapped() } else { Ipv6Addr::LOCALHOST };
        if self.ip.to_canonical().is_unspecified() { Address { ip: loopback, ..self } } else { self }
    }

    /// The addresses to which a socket can be bound so that this one reaches it.
    pub(super) fn receivers(self) -> [Address; 3] {
        [self.specified(), Address::any(self.family(), self.port), Address::any(V6, self.port)]
    }

    /// Reads a `sockaddr_in` or `sockaddr_in6`.
    ///
    /// # Safety
    /// `pointer` must be null or valid for `length` bytes.
    pub(super) unsafe fn read(pointer: usize, length: usize) -> Option<Address> {
        // SAFETY: the caller's promise.
        let bytes: &[u8] = unsafe { array(pointer, length as u32 as usize) };
        let ip = match u16::from_ne_bytes(*bytes.first_chunk()?) {
            V4 => Ipv4Addr::from(*bytes.get(4..)?.first_chunk::<4>()?).to_ipv6_mapped(),
            V6 => Ipv6Addr::from(*bytes.get(8..)?.first_chunk::<16>()?),
            _ => return None,
        };
        Some(Address { ip, port: u16::from_be_bytes([bytes[2], bytes[3]]) })
    }

    /// Returns the address from a system call on a socket of this family.
    ///
    /// # Safety
    /// `length` must be null, or point to the size of the buffer at `pointer`.
    pub(super) unsafe fn write(self, family: u16, pointer: usize, length: usize) {
        let (mut bytes, ip, size) = ([0; 28], self.ip.octets(), if family == V4 { 16 } else { 28 });
        bytes[..2].copy_from_slice(&family.to_ne_bytes());
        bytes[2..4].copy_from_slice(&self.port.to_be_bytes());
        match family {
            V4 => bytes[4..8].copy_from_slice(&ip[12..]),
            _ => bytes[8..24].copy_from_slice(&ip),
        }
        // SAFETY: the caller's promise.
        unsafe {
            let buffer: &mut [u8] = array(pointer, load::<u32>(length).map_or(0, |room| room.min(size) as usize));
            buffer.copy_from_slice(&bytes[..buffer.len()]);
            store(length, size);
        }
    }

    pub(super) fn name(self) -> Name {
        let mut name = [0; 26];
        name[..4].copy_from_slice(&[UNIX as u8, 0, 0, b'P']);
        // SAFETY: no arguments.
        name[4..8].copy_from_slice(&(unsafe { kernel::call(kernel::GETPID, []) } as u32).to_ne_bytes());
        name[8..24].copy_from_slice(&self.ip.octets());
        name[24..].copy_from_slice(&self.port.to_be_bytes());
        name
    }

    pub(super) fn of_name(name: &Name) -> Address {
        let ip: [u8; 16] = core::array::from_fn(|index| name[8 + index]);
        Address { ip: ip.into(), port: u16::from_be_bytes([name[24], name[25]]) }
    }
}
