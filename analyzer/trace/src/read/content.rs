//! Opens a file, a pipe or standard input, and undoes gzip compression and UTF-16 encoding.
//!
//! Readers need to seek, so anything but an uncompressed file is held in memory.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek};
use std::path::Path;
use std::sync::OnceLock;

use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::bufread::GzDecoder;

/// A seekable source of input bytes.
pub(super) trait Content: Read + Seek {}

impl<T: Read + Seek> Content for T {}

/// The first bytes of a native file.
pub(super) const MARK: &[u8] = b"\x89PScope\n";
const GZIP: &[u8] = b"\x1f\x8b";
/// The limit on piped or decompressed input.
const MAX_IN_MEMORY: u64 = 1 << 30;

/// Removes a byte order mark from `input`, and converts it to UTF-8 if the mark is that of UTF-16. Other bytes stay.
pub fn as_utf8(input: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(input)
}

/// Whether an input that begins with `head` can be cut at the end of a line.
pub(super) fn is_text(head: &[u8]) -> bool {
    const SURVEYED: usize = 4096;
    !head.starts_with(MARK) && !head.starts_with(GZIP) && !head.iter().take(SURVEYED).any(|byte| *byte == 0)
}

/// Whether `path` is `-`, which stands for standard input.
pub(super) fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Returns all of standard input. The first call reads it from `input`, because some commands open it twice.
pub(super) fn stdin_through(input: impl Read) -> &'static io::Result<Vec<u8>> {
    static STDIN: OnceLock<io::Result<Vec<u8>>> = OnceLock::new();
    STDIN.get_or_init(|| read_pipe(input))
}

/// The decompressed bytes of one input.
pub(super) struct Opened {
    /// Text must be read through [`as_utf8`].
    pub(super) content: Box<dyn Content>,
    /// The start of `content` in UTF-8, which decides its format.
    pub(super) head: Vec<u8>,
    /// The compressed stream ends early.
    pub(super) is_truncated: bool,
}

impl Opened {
    pub(super) fn new(path: &Path) -> Result<Opened, String> {
        let failed = |error: &io::Error| format!("cannot be read: {error}");
        let content: Box<dyn Content> = if is_stdin(path) {
            Box::new(Cursor::new(stdin_through(io::stdin()).as_ref().map_err(failed)?))
        } else if is_named_pipe(path) {
            return Err("is a named pipe, which might never end; expected a regular file".to_owned());
        } else {
            let file = File::open(path).map_err(|error| format!("cannot be opened: {error}"))?;
            match file.metadata().is_ok_and(|metadata| metadata.is_file()) {
                true => Box::new(file),
                false => Box::new(Cursor::new(read_pipe(file).map_err(|error| failed(&error))?)),
            }
        };
        Opened::decode(content, MAX_IN_MEMORY).map_err(|error| failed(&error))
    }

    fn peek(mut content: Box<dyn Content>, is_truncated: bool) -> io::Result<Opened> {
        let head = read_head(as_utf8(&mut content))?;
        content.rewind()?;
        Ok(Opened { content, head, is_truncated })
    }

    fn decode(content: Box<dyn Content>, limit: u64) -> io::Result<Opened> {
        let opened = Opened::peek(content, false)?;
        if opened.head.starts_with(GZIP) { decompress(opened.content, limit) } else { Ok(opened) }
    }
}

fn read_head(input: impl Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    input.take(peerscope_import::HEAD as u64).read_to_end(&mut head)?;
    Ok(head)
}

fn read_pipe(mut pipe: impl Read) -> io::Result<Vec<u8>> {
    let head = read_head(&mut pipe)?;
    if head.len() < peerscope_import::HEAD {
        return Ok(head);
    }
    // A device such as /dev/zero never ends.
    let is_known = head.starts_with(MARK) || head.starts_with(GZIP);
    if !is_known && !is_text(&read_head(as_utf8(&head[..]))?) {
        return Err(io::Error::other("not a Peerscope trace (unrecognized binary data)"));
    }
    gather(head, pipe, MAX_IN_MEMORY)?.ok_or_else(|| too_large("pipe input", "save it to a file"))
}

fn too_large(what: &str, remedy: &str) -> io::Error {
    io::Error::other(format!("{what} exceeds {} MiB; {remedy} first", MAX_IN_MEMORY >> 20))
}

/// Decompresses the members of a gzip file, and skips the zeros that tapes, `dd` and preallocation leave after them.
struct Members<R>(Option<GzDecoder<BufReader<R>>>);

impl<R: Read> Members<R> {
    fn new(input: R) -> Self {
        Members(Some(GzDecoder::new(BufReader::new(input))))
    }
}

impl<R: Read> Read for Members<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let length = member.read(buffer)?;
            if length > 0 || buffer.is_empty() {
                return Ok(length);
            }
            let input = member.get_mut();
            while let zeros @ 1.. = input.fill_buf()?.iter().take_while(|byte| **byte == 0).count() {
                input.consume(zeros);
            }
            let has_more = !input.fill_buf()?.is_empty();
            self.0 = self.0.take().filter(|_| has_more).map(|member| GzDecoder::new(member.into_inner()));
        }
        Ok(0)
    }
}

