//! Adds the simulator's flags to a call of `rustc`.
//!
//! With `--target`, Cargo passes that option only for the program, and not for build scripts and procedural macros.

use std::ffi::OsString;
use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

const FLAGS: [&str; 5] =
    ["-Cforce-frame-pointers=yes", "-Cstrip=none", "-Csplit-debuginfo=off", "-l", "dylib=peerscope_scheduler"];

/// A call of `rustc`.
struct Call(Vec<OsString>);

impl Call {
    fn texts(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|word| word.to_str().unwrap_or_default())
    }

    fn has(&self, wanted: &str) -> bool {
        self.texts().any(|word| word == wanted)
    }

    fn values<'c>(&'c self, option: &'c str) -> impl Iterator<Item = &'c str> {
        self.texts().zip(self.texts().skip(1)).filter(move |(name, _)| *name == option).map(|(_, value)| value)
    }

    /// The position of the crate's root file.
    fn root(&self) -> Option<usize> {
        self.texts().position(|word| word.ends_with(".rs"))
    }

    /// The directory of the outputs, and their name without an extension. A build script that tests the compiler has none.
    fn output(&self) -> Option<(PathBuf, String)> {
        let suffix = self.texts().find_map(|word| word.strip_prefix("extra-filename="))?;
        Some((self.values("--out-dir").next()?.into(), variable("CARGO_CRATE_NAME") + suffix))
    }

    fn command(&self) -> Command {
        let own_wrapper = env::var_os("PEERSCOPE_RUSTC_WRAPPER").filter(|it| !it.is_empty());
        let mut words = own_wrapper.iter().chain(&self.0);
        let mut command = Command::new(words.next().cloned().unwrap_or_default());
        command.args(words);
        command
    }
}

fn variable(name: &str) -> String {
    env::var(name).unwrap_or_default()
}

/// `directory` has the scheduler and its source.
pub(crate) fn compile(directory: &Path, words: Vec<OsString>) -> io::Result<()> {
    let mut call = Call(words);
    if !call.texts().any(|word| word == "--target" || word.starts_with("--target=")) {
        return Err(call.command().exec());
    }
    let unused = format!("PEERSCOPE_UNUSED_{}", variable("CARGO_PKG_NAME").replace('-', "_"));
    let is_library = matches!(Vec::from_iter(call.values("--crate-type"))[..], ["lib" | "rlib"]);
    if let Some((out, name)) = call.output().filter(|_| is_library && env::var_os(&unused).is_some()) {
        // Cargo builds the library once the variable is gone.
        fs::write(out.join(format!("{name}.d")), format!("# env-dep:{unused}=1\n"))?;
        return ["rmeta", "rlib"].iter().try_for_each(|kind| fs::write(out.join(format!("lib{name}.{kind}")), ""));
    }
    add_flags(&mut call, directory)?;
    let is_tokio = variable("CARGO_CRATE_NAME") == "tokio" && call.has("feature=\"rt\"") && !call.has("loom");
    if let Some((out, _)) = call.output().filter(|_| is_tokio) {
        // The scheduler notices if tokio is not edited. This file lets the report name its version.
        let note = out.join(format!("unedited-tokio-{}", variable("CARGO_PKG_VERSION")));
        if compile_tokio(&call, directory).is_some() {
            let _ = fs::remove_file(note);
            return Ok(());
        }
        fs::write(note, "")?;
    }
    Err(call.command().exec())
}

/// Two flags of the user are undone: a static binary cannot load the scheduler, and remapped paths hide the user's lines.
fn add_flags(call: &mut Call, directory: &Path) -> io::Result<()> {
    for word in &mut call.0 {
        if let Some(text) = word.to_str().filter(|text| text.contains("target-feature=")) {
            *word = text.replace("+crt-static", "-crt-static").into();
        }
    }
    let mut flags = Vec::from(FLAGS.map(String::from));
    flags.push(format!("-Lnative={}", directory.display()));
    if !["debuginfo=2", "-Cdebuginfo=2", "-g"].iter().any(|flag| call.has(flag)) {
        flags.push("-Cdebuginfo=1".into());
    }
    if call.texts().any(|word| word.starts_with("--remap-path-prefix")) {
        flags.push(format!("--remap-path-prefix={0}={0}", env::current_dir()?.display()));
    }
    // Cargo gives a relative path for the members of the workspace.
    let is_member = call.root().is_some_and(|root| Path::new(&call.0[root]).is_relative());
    let expansion = variable("PEERSCOPE_EXPANSION");
    if is_member && !expansion.is_empty() && needs_expansion(variable("CARGO_MANIFEST_DIR").as_ref()) {
        flags.push(expansion);
    }
    flags.extend(variable("PEERSCOPE_RUSTFLAGS").split_whitespace().map(String::from));
    call.0.extend(flags.into_iter().map(OsString::from));
    Ok(())
}

/// Whether the sources in `directory` use an atomic operation that is instrumented only as a loop of simpler ones.
fn needs_expansion(directory: &Path) -> bool {
    let has_operation = |text: String| text.contains("fetch_max") || text.contains("fetch_min");
    fs::read_dir(directory).into_iter().flatten().flatten().any(|entry| {
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        match entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            true => !name.starts_with('.') && name != "target" && name != "vendor" && needs_expansion(&path),
            false => name.ends_with(".rs") && fs::read_to_string(path).is_ok_and(has_operation),
        }
    })
}

/// Compiles an edited copy in place of tokio. Returns `None`, and prints nothing, if that does not work.
fn compile_tokio(original: &Call, directory: &Path) -> Option<()> {
    let (root, (out, name)) = (original.root()?, original.output()?);
    let (source, copy) = (Path::new(&original.0[root]).parent()?, out.join(format!("{name}-edited")));
    let mut call = Call(original.0.clone());
    call.0[root] = copy.join("lib.rs").into();
    call.0.push(format!("--remap-path-prefix={}={}", copy.display(), source.display()).into());
    let edited = crate::tokio::edit_copy(source, &copy, &directory.join("tools/tokio/hooks.rs"));
    let done = edited.and_then(|()| call.command().stdout(Stdio::inherit()).output());
    let _ = fs::remove_dir_all(&copy);
    let done = done.ok().filter(|done| done.status.success())?;
    // Cargo must watch the original files.
    let (list, escaped) = (out.join(format!("{name}.d")), |path: &Path| path.to_string_lossy().replace(' ', "\\ "));
    fs::write(&list, fs::read_to_string(&list).ok()?.replace(&escaped(&copy), &escaped(source))).ok()?;
    io::stderr().write_all(&done.stderr).ok()
}
