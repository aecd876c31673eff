//! Loads and gathers the files of a detailed replay, which lie beside its trace.
//!
//! The rewriter writes `values.statements`. The test process writes `values.types`, `values.records` and
//! `values.texts`.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::Path;

use super::log::{self, Log, RECORD_BYTES, WINDOW};
use super::program::{Program, Statement};
use crate::executions::files::Site;

const STATEMENTS: &str = "values.statements";
const RECORDS: &str = "values.records";
const TYPES: &str = "values.types";
pub(crate) const TEXTS: &str = "values.texts";
const MAX_BYTES: u64 = 256 << 20;

pub(crate) fn exist(directory: &Path) -> bool {
    directory.join(RECORDS).is_file()
}

/// Whether any value is concealed, which the third word of the log's header says.
pub(crate) fn conceal(directory: &Path) -> bool {
    read(&directory.join(RECORDS), 24).is_ok_and(|header| header.get(16) == Some(&1))
}

pub(crate) fn read(path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(max_bytes).read_to_end(&mut bytes)?;
    Ok(bytes)
}

pub(crate) fn load(directory: &Path) -> Result<Log, String> {
    let blame = |name: &str, why: String| {
        format!("{}: {why}; run `peerscope test --simulate` again", directory.join(name).display())
    };
    let read = |name: &str| read(&directory.join(name), MAX_BYTES).map_err(|error| blame(name, error.to_string()));
    let program = Program::parse(&read(STATEMENTS)?, &String::from_utf8_lossy(&read(TYPES)?));
    let program = program.map_err(|why| blame(STATEMENTS, why))?;
    let records = File::open(directory.join(RECORDS)).map_err(|error| blame(RECORDS, error.to_string()))?;
    Log::parse(program, BufReader::with_capacity(1 << 16, records)).map_err(|why| blame(RECORDS, why))
}

/// The first and last statement of the package that has the line `src`, in the rewriter's table.
pub fn package_of(statements: &Path, src: &str) -> Option<(u32, u32)> {
    let program = Program::parse(&fs::read(statements).ok()?, "").ok()?;
    let package = src.rsplit_once('/')?.0;
    let mut own = program.statements().filter(|(_, statement)| statement.package() == package).map(|(id, _)| id);
    own.next().zip(own.last())
}

/// The statements in the rewriter's table, in the order of their numbers.
pub fn sites(statements: &Path) -> io::Result<Vec<Site>> {
    let program = Program::parse(&fs::read(statements)?, "").map_err(io::Error::other)?;
    let site = |(_, statement): (u32, &Statement)| Site {
        src: statement.src.clone(),
        function: match &*statement.receiver {
            "" => statement.function.clone(),
            receiver => format!("{}.{}", receiver.rsplit('.').next().unwrap_or(receiver), statement.function),
        },
        is_entry: statement.is_declaration,
    };
    Ok(program.statements().map(site).collect())
}

/// Puts the files of a replay into `directory`: the rewriter's table, and those that a process wrote with the prefix `written`.
pub fn collect(directory: &Path, statements: &Path, written: &Path) -> io::Result<()> {
    let with = |extension: &str| [written.as_os_str(), extension.as_ref()].join(".".as_ref() as &std::ffi::OsStr);
    fs::copy(statements, directory.join(STATEMENTS))?;
    fs::rename(with("types"), directory.join(TYPES))?;
    fs::rename(with("records"), directory.join(RECORDS))?;
    if fs::rename(with("texts"), directory.join(TEXTS)).is_ok() {
        let mut file = fs::OpenOptions::new().read(true).write(true).open(directory.join(TEXTS))?;
        let mut used = [0; 8];
        if file.read_exact(&mut used).is_ok() {
            file.set_len(u64::from_le_bytes(used).min(MAX_BYTES))?;
        }
    }
    // The program has used only a part of the ring.
    let (mut file, mut header) =
        (fs::OpenOptions::new().read(true).write(true).open(directory.join(RECORDS))?, [0; 16]);
    file.read_exact(&mut header)?;
    let count = log::count(&header).map_err(io::Error::other)? as usize;
    file.set_len(((count.min(WINDOW) + 1) * RECORD_BYTES) as u64)
}
