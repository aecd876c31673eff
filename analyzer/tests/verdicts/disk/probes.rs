//! Reads `../../probes/disk/probes.txt`, and compiles its steps to plain system calls for the interpreters.

use std::env::consts::ARCH;
use std::fs;
use std::path::Path;

use crate::project::folder;

/// Each with its numbers on x86-64 and on arm64.
#[rustfmt::skip]
const CALLS: &[(&str, usize, usize)] = &[
    ("bind", 49, 200), ("chdir", 80, 49), ("close", 3, 57), ("copy_file_range", 326, 285), ("fallocate", 285, 47),
    ("fchmodat", 268, 53), ("fdatasync", 75, 83), ("fsync", 74, 82), ("ftruncate", 77, 46), ("linkat", 265, 37),
    ("mkdirat", 258, 34), ("mknodat", 259, 33), ("mmap", 9, 222), ("msync", 26, 227), ("openat", 257, 56),
    ("pread", 17, 67), ("pwrite", 18, 68), ("pwritev", 296, 70), ("pwritev2", 328, 287), ("renameat", 264, 38),
    ("renameat2", 316, 276), ("setrlimit", 160, 164), ("socket", 41, 198), ("symlinkat", 266, 36), ("sync", 162, 81),
    ("sync_file_range", 277, 84), ("syncfs", 306, 267), ("truncate", 76, 45), ("unlinkat", 263, 35), ("write", 1, 64),
    ("writev", 20, 66), ("old-open", 2, 0), ("old-rename", 82, 0), ("old-mkdir", 83, 0), ("old-rmdir", 84, 0),
    ("old-creat", 85, 0), ("old-link", 86, 0), ("old-unlink", 87, 0), ("old-symlink", 88, 0),
    ("fchownat", 260, 54), ("setxattr", 188, 5), ("utimensat", 280, 88), ("ioctl", 16, 29), ("mprotect", 10, 226),
];

/// Each `_` takes the next argument.
const SHORT_FORMS: &[(&str, &str)] = &[
    ("chmod", "fchmodat AT_FDCWD _ _"),
    ("link", "linkat AT_FDCWD _ AT_FDCWD _ 0"),
    ("mkdir", "mkdirat AT_FDCWD _ 448"),
    ("mknod", "mknodat AT_FDCWD _ _ _"),
    ("open", "openat AT_FDCWD _ _ 384"),
    ("rename", "renameat AT_FDCWD _ AT_FDCWD _"),
    ("rmdir", "unlinkat AT_FDCWD _ AT_REMOVEDIR"),
    ("symlink", "symlinkat _ AT_FDCWD _"),
    ("unlink", "unlinkat AT_FDCWD _ 0"),
];

/// Errors are negated, as in the results of the interpreters.
#[rustfmt::skip]
const CONSTANTS: &[(&str, i64)] = &[
    ("AF_UNIX", 1), ("AT_FDCWD", -100), ("AT_REMOVEDIR", 0x200), ("EACCES", -13), ("EBADF", -9), ("EEXIST", -17),
    ("EINVAL", -22), ("EISDIR", -21), ("ENOENT", -2), ("ENOTEMPTY", -39), ("FALLOC_FL_INSERT_RANGE", 0x20),
    ("FALLOC_FL_KEEP_SIZE", 1), ("FALLOC_FL_PUNCH_HOLE", 2), ("MAP_PRIVATE", 2), ("MAP_SHARED", 1), ("MS_ASYNC", 1),
    ("MS_SYNC", 4), ("O_APPEND", 0o2000), ("O_CREAT", 0o100), ("O_DSYNC", 0o10_000), ("O_EXCL", 0o200),
    ("O_PATH", 0o10_000_000), ("O_RDONLY", 0), ("O_RDWR", 2), ("O_SYNC", 0o4_010_000), ("O_TRUNC", 0o1000),
    ("O_WRONLY", 1), ("PROT_READ", 1), ("PROT_WRITE", 2), ("RENAME_EXCHANGE", 2), ("RENAME_NOREPLACE", 1),
    ("RLIMIT_NOFILE", 7), ("RWF_APPEND", 0x10), ("RWF_DSYNC", 2), ("S_IFIFO", 0o10_000), ("SOCK_NONBLOCK", 0o4000),
    ("SOCK_STREAM", 1), ("FICLONE", 0x4004_9409), ("FIONREAD", 0x541b), ("FS_IOC_FSSETXATTR", 0x401c_5820),
];

#[derive(Default)]
pub(super) struct Probe {
    pub(super) name: &'static str,
    /// Each path with its text.
    pub(super) given: Vec<(&'static str, &'static str)>,
    pub(super) foreign: Option<&'static str>,
    is_for_other_architecture: bool,
    steps: Vec<&'static str>,
    pub(super) after_kill: &'static str,
    pub(super) after_loss: &'static str,
    pub(super) gaps: Vec<&'static str>,
    pub(super) refusal: Option<&'static str>,
}

