//! Adds the simulator's flags to a call of `rustc`.
//!
//! With `--target`, Cargo passes that option only for the program, and not for build scripts and procedural macros.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::{env, fs};

use crate::call::{Call, variable};
use crate::gaps::{self, Gap};
use crate::{copy, madsim, recipe, tokio};

const FLAGS: [&str; 5] =
    ["-Cforce-frame-pointers=yes", "-Cstrip=none", "-Csplit-debuginfo=off", "-l", "dylib=peerscope_scheduler"];

/// What a lab's network consists of. A search looks for no races in it, and its atomic operations would be most of a run.
const LAB_NETWORK: [&str; 8] = [
    "labrpc",
    "futures_core",
    "futures_cpupool",
    "futures_executor",
    "futures_task",
    "futures_timer",
    "madsim",
    "naive_timer",
];

/// `directory` has the scheduler and its source.
pub(crate) fn compile(directory: &Path, words: Vec<OsString>) -> io::Result<()> {
    let mut call = Call(words);
    if !call.texts().any(|word| word == "--target" || word.starts_with("--target=")) {
        add_host_flags(&mut call);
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
    let mut unedited = Vec::new();
    let gap = |edit: &str| Gap { edit: edit.into(), detail: variable("CARGO_PKG_VERSION") };
    let is_tokio = variable("CARGO_CRATE_NAME") == "tokio" && call.has("feature=\"rt\"") && !call.has("loom");
    if is_tokio {
        let hooks = directory.join("tools/tokio/hooks.rs");
        if copy::compile_dependency(&call, |source, copy| tokio::edit_copy(source, copy, &hooks)).is_some() {
            return Ok(());
        }
        unedited.push(gap("tokio"));
    }
    if variable("CARGO_CRATE_NAME") == "madsim" && env::var_os(copy::LAB).is_some() && is_library {
        copy::link_lab(&mut call)?;
        if copy::compile_dependency(&call, madsim::edit_copy).is_some() {
            return Ok(());
        }
        unedited.push(gap("madsim"));
    }
    if call.is_of_member() {
        recipe::save(&call)?;
    }
    if let Some(result) = copy::compile_member(&call) {
        return result;
    }
    gaps::save(&call, &unedited)?;
    Err(call.command().exec())
}

/// Gives a build script, a procedural macro or one of their dependencies the user's rustflags, which Cargo withholds
/// because of our `--target`.
fn add_host_flags(call: &mut Call) {
    // Cargo and build scripts also call the compiler to ask about it.
    let is_crate = call.values("--crate-name").any(|name| name == variable("CARGO_CRATE_NAME"));
    if is_crate {
        let flags = variable("PEERSCOPE_HOST_RUSTFLAGS");
        call.0.extend(flags.split_terminator('\x1f').map(OsString::from));
        link_dynamically(call);
    }
}

/// A static binary cannot load the scheduler, and a procedural macro cannot be static.
fn link_dynamically(call: &mut Call) {
    for word in &mut call.0 {
        if let Some(text) = word.to_str().filter(|text| text.contains("target-feature=")) {
            *word = text.replace("+crt-static", "-crt-static").into();
        }
    }
}

/// Two flags of the user are undone: static linking, and remapped paths, which hide the user's lines.
fn add_flags(call: &mut Call, directory: &Path) -> io::Result<()> {
    link_dynamically(call);
    let mut flags = Vec::from(FLAGS.map(String::from));
    flags.push(format!("-Lnative={}", directory.display()));
    if !["debuginfo=2", "-Cdebuginfo=2", "-g"].iter().any(|flag| call.has(flag)) {
        flags.push("-Cdebuginfo=1".into());
    }
    if call.texts().any(|word| word.starts_with("--remap-path-prefix")) {
        flags.push(format!("--remap-path-prefix={0}={0}", env::current_dir()?.display()));
    }
    let expansion = variable("PEERSCOPE_EXPANSION");
    if call.is_of_member() && !expansion.is_empty() && needs_expansion(variable("CARGO_MANIFEST_DIR").as_ref()) {
        flags.push(expansion);
    }
    if env::var_os(copy::LAB).is_some() && LAB_NETWORK.contains(&&*variable("CARGO_CRATE_NAME")) && !call.has("--test")
    {
        // At a lower level, other crates would reuse its generic code, and lose their instrumentation.
        flags.extend(["-Copt-level=2", "-Cdebug-assertions=off", "-Ccodegen-units=1"].map(String::from));
    } else {
        flags.extend(variable("PEERSCOPE_RUSTFLAGS").split_whitespace().map(String::from));
    }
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
