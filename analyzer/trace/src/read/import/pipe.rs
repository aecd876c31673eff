//! Reads a pipe with a time limit, so that its lines can be shown while it is still being written.

use std::io::{self, Read};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};

pub(super) struct Pipe {
    chunks: Receiver<io::Result<Vec<u8>>>,
}

/// Why [`Pipe::gather`] has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    Full,
    Time,
    End,
}

impl Pipe {
    /// Reads `input` on a thread of its own, because a read cannot have a time limit.
    pub(super) fn new(mut input: impl Read + Send + 'static) -> Pipe {
        let (sender, chunks) = sync_channel(16);
        std::thread::spawn(move || {
            let mut buffer = vec![0; 64 << 10];
            loop {
                let chunk = match input.read(&mut buffer) {
                    Ok(0) => return,
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                    result => result.map(|length| buffer[..length].to_vec()),
                };
                if sender.send(chunk).is_err() {
                    return;
                }
            }
        });
        Pipe { chunks }
    }

    /// Waits for input, and appends to `text` what arrives within `time` after that, up to about `size` bytes.
    pub(super) fn gather(&self, text: &mut Vec<u8>, size: usize, time: Duration) -> io::Result<Stop> {
        let full = text.len() + size;
        let Ok(first) = self.chunks.recv() else { return Ok(Stop::End) };
        text.extend(first?);
        let due = Instant::now() + time;
        while text.len() < full {
            match self.chunks.recv_timeout(due.saturating_duration_since(Instant::now())) {
                Ok(chunk) => text.extend(chunk?),
                Err(RecvTimeoutError::Timeout) => return Ok(Stop::Time),
                Err(RecvTimeoutError::Disconnected) => return Ok(Stop::End),
            }
        }
        Ok(Stop::Full)
    }

    /// All input that has not been gathered.
    pub(super) fn into_rest(self) -> impl Read {
        Rest { chunks: self.chunks, chunk: io::Cursor::default() }
    }
}

struct Rest {
    chunks: Receiver<io::Result<Vec<u8>>>,
    chunk: io::Cursor<Vec<u8>>,
}

impl Read for Rest {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.chunk.position() == self.chunk.get_ref().len() as u64 {
            self.chunk = io::Cursor::new(self.chunks.recv().unwrap_or(Ok(Vec::new()))?);
        }
        self.chunk.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn text_is_gathered_before_the_input_ends_and_the_rest_is_not_lost() {
        let (reader, mut writer) = io::pipe().expect("a pipe");
        writer.write_all(b"one\ntw").expect("written");
        let pipe = Pipe::new(reader);
        let mut text = Vec::new();
        assert_eq!(pipe.gather(&mut text, 100, Duration::ZERO).expect("read"), Stop::Time);
        assert_eq!(text, b"one\ntw");
        writer.write_all(b"o").expect("written");
        drop(writer);
        pipe.into_rest().read_to_end(&mut text).expect("read");
        assert_eq!(text, b"one\ntwo");
    }
}
