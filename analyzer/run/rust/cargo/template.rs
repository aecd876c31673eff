//! Starts a simulated test by forking a *template*: a process of its binary that has stopped before `main`.
//!
//! Each thread has its own templates, because Linux ends a simulated process with the thread that is its parent.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io::{self, Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Arc, Weak};
use std::{env, fs};

use super::protocol::TEMPLATE_VARIABLE;
use super::suite::{Suite, Unit};
use super::symbols::Symbols;
use crate::os::{self, Job};

/// A thread keeps the templates that it has used last, up to this number.
const MOST: usize = 32;

thread_local! {
    static TEMPLATES: RefCell<Vec<Template>> = const { RefCell::new(Vec::new()) };
}

struct Template {
    /// Identifies its binary. A later build of another version can have the same path.
    symbols: Weak<Symbols>,
    /// A copy can replace the arguments, but not change their number.
    arguments: usize,
    /// `None` once it has turned out not to work.
    server: Option<Server>,
}

struct Server {
    job: Job,
    requests: io::PipeWriter,
    replies: io::PipeReader,
    /// Our own environment.
    variables: BTreeMap<OsString, OsString>,
    /// How many return addresses it knows.
    places: usize,
}

/// Starts `command`, which is a call of `unit`, with its output in the file `output`. Returns `None` if it must be
/// started in the usual way.
pub fn start(suite: &Suite, unit: &Unit, command: &Command, output: &Path) -> Option<Job> {
    let symbols = &suite.binaries[unit.binary].symbols;
    // Without the scheduler, a template would run its tests. Without the harness, a test could see that the stack of the
    // main thread is at another address.
    (symbols.has_been_asked() && unit.has_harness).then_some(())?;
    let (key, arguments) = (Arc::downgrade(symbols), command.get_args().len());
    TEMPLATES.with_borrow_mut(|all| {
        all.retain(|it| it.symbols.strong_count() > 0);
        let mut template = match all.iter().position(|it| it.symbols.ptr_eq(&key) && it.arguments == arguments) {
            Some(index) => all.remove(index),
            None => Template { symbols: key, arguments, server: Server::start(suite, unit, arguments).ok() },
        };
        let job = template.server.as_mut().and_then(|server| server.fork(command, output, symbols).ok());
        template.server.take_if(|_| job.is_none());
        all.insert(0, template);
        all.truncate(MOST);
        job
    })
}

impl Server {
    fn start(suite: &Suite, unit: &Unit, arguments: usize) -> io::Result<Server> {
        let ((input, requests), (replies, output)) = (io::pipe()?, io::pipe()?);
        let mut command = suite.program(unit, &[]);
        command.args(vec!["(template)"; arguments]).env(TEMPLATE_VARIABLE, "1");
        command.stdin(input).stdout(output).stderr(Stdio::null());
        let job = os::with_fixed_addresses(|| Job::unprepared(command))?;
        let mut server = Server { job, requests, replies, variables: env::vars_os().collect(), places: 0 };
        // The constructor of a library can start threads, which a copy would lack.
        let threads = fs::read_dir(format!("/proc/{}/task", server.reply()?))?.count();
        if threads == 1 { Ok(server) } else { Err(io::ErrorKind::Unsupported.into()) }
    }

    fn fork(&mut self, command: &Command, output: &Path, symbols: &Symbols) -> io::Result<Job> {
        let mut variables = BTreeMap::from_iter(self.variables.iter().map(|(name, value)| (&**name, Some(&**value))));
        variables.extend(command.get_envs());
        let mut strings = Vec::new();
        let mut add = |parts: &[&OsStr]| {
            parts.iter().for_each(|part| strings.extend_from_slice(part.as_encoded_bytes()));
            strings.push(0);
        };
        add(&[std::path::absolute(output)?.as_os_str()]);
        command.get_args().for_each(|argument| add(&[argument]));
        for (name, value) in variables {
            value.into_iter().for_each(|value| add(&[name, "=".as_ref(), value]));
        }
        let (places, known) = symbols.known_after(self.places);
        self.requests.write_all(&[&strings.len().to_ne_bytes()[..], &strings, &places].concat())?;
        self.places = known;
        Job::adopt(self.reply()?)
    }

    /// The ID of a process, or else an error of the system.
    fn reply(&mut self) -> io::Result<os::ProcessId> {
        let mut bytes = [0; 8];
        self.replies.read_exact(&mut bytes)?;
        let id = u32::try_from(i64::from_ne_bytes(bytes)).map_err(io::Error::other)?;
        id.try_into().map_err(io::Error::other)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.job.finish();
    }
}
