//! Reads the host name, the boot id and the system-wide monotonic clock, on each operating system.
//!
//! The recorder stores them in the trace. Processes with the same boot id share that clock, so the analyzer can use it
//! to order the events of their traces.

pub(crate) use self::system::{boot, host, monotonic_ns};

#[cfg(unix)]
mod system {
    /// The clock behind `Instant` and Go's runtime, in ns. On macOS, `CLOCK_MONOTONIC` differs from it by the time
    /// spent asleep.
    pub(crate) fn monotonic_ns() -> Option<u64> {
        let clock = cfg_select! {
            target_vendor = "apple" => libc::CLOCK_UPTIME_RAW,
            _ => libc::CLOCK_MONOTONIC,
        };
        let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: `now` outlives the call.
        let failed = unsafe { libc::clock_gettime(clock, &raw mut now) };
        (failed == 0).then_some(now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64)
    }

    pub(crate) fn host() -> Option<String> {
        // SAFETY: the call writes at most `buffer.len()` bytes.
        text(|buffer| unsafe { libc::gethostname(buffer.as_mut_ptr().cast(), buffer.len()) })
    }

    #[cfg(target_vendor = "apple")]
    pub(crate) fn boot() -> Option<String> {
        text(|buffer| {
            let (name, mut len) = (c"kern.bootsessionuuid".as_ptr(), buffer.len());
            // SAFETY: the call writes at most `len` bytes, and sets no new value.
            unsafe { libc::sysctlbyname(name, buffer.as_mut_ptr().cast(), &raw mut len, std::ptr::null_mut(), 0) }
        })
    }

    #[cfg(not(target_vendor = "apple"))]
    pub(crate) fn boot() -> Option<String> {
        Some(std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?.trim().to_owned())
    }

    /// The C string that `fill` writes, if it returns 0.
    fn text(fill: impl FnOnce(&mut [u8]) -> libc::c_int) -> Option<String> {
        let mut buffer = [0; 256];
        let succeeded = fill(&mut buffer) == 0;
        let text = std::ffi::CStr::from_bytes_until_nul(&buffer).ok()?;
        (succeeded && !text.is_empty()).then(|| text.to_string_lossy().into_owned())
    }
}

#[cfg(windows)]
mod system {
    use windows_sys::Win32::System::Performance::{QueryPerformanceCounter, QueryPerformanceFrequency};

    /// The clock behind `Instant`, in ns.
    pub(crate) fn monotonic_ns() -> Option<u64> {
        let (mut ticks, mut per_second) = (0, 0);
        // SAFETY: both variables outlive the calls.
        unsafe {
            QueryPerformanceFrequency(&raw mut per_second);
            QueryPerformanceCounter(&raw mut ticks);
        }
        (i128::from(ticks) * 1_000_000_000).checked_div(per_second.into())?.try_into().ok()
    }

    pub(crate) fn host() -> Option<String> {
        std::env::var("COMPUTERNAME").ok()
    }

    /// The time of the boot, in units of 100 ns. Setting the system's clock shifts that time and its bias alike.
    pub(crate) fn boot() -> Option<String> {
        const SYSTEM_TIME_OF_DAY_INFORMATION: i32 = 3;
        #[link(name = "ntdll")]
        unsafe extern "system" {
            fn NtQuerySystemInformation(class: i32, buffer: *mut u64, size: u32, written: *mut u32) -> i32;
        }
        let mut info = [0_u64; 6];
        let size = size_of_val(&info) as u32;
        // SAFETY: the call writes at most `size` bytes.
        let status =
            unsafe { NtQuerySystemInformation(SYSTEM_TIME_OF_DAY_INFORMATION, info.as_mut_ptr(), size, &mut 0) };
        let [boot_time, _now, _zone_bias, _zone, boot_time_bias, _sleep_bias] = info;
        (status == 0).then_some(format!("{}-{:x}", host()?, boot_time.wrapping_sub(boot_time_bias)))
    }
}

#[cfg(not(any(unix, windows)))]
mod system {
    pub(crate) use self::{unknown as boot, unknown as host};

    pub(crate) fn unknown() -> Option<String> {
        None
    }

    pub(crate) fn monotonic_ns() -> Option<u64> {
        None
    }
}
