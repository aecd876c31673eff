//! Identifies the `cargo` process that runs this test, which Cargo does not pass on in the environment.

/// Returns a text that all processes of one `cargo test` share, or `None` outside of one.
pub(crate) fn cargo_run() -> Option<String> {
    // Cargo sets this for all that it starts. Other programs need not search their ancestors.
    std::env::var_os("CARGO")?;
    find_cargo()
}

/// The nearest ancestor that is Cargo. `cargo run` replaces itself with the program, so it is never one.
#[cfg(target_os = "linux")]
fn find_cargo() -> Option<String> {
    const MAX_ANCESTORS: usize = 32;
    let mut id = std::os::unix::process::parent_id();
    for _ in 0..MAX_ANCESTORS {
        let status = std::fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
        let (id_and_name, fields) = status.rsplit_once(')')?;
        let mut fields = fields.split_whitespace();
        if id_and_name.ends_with("(cargo") {
            // Process ids are reused, above all in containers.
            let start = fields.nth(19)?;
            return Some(format!("{id}.{start}"));
        }
        id = fields.nth(1)?.parse().ok()?;
    }
    None
}

/// The parent of a test program is Cargo.
#[cfg(not(target_os = "linux"))]
fn find_cargo() -> Option<String> {
    crate::recording::context::harness::is_test_program().then(parent_id)?.map(|id| id.to_string())
}

#[cfg(all(unix, not(target_os = "linux")))]
fn parent_id() -> Option<u32> {
    Some(std::os::unix::process::parent_id())
}

#[cfg(windows)]
fn parent_id() -> Option<usize> {
    const CURRENT_PROCESS: isize = -1;
    const PROCESS_BASIC_INFORMATION: i32 = 0;
    #[link(name = "ntdll")]
    unsafe extern "system" {
        fn NtQueryInformationProcess(process: isize, class: i32, buffer: *mut usize, size: u32, len: *mut u32) -> i32;
    }
    let mut info = [0_usize; 6];
    let (buffer, size) = (info.as_mut_ptr(), size_of_val(&info) as u32);
    // SAFETY: the call writes at most `size` bytes.
    let status = unsafe { NtQueryInformationProcess(CURRENT_PROCESS, PROCESS_BASIC_INFORMATION, buffer, size, &mut 0) };
    let [.., parent] = info;
    (status == 0).then_some(parent)
}

#[cfg(not(any(unix, windows)))]
fn parent_id() -> Option<u32> {
    None
}
