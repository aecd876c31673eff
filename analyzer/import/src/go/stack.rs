//! Parses the stack frames in Go's goroutine dumps and race reports, where a frame is a call followed by its location.
//!
//! Each frame is classified as user, library or standard-library code, so that events can point at the user's source
//! line.

/// The top-level packages of the standard library.
const STANDARD: &str = "archive bufio bytes cmp compress container context crypto database debug embed encoding errors \
    expvar flag fmt go hash html image index internal io iter log maps math mime net os panic path plugin reflect regexp \
    runtime slices sort strconv strings sync syscall testing text time unicode unique vendor weak";

/// Whose code a frame is in, most relevant first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Code {
    User,
    /// A dependency, the labs' RPC layer, or Peerscope's runtime.
    Library,
    Standard,
}

pub(super) struct Frame {
    /// Includes the import path.
    pub(super) function: String,
    pub(super) first_argument: String,
    /// `FILE:LINE`
    pub(super) src: String,
}

/// Whether a trimmed line is the first line of a frame.
pub(super) fn is_call(line: &str) -> bool {
    let is_function = |name: &str| name.starts_with(|c: char| c.is_alphanumeric() || c == '_') && !name.contains(' ');
    line.starts_with("created by ")
        || line.ends_with(')') && line.split_once('(').is_some_and(|(name, _)| is_function(name))
}

/// Extracts `FILE:LINE` from the second line of a frame.
pub(super) fn location(line: &str) -> Option<&str> {
    // It ends with a line number or an address. Most lines do not, and the searches below are slow.
    if !line.ends_with(|last: char| last.is_ascii_hexdigit()) || !crate::text::has_byte(line, b':') {
        return None;
    }
    let src = line.split(" +0x").next()?.split(" fp=").next()?;
    let (file, number) = src.rsplit_once(':')?;
    let is_source = src.len() < line.len() || [".go", ".s", ">"].iter().any(|end| file.ends_with(end));
    (is_source && number.parse::<u32>().is_ok()).then_some(src)
}

impl Frame {
    pub(super) fn new(call: &str, src: &str) -> Frame {
        let (function, arguments) = match call.strip_prefix("created by ") {
            Some(creator) => (creator.split(' ').next().unwrap_or(creator), ""),
            None => call.rsplit_once('(').unwrap_or((call, "")),
        };
        let first_argument = arguments.split([',', ')']).next().unwrap_or_default().into();
        Frame { function: function.into(), first_argument, src: src.into() }
    }

    /// The function with its package name, but without the import path.
    pub(super) fn name(&self) -> &str {
        self.function.rsplit('/').next().unwrap_or_default()
    }

    pub(super) fn file(&self) -> &str {
        self.src.rsplit_once(':').map_or(&self.src, |(file, _)| file)
    }

    pub(super) fn code(&self) -> Code {
        let (function, file) = (&self.function, self.file());
        let root = function.split_once('/').or(function.split_once('.')).map_or(&function[..], |(root, _)| root);
        if STANDARD.split(' ').any(|package| package == root) || file.ends_with("_testmain.go") || file.ends_with('>') {
            Code::Standard
        } else if ["labrpc.", "labgob.", "peerscope.local/"].iter().any(|package| function.contains(package))
            || ["/pkg/mod/", "/vendor/"].iter().any(|directory| file.contains(directory))
        {
            Code::Library
        } else {
            Code::User
        }
    }
}
