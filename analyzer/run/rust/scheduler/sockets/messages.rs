//! `sendmsg`, `recvmsg` and their batched forms on UDP, as QUIC libraries use them. Control messages do not travel.

use alloc::vec;
use alloc::vec::Vec;

use super::Socket;
use super::transfer::{MAX_DATAGRAM, receive_datagram};
use crate::baton::Baton;
use crate::descriptors::DONT_WAIT;
use crate::kernel::{self, Arguments, EINVAL, array, input, load, output, padded, store};
use crate::protocol::Refusal;
use crate::simulation::Simulation;

const TRUNCATED: usize = 0x20;
const WAIT_FOR_ONE: usize = 0x1_0000;

/// `struct msghdr`.
#[repr(C)]
struct Message {
    address: usize,
    address_length: u32,
    parts: usize,
    part_count: usize,
    control: usize,
    control_length: usize,
    flags: u32,
}

impl Simulation {
    /// # Safety
    /// The arguments must be valid for the call.
    pub(super) unsafe fn transfer_message(
        &mut self,
        socket: &mut Socket,
        number: usize,
        arguments: Arguments,
    ) -> isize {
        let [descriptor, pointer, flags, ..] = arguments;
        // SAFETY: the caller's promise, and our own buffers are valid for their lengths.
        unsafe {
            let Some(mut message) = load::<Message>(pointer) else { return EINVAL };
            let parts = array::<[usize; 2]>(message.parts, message.part_count).iter();
            let parts = Vec::from_iter(parts.map(|[start, length]| array::<u8>(*start, *length)));
            if number == kernel::SENDMSG {
                let (data, length) = (parts.concat(), message.address_length as usize);
                return self
                    .send_datagram(socket, [descriptor, input(&data[..]), data.len(), flags, message.address, length]);
            }
            let room: usize = parts.iter().map(|part| part.len()).sum();
            let mut data = vec![0; room.min(MAX_DATAGRAM)];
            let (buffer, length) = (output(&mut data[..]), output(&mut message.address_length));
            let size =
                receive_datagram(socket, [descriptor, buffer, data.len(), flags | TRUNCATED, message.address, length]);
            let Ok(size) = usize::try_from(size) else { return size };
            parts.into_iter().flatten().zip(data).take(size).for_each(|(slot, byte)| *slot = byte);
            store(
                pointer,
                Message { control_length: 0, flags: if size > room { TRUNCATED as u32 } else { 0 }, ..message },
            );
            (if flags & TRUNCATED == 0 { size.min(room) } else { size }) as isize
        }
    }
}

impl Baton {
    /// `sendmmsg` or `recvmmsg`.
    ///
    /// # Safety
    /// The arguments must be valid for the call.
    pub(crate) unsafe fn transfer_batch(&mut self, number: usize, arguments: Arguments) -> isize {
        let [descriptor, messages, count, flags, timeout, _] = arguments;
        let single = if number == kernel::SENDMMSG { kernel::SENDMSG } else { kernel::RECVMSG };
        if single == kernel::RECVMSG && timeout != 0 {
            self.refuse(Refusal::SocketFeature, number);
        }
        for done in 0..count as u32 as usize {
            // Each message is followed by its length, padded to a word.
            let message = messages + done * (size_of::<Message>() + size_of::<usize>());
            let extra = if done > 0 && flags & WAIT_FOR_ONE != 0 { DONT_WAIT } else { 0 };
            // SAFETY: the caller's promise.
            unsafe {
                match self.transfer(single, padded([descriptor, message, flags & !WAIT_FOR_ONE | extra])) {
                    error @ ..0 => return if done == 0 { error } else { done as isize },
                    length => store(message + size_of::<Message>(), length as u32),
                }
            }
        }
        count as u32 as isize
    }
}
