//! The stop record: when and why a supervisor ended the process. It occupies reserved bytes of the file head, so
//! another process can write it, and readers that predate it ignore it.

use std::io::{Read, Seek, SeekFrom, Write};

use super::{Image, ReadError};
use crate::header::{StopReason, Stopped};

const OFFSET: usize = 72;
const LEN: usize = 16;

impl Stopped {
    /// Writes this record into the head of a native trace.
    ///
    /// # Errors
    /// If `file` is not a native trace, or cannot be written.
    #[doc(hidden)]
    pub fn write_to(self, file: &mut (impl Read + Write + Seek)) -> Result<(), ReadError> {
        if !super::reader::read_head(file)?.is_chained {
            return Err(ReadError::Corrupt(super::Corrupt("version 1 of the format has no stop record")));
        }
        file.seek(SeekFrom::Start(OFFSET as u64))?;
        Ok(file.write_all(&self.encode())?)
    }

    fn encode(self) -> [u8; LEN] {
        let mut bytes = [0; LEN];
        bytes[..8].copy_from_slice(&self.at_ns.to_le_bytes());
        bytes[8..12].copy_from_slice(&(self.why as u32).to_le_bytes());
        let crc = crc32fast::hash(&bytes[..12]);
        bytes[12..].copy_from_slice(&crc.to_le_bytes());
        bytes
    }

    /// The record in a file head, if there is an intact one.
    pub(super) fn decode(head: &[u8]) -> Option<Stopped> {
        let bytes = head.get(OFFSET..OFFSET + LEN)?;
        let at_ns = u64::from_le_bytes(*bytes.first_chunk()?);
        StopReason::ALL.into_iter().map(|why| Stopped::new(at_ns, why)).find(|stopped| stopped.encode() == bytes)
    }
}

impl Image {
    /// Records when and why the run was ended.
    pub fn stop(&mut self, stopped: Stopped) {
        self.header.meta.extend(stopped.meta());
        self.tables.meta.extend(stopped.meta());
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;
    use crate::header::TraceHeader;
    use crate::wire::ImageBuilder;

    fn file(image: &Image) -> Cursor<Vec<u8>> {
        let mut file = Cursor::new(Vec::new());
        image.write_to(&mut file).unwrap();
        file
    }

    fn read(file: &mut Cursor<Vec<u8>>) -> Image {
        let (image, problems) = Image::read(file).unwrap();
        assert_eq!(problems, []);
        image
    }

    #[test]
    fn a_stop_record_survives_conversion_and_a_damaged_one_is_ignored() {
        for why in StopReason::ALL {
            let mut trace = file(&ImageBuilder::new(TraceHeader::default()).finish());
            assert_eq!(read(&mut trace).header.stopped(), None);
            let stopped = Stopped::new(7_000, why);
            stopped.write_to(&mut trace).unwrap();
            assert_eq!(read(&mut file(&read(&mut trace))).header.stopped(), Some(stopped));
            trace.get_mut()[OFFSET] ^= 1;
            assert_eq!(read(&mut trace).header.stopped(), None);
        }
    }

    #[test]
    fn other_files_are_left_unchanged() {
        let mut other = Cursor::new(vec![b'x'; 5_000]);
        assert!(Stopped::new(1, StopReason::Hang).write_to(&mut other).is_err());
        assert_eq!(other.into_inner(), [b'x'; 5_000]);
    }
}