pub(super) fn all() -> Vec<Probe> {
    let text: &str = fs::read_to_string(folder("../probes/disk/probes.txt")).unwrap().leak();
    let mut probes = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        if word == "probe" {
            probes.push(Probe { name: rest, ..Probe::default() });
            continue;
        }
        let probe = probes.last_mut().unwrap();
        match word {
            "see" => {}
            "given" => probe.given.push(rest.split_once(' ').unwrap_or((rest, ""))),
            "foreign" => probe.foreign = Some(rest),
            "only" => probe.is_for_other_architecture = rest != ARCH,
            "kill" => probe.after_kill = rest,
            "loss" => probe.after_loss = rest,
            "gap" => probe.gaps.push(rest),
            "refused" => probe.refusal = Some(rest),
            _ => probe.steps.push(line),
        }
    }
    probes.retain(|probe| !probe.is_for_other_architecture);
    probes
}

impl Probe {
    /// Its steps, after those that prepare its directory. The kernel loses no power, so it needs no slow `sync` or `sleep`.
    pub(super) fn steps(&self, directory: usize, is_simulated: bool) -> Vec<String> {
        let mut steps = vec![format!("mkdir \"{directory}\""), format!("chdir \"{directory}\"")];
        for (path, text) in self.given.iter().filter(|(path, _)| !path.starts_with("$OUT")) {
            if path.ends_with('/') {
                steps.push(format!("mkdir \"{path}\""));
            } else {
                steps.push(format!("given = open \"{path}\" O_WRONLY|O_CREAT"));
                steps.push(format!("write given <{text}>"));
                steps.push("close given".into());
            }
        }
        steps.push("sync".into());
        steps.extend(self.steps.iter().map(|step| step.to_string()));
        steps.retain(|step| is_simulated || step != "sync" && !step.starts_with("sleep "));
        steps
    }

    pub(super) fn sleeps_ms(&self) -> u64 {
        self.steps.iter().filter_map(|step| step.strip_prefix("sleep ")).map(|ms| ms.parse::<u64>().unwrap()).sum()
    }
}

/// Whether a step has the result that it expects.
pub(super) fn allows(step: &str, result: i64) -> bool {
    match step.split_once(" => ") {
        Some((_, expected)) => expected.split('|').any(|one| number(one) == result),
        None => result >= 0,
    }
}

/// Returns a line for each step: the task, the number of the call, and its arguments.
pub(super) fn compile(steps: &[String], outside: &Path) -> String {
    let mut names = Vec::new();
    let mut lines = Vec::new();
    for step in steps {
        let call = step.split(" => ").next().unwrap();
        let (name, call) = call.split_once(" = ").unwrap_or(("", call));
        lines.push(match call.split_once(' ') {
            Some(("sleep", _)) => call.into(),
            Some((task @ ("helper" | "new-helper" | "background"), call)) => {
                format!("{task} {}", compile_call(call, &names, outside))
            }
            _ => format!("node {}", compile_call(call, &names, outside)),
        });
        names.push(name);
    }
    lines.join("\n")
}

fn compile_call(call: &str, names: &[&str], outside: &Path) -> String {
    let mut words = Vec::from_iter(call.split(' '));
    if let Some((_, long)) = SHORT_FORMS.iter().find(|(short, _)| *short == words[0]) {
        let mut given = words.into_iter().skip(1);
        words = long.split(' ').map(|word| if word == "_" { given.next().unwrap() } else { word }).collect();
    }
    let (_, x86_64, arm64) = CALLS.iter().find(|(name, ..)| *name == words[0]).expect(call);
    let mut line = if ARCH == "x86_64" { x86_64 } else { arm64 }.to_string();
    for word in &words[1..] {
        line += &format!(" {}", compile_argument(word, names, outside));
    }
    line
}

fn compile_argument(word: &str, names: &[&str], outside: &Path) -> String {
    if let Some(step) = names.iter().rposition(|name| *name == word) {
        return format!("r{step}");
    }
    if !word.starts_with(['"', '<', '[', '{']) {
        return format!("n{}", word.split('|').fold(0, |all, one| all | number(one)));
    }
    let inner = &word[1..word.len() - 1];
    let text = inner.replace("\\0", "\0").replace("\\1", "\x01").replace("$OUT", outside.to_str().unwrap());
    match &word[..1] {
        "\"" => format!("s{}", hex(text.bytes())),
        "<" => format!("s{} n{}", hex(text.bytes()), text.len()),
        "[" => format!("v{} n1", hex(text.bytes())),
        _ => format!("s{}", hex(text.split(',').flat_map(|one| number(one).to_ne_bytes()))),
    }
}

fn hex(bytes: impl Iterator<Item = u8>) -> String {
    bytes.map(|byte| format!("{byte:02x}")).collect()
}

fn number(word: &str) -> i64 {
    match CONSTANTS.iter().find(|(name, _)| *name == word) {
        Some((_, value)) => *value,
        None => word.parse().expect(word),
    }
}
