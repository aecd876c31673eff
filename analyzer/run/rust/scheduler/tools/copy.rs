//! Compiles an edited copy in place of a crate.
//!
//! The command prepares the copies of a workspace's members. `PEERSCOPE_COPY_<package>` has the kind of such a copy, a hash
//! of it, and its directory. `PEERSCOPE_LAB` has the library that the copies of a lab call.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::{env, fs};

use crate::call::{Call, variable};
use crate::gaps::{self, Gap};
use crate::recipe;

pub(crate) const LAB: &str = "PEERSCOPE_LAB";
/// The parts that a solution's copy can do without.
const SCENARIOS: [&str; 2] = ["raft_scenario", "store_scenario"];
/// The lints that a crate denies or forbids are not meant for our edits.
const NO_LINTS: &str = "--cap-lints=allow";

/// Compiles a dependency after `edit` has written its copy. Returns `None`, and prints nothing, if that does not work.
pub(crate) fn compile_dependency(original: &Call, edit: impl Fn(&Path, &Path) -> io::Result<()>) -> Option<()> {
    let (root, (out, name)) = (original.root()?, original.output()?);
    let (source, copy) = (Path::new(&original.0[root]).parent()?, out.join(format!("{name}-edited")));
    let mut call = Call(original.0.clone());
    call.0[root] = copy.join("lib.rs").into();
    call.0.push(format!("--remap-path-prefix={}={}", copy.display(), source.display()).into());
    call.0.push(NO_LINTS.into());
    let done = edit(source, &copy).and_then(|()| run(&call));
    let _ = fs::remove_dir_all(&copy);
    let done = done.ok().filter(|done| done.status.success())?;
    gaps::save(original, &[]).ok()?;
    let is_of_lab = call.texts().any(|word| word.starts_with("--extern=peerscope_lab="));
    let runtime = if is_of_lab { format!("\n# env-dep:{LAB}={}\n", variable(LAB)) } else { String::new() };
    finish(&call, &done, |list| list.replace(&escaped(&copy), &escaped(source)) + &runtime).ok()
}

/// Compiles the copy of a member, or else the member itself. Returns `None` if this call has no copy.
pub(crate) fn compile_member(original: &Call) -> Option<io::Result<()>> {
    let name = format!("PEERSCOPE_COPY_{}", variable("CARGO_PKG_NAME").replace('-', "_"));
    let (value, root) = (variable(&name), original.root()?);
    let [kind, _, directory] = Vec::from_iter(value.splitn(3, ' '))[..] else { return None };
    let is_library = Path::new(&original.0[root]).ends_with("src/lib.rs");
    if original.output().is_none()
        || kind != "declared" && (!is_library || original.has("--test") != (kind == "solution"))
    {
        return None;
    }
    let (copy, mut call) = (Path::new(directory).join("source/"), Call(original.0.clone()));
    call.0[root] = copy.join(&original.0[root]).into();
    call.0.push(NO_LINTS.into());
    // The lines of the network then stay those of a dependency, at which a search injects nothing.
    if kind != "network" {
        call.0.push(format!("--remap-path-prefix={}=", copy.display()).into());
    }
    let compile = || {
        if kind != "declared" {
            link_lab(&mut call)?;
        }
        let (done, failures) = first_that_compiles(call, original, kind)?;
        gaps::save(original, &failures)?;
        finish(original, &done, |list| format!("{}\n# env-dep:{name}={value}\n", list.replace(&escaped(&copy), "")))
    };
    Some(compile())
}

/// Also returns the parts that had to be left out.
fn first_that_compiles(mut call: Call, original: &Call, kind: &str) -> io::Result<(Output, Vec<Gap>)> {
    let (mut scenarios, mut failures) = (Vec::new(), Vec::new());
    if kind == "solution" {
        scenarios.extend(SCENARIOS);
        // The state is read while the solution has exclusive references to it.
        call.0.push("-Copt-level=0".into());
    }
    loop {
        let options = scenarios.iter().map(|name| format!("--cfg=peerscope_{name}").into());
        let attempt = Call(call.0.iter().cloned().chain(options).collect());
        let done = run(&attempt)?;
        if done.status.success() {
            recipe::save(&attempt)?;
            return Ok((done, failures));
        }
        let messages = String::from_utf8_lossy(&done.stderr);
        let error = messages.lines().find(|line| line.contains(r#""level":"error""#)).unwrap_or_default();
        let detail = describe(error);
        match scenarios.iter().position(|name| error.contains(name)) {
            Some(position) => failures.push(Gap { edit: scenarios.remove(position).into(), detail }),
            None => return Ok((run(original)?, vec![Gap { edit: kind.into(), detail }])),
        }
    }
}

/// The place and the text of one of the compiler's messages in JSON.
fn describe(error: &str) -> String {
    let field =
        |name: &str| error.split(&format!("\"{name}\":")).nth(1)?.split(",\"").next().map(|it| it.trim_matches('"'));
    let [file, line, message] = ["file_name", "line_start", "message"].map(|name| field(name).unwrap_or("?"));
    format!("{}:{line}: {message}", file.rsplit("/glue/").next().unwrap_or(file))
}

/// Puts the library where every later compiler finds it, also that of doc tests.
pub(crate) fn link_lab(call: &mut Call) -> io::Result<()> {
    let (library, (out, _)) = (PathBuf::from(env::var_os(LAB).unwrap_or_default()), call.output().unwrap_or_default());
    let link = out.join(library.file_name().unwrap_or_default());
    match std::os::unix::fs::symlink(&library, &link) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => call.0.push(format!("--extern=peerscope_lab={}", link.display()).into()),
    }
    Ok(())
}

fn run(call: &Call) -> io::Result<Output> {
    call.command().stdout(Stdio::inherit()).output()
}

/// Passes on the compiler's messages and status. Cargo must watch the original files, so `edit` changes their list.
fn finish(call: &Call, done: &Output, edit: impl Fn(&str) -> String) -> io::Result<()> {
    io::stderr().write_all(&done.stderr)?;
    if !done.status.success() {
        std::process::exit(done.status.code().unwrap_or(1));
    }
    let (out, name) = call.output().unwrap_or_default();
    let list = out.join(format!("{name}.d"));
    fs::write(&list, edit(&fs::read_to_string(&list)?))
}

fn escaped(path: &Path) -> String {
    path.to_string_lossy().replace(' ', "\\ ")
}