/// Measures the data before storing it, so that refusing a file takes no memory.
fn decompress(mut content: Box<dyn Content>, limit: u64) -> io::Result<Opened> {
    let mut measured = Members::new(&mut content).take(limit + 1);
    let result = io::copy(&mut measured, &mut io::sink());
    let size = limit + 1 - measured.limit();
    let is_truncated = match result {
        _ if size > limit => return Err(too_large("the decompressed size", "decompress the file")),
        Ok(_) => false,
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof && size > 0 => true,
        Err(error) => return Err(io::Error::other(format!("invalid gzip data: {error}"))),
    };
    content.rewind()?;
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(size as usize)?;
    // The same reads as before yield the same bytes before a truncation.
    io::copy(&mut Members::new(content).take(size), &mut Cursor::new(&mut bytes))?;
    Opened::peek(Box::new(Cursor::new(bytes)), is_truncated)
}

/// Whether `path` is a named pipe, whose opening would block until it has a writer. The pipes of a shell's process
/// substitution (`<(zcat ...)`) do not count: they have a writer, and their path resolves to no file name.
#[cfg(unix)]
fn is_named_pipe(path: &Path) -> bool {
    use std::os::unix::fs::FileTypeExt;
    std::fs::metadata(path).is_ok_and(|file| file.file_type().is_fifo()) && std::fs::canonicalize(path).is_ok()
}

/// Whether opening `path` would block until it has a writer, which never happens on this platform.
#[cfg(not(unix))]
fn is_named_pipe(_path: &Path) -> bool {
    false
}

/// Returns `begin` followed by all of `rest`, or `None` if that exceeds `limit` bytes.
fn gather(begin: Vec<u8>, rest: impl Read, limit: u64) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = begin;
    let available = limit.saturating_sub(bytes.len() as u64);
    rest.take(available.saturating_add(1)).read_to_end(&mut bytes)?;
    Ok((bytes.len() as u64 <= limit).then_some(bytes))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        read_head(flate2::read::GzEncoder::new(bytes, flate2::Compression::fast())).unwrap()
    }

    fn decode(bytes: &[u8], limit: u64) -> Result<(Vec<u8>, bool), String> {
        let opened = Opened::decode(Box::new(Cursor::new(bytes.to_vec())), limit);
        opened.map(|opened| (opened.head, opened.is_truncated)).map_err(|error| error.to_string())
    }

    proptest! {
        #![proptest_config(peerscope_test_support::seeded())]

        #[test]
        fn every_encoding_gives_the_same_text(text in "[ -~]{3}.*", zeros in 0..20_000_usize) {
            let marked = format!("\u{feff}{text}");
            let utf16 = |unit: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(unit).collect();
            for bytes in [text.clone().into_bytes(), marked.clone().into_bytes(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
                let members = [gzip(&bytes[..1]), gzip(&bytes[1..]), Vec::new()];
                for file in [gzip(&bytes), members.concat(), members.join(&vec![0; zeros][..]), bytes] {
                    prop_assert_eq!(decode(&file, 1000), Ok((text.clone().into_bytes(), false)));
                }
            }
        }
    }

    #[test]
    fn oversized_truncated_and_corrupt_gzip_is_reported() {
        let mut file = gzip(&[b'x'; 100]);
        assert!(decode(&file, 99).unwrap_err().contains("decompressed size exceeds"));
        let checksum = file.len() - 8;
        assert_eq!(decode(&file[..checksum], 100), Ok((vec![b'x'; 100], true)));
        file[checksum] ^= 1;
        assert!(decode(&file, 100).unwrap_err().contains("invalid gzip data"));
    }

    #[cfg(unix)]
    #[test]
    fn a_pipe_with_a_name_is_refused_before_it_is_opened() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("pipe.pscope");
        let made = std::process::Command::new("mkfifo").arg(&path).status().expect("there is a mkfifo");
        assert!(made.success());
        let refused = |path: &Path| Opened::new(path).err();
        assert_eq!(refused(&path).as_deref(), Some("is a named pipe, which might never end; expected a regular file"));
        let link = folder.path().join("link.pscope");
        std::os::unix::fs::symlink(&path, &link).expect("linked");
        assert!(refused(&link).is_some());
        std::fs::write(folder.path().join("file"), "{}").expect("written");
        assert_eq!(refused(&folder.path().join("file")), None);
    }

    #[test]
    fn a_pipe_is_read_whole_or_not_at_all() {
        let gathered = |rest: &str, limit| gather(b"{}\n".to_vec(), rest.as_bytes(), limit).expect("it is readable");
        assert_eq!(gathered("abc", 6).as_deref(), Some(&b"{}\nabc"[..]));
        assert_eq!(gathered("abcd", 6), None);
    }
}
