//! Executes a script that `../../../verdicts/disk.rs` has compiled from probes. `../go/probes_test.go` does the same.

use std::arch::asm;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::sync::mpsc::{Sender, channel};
use std::thread;
use std::time::Duration;

pub(crate) type Helper = Sender<Box<dyn FnOnce() + Send>>;

pub(crate) fn start_helper() -> Helper {
    let (helper, jobs): (Helper, _) = channel();
    thread::spawn(move || jobs.into_iter().for_each(|job| job()));
    helper
}

/// Returns the result of each line of a probe, or its negated error number.
pub(crate) fn run(probe: &str, helper: &Helper) -> Vec<isize> {
    let mut results = Vec::new();
    for line in probe.lines() {
        let words = Vec::from_iter(line.split(' '));
        let number = words[1].parse().unwrap();
        let mut arguments = [0; 6];
        for (argument, word) in arguments.iter_mut().zip(&words[2..]) {
            *argument = value(word, &results);
        }
        let call = move || system_call(number, arguments);
        results.push(match words[0] {
            "node" => call(),
            "helper" => {
                let (sender, result) = channel();
                helper.send(Box::new(move || sender.send(call()).unwrap())).unwrap();
                result.recv().unwrap()
            }
            "new-helper" => {
                let (sender, result) = channel();
                helper.send(Box::new(move || sender.send(thread::spawn(call).join().unwrap()).unwrap())).unwrap();
                result.recv().unwrap()
            }
            "background" => {
                thread::spawn(call);
                thread::sleep(Duration::from_millis(1));
                0
            }
            _ => {
                thread::sleep(Duration::from_millis(number as u64));
                0
            }
        });
    }
    results
}

/// A word is a number, the index of a result, or the hexadecimal bytes of a string or a vector.
fn value(word: &str, results: &[isize]) -> usize {
    let (kind, text) = word.split_at(1);
    match kind {
        "n" => return text.parse::<isize>().unwrap() as usize,
        "r" => return results[text.parse::<usize>().unwrap()] as usize,
        _ => {}
    }
    let bytes = (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap());
    let address = Vec::from_iter(bytes.chain([0])).leak().as_mut_ptr() as usize;
    if kind == "v" { vec![address, text.len() / 2].leak().as_ptr() as usize } else { address }
}

/// Bypasses the C library, whose functions the simulator replaces.
fn system_call(number: usize, [a, b, c, d, e, f]: [usize; 6]) -> isize {
    let result;
    // SAFETY: the probes pass valid arguments.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        asm!("syscall", inlateout("rax") number => result, in("rdi") a, in("rsi") b, in("rdx") c, in("r10") d,
            in("r8") e, in("r9") f, lateout("rcx") _, lateout("r11") _);
        #[cfg(target_arch = "aarch64")]
        asm!("svc 0", in("x8") number, inlateout("x0") a => result, in("x1") b, in("x2") c, in("x3") d, in("x4") e,
            in("x5") f);
    }
    result
}

/// Lists what a directory has, as the probes do. Each name gets the prefix.
pub(crate) fn state(directory: &Path, prefix: &str) -> Vec<String> {
    const LONGEST_TEXT: usize = 64;
    let mut all = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = format!("{prefix}{}", path.file_name().unwrap().display());
        let metadata = path.symlink_metadata().unwrap();
        if metadata.is_symlink() {
            all.push(format!("{name}->{}", path.read_link().unwrap().display()));
            continue;
        }
        let mode = metadata.mode() & 0o777;
        let needed = if metadata.is_dir() { 0o700 } else { 0o600 };
        let label = if mode & needed == needed { name.clone() } else { format!("{name}({mode:o})") };
        fs::set_permissions(&path, Permissions::from_mode(mode | needed)).unwrap();
        if metadata.is_dir() {
            all.push(format!("{label}/"));
            all.extend(state(&path, &format!("{name}/")));
        } else if metadata.is_file() {
            let text = fs::read_to_string(&path).unwrap().replace('\0', ".");
            let is_long = text.len() > LONGEST_TEXT;
            all.push(if is_long {
                format!("{label}={}+{}", &text[..8], text.len())
            } else {
                format!("{label}={text}")
            });
        } else {
            all.push(format!("{label}?"));
        }
        fs::set_permissions(&path, Permissions::from_mode(mode)).unwrap();
    }
    all
}

/// A line with the results of a probe and the state of its directory.
pub(crate) fn outcome(results: &[isize], directory: &Path) -> String {
    fs::set_permissions(directory, Permissions::from_mode(0o700)).unwrap();
    let results = Vec::from_iter(results.iter().map(isize::to_string));
    format!("{}\t{}\n", results.join(" "), state(directory, "").join(" "))
}
