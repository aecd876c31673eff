//! A regression suite of "kernels": published concurrency bugs, each minimized and paired with its fix.
//!
//! GoBench (Yuan et al., CGO 2021) took 103 of them (68 blocking, 35 not) from nine open-source Go projects. Its
//! categories follow Tu et al., "Understanding Real-World Concurrency Bugs in Go" (ASPLOS 2019). Four more blocking
//! bugs are from Qin et al., "Understanding Memory and Thread Safety Practices and Issues in Real-World Rust
//! Programs" (PLDI 2020). Each bug is rewritten here in Rust. `samples/tests/recall.rs` runs and checks them all:
//!
//! ```text
//! cargo test -p peerscope-samples --test recall -- --nocapture                         the figures
//! cargo run -p peerscope-samples --features kernels -- kernel moby-4951 [--fixed]      one of them, recorded
//! ```

mod ab_ba;
mod cancellation;
mod captured;
mod channel;
mod channel_and_lock;
mod condition;
mod data_race;
mod double_lock;
mod luck;
mod misuse;
mod read_write_read;
mod stage;
mod wait_group;

use self::Category::{
    AbBa, Cancellation, Captured, Channel, ChannelAndLock, Condition, DataRace, DoubleLock, Luck, Misuse,
    ReadWriteRead, WaitGroup,
};
pub use self::luck::LUCK;

/// The kind of bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Category {
    /// A task acquires a lock that it already holds, or that another task never released.
    DoubleLock,
    /// Two tasks take two locks in opposite orders.
    AbBa,
    /// A task takes a read lock twice, and a writer starts to wait in between.
    ReadWriteRead,
    /// A task blocks on a channel whose other end has exited or never started.
    Channel,
    /// One task was told to stop, and another was not.
    Cancellation,
    /// A task waits on a condition variable, and is never woken.
    Condition,
    /// A task blocks on a channel while holding a lock that its partner needs.
    ChannelAndLock,
    /// A task waits for a wait group whose counter never reaches zero.
    WaitGroup,
    /// Two tasks access a variable, and nothing orders them.
    DataRace,
    /// Tasks that a loop starts share its variable.
    Captured,
    /// A closed channel, an exhausted wait group or a finished test is used.
    Misuse,
    /// The run succeeds, but another interleaving could fail.
    Luck,
}

impl Category {
    /// The categories from the literature, which are all except `Luck`.
    pub const ALL: [Category; 11] = [
        DoubleLock,
        AbBa,
        ReadWriteRead,
        Channel,
        Cancellation,
        Condition,
        ChannelAndLock,
        WaitGroup,
        DataRace,
        Captured,
        Misuse,
    ];

    /// Whether bugs of this kind block tasks forever. With the other kinds, all tasks end.
    pub fn hangs(self) -> bool {
        !matches!(self, DataRace | Captured | Misuse | Luck)
    }

    /// Returns the name to display.
    pub fn name(self) -> &'static str {
        match self {
            DoubleLock => "double lock",
            AbBa => "AB-BA",
            ReadWriteRead => "read-write-read",
            Channel => "channel",
            Cancellation => "channel and cancellation",
            Condition => "condition variable",
            ChannelAndLock => "channel and lock",
            WaitGroup => "wait group",
            DataRace => "data race",
            Captured => "captured variable",
            Misuse => "misuse",
            Luck => "luck",
        }
    }
}

/// A minimal version of a bug in a published program.
#[derive(Debug)]
pub struct Kernel {
    /// Its name on the command line, and in the literature.
    pub name: &'static str,
    /// The project, and the number of the issue or pull request. For [`LUCK`], why the correct twin is safe.
    pub source: &'static str,
    /// The kind of bug.
    pub category: Category,
    /// The detectors that must report the root causes among the buggy variant's errors and warnings, and no others. The
    /// fixed variant must be clean.
    pub expect: &'static [&'static str],
    run: fn(bool),
}

impl Kernel {
    /// Runs the kernel in this process, with its bug if `mistake` is set. If the bug blocks threads forever, this call
    /// never returns.
    ///
    /// # Errors
    /// If a thread panicked.
    pub fn run(&self, mistake: bool) -> Result<(), String> {
        let run = self.run;
        stage::run(move || run(mistake))
    }
}

/// The kernel called `name`.
pub fn find(name: &str) -> Option<&'static Kernel> {
    KERNELS.iter().chain(LUCK).find(|kernel| kernel.name == name)
}

const fn kernel(
    name: &'static str,
    source: &'static str,
    category: Category,
    run: fn(bool),
    expect: &'static [&'static str],
) -> Kernel {
    Kernel { name, source, category, expect, run }
}

// Expected findings that several kernels share.
const CYCLE: &[&str] = &["deadlock-cycle"];
const HELD_LOCK: &[&str] = &["lock-held-across-wait"];
const KEPT_LOCK: &[&str] = &["lock-never-released"];
const LOST: &[&str] = &["lost-wakeup"];
const NO_PARTNER: &[&str] = &["channel-without-partner"];
const NOT_DONE: &[&str] = &["wait-group-never-done"];
const OWN_LOCK: &[&str] = &["self-deadlock"];
const PANIC: &[&str] = &["task-panicked"];
const RACE: &[&str] = &["data-race"];
const REFUSED: &[&str] = &["channel-misuse"];
const STUCK: &[&str] = &["stuck-task"];
/// Two tasks wait for each other, one for the group and one on a channel.
const BOTH: &[&str] = &["channel-without-partner", "wait-group-never-done"];

/// All kernels, by category.
#[rustfmt::skip]
pub const KERNELS: &[Kernel] = &[
    kernel("cockroach-584", "cockroachdb/cockroach#584", DoubleLock, double_lock::cockroach_584, OWN_LOCK),
    kernel("cockroach-9935", "cockroachdb/cockroach#9935", DoubleLock, double_lock::cockroach_9935, OWN_LOCK),
    kernel("cockroach-16167", "cockroachdb/cockroach#16167", DoubleLock, double_lock::cockroach_16167, OWN_LOCK),
    kernel("etcd-5509", "etcd-io/etcd#5509", DoubleLock, double_lock::etcd_5509, KEPT_LOCK),
    kernel("etcd-6708", "etcd-io/etcd#6708", DoubleLock, double_lock::etcd_6708, OWN_LOCK),
    kernel("etcd-10492", "etcd-io/etcd#10492", DoubleLock, double_lock::etcd_10492, OWN_LOCK),
    kernel("grpc-795", "grpc/grpc-go#795", DoubleLock, double_lock::grpc_795, OWN_LOCK),
    kernel("grpc-3017", "grpc/grpc-go#3017", DoubleLock, double_lock::grpc_3017, KEPT_LOCK),
    kernel("hugo-5379", "gohugoio/hugo#5379", DoubleLock, double_lock::hugo_5379, OWN_LOCK),
    kernel("moby-7559", "moby/moby#7559", DoubleLock, double_lock::moby_7559, OWN_LOCK),
    kernel("moby-17176", "moby/moby#17176", DoubleLock, double_lock::moby_17176, KEPT_LOCK),
    kernel("moby-36114", "moby/moby#36114", DoubleLock, double_lock::moby_36114, OWN_LOCK),
    kernel("syncthing-4829", "syncthing/syncthing#4829", DoubleLock, double_lock::syncthing_4829, OWN_LOCK),
    kernel("lazy-static-once", "rust-lang-nursery/lazy-static.rs", DoubleLock, double_lock::lazy_static_once, OWN_LOCK),
    kernel("tikv-match", "tikv/tikv", DoubleLock, double_lock::tikv_match, OWN_LOCK),
    kernel("cockroach-7504", "cockroachdb/cockroach#7504", AbBa, ab_ba::cockroach_7504, CYCLE),
    kernel("cockroach-10214", "cockroachdb/cockroach#10214", AbBa, ab_ba::cockroach_10214, CYCLE),
    kernel("hugo-3251", "gohugoio/hugo#3251", AbBa, ab_ba::hugo_3251, CYCLE),
    kernel("kubernetes-13135", "kubernetes/kubernetes#13135", AbBa, ab_ba::kubernetes_13135, CYCLE),
    kernel("kubernetes-30872", "kubernetes/kubernetes#30872", AbBa, ab_ba::kubernetes_30872, CYCLE),
    kernel("moby-4951", "moby/moby#4951", AbBa, ab_ba::moby_4951, CYCLE),
    kernel("parity-9952", "paritytech/parity-ethereum#9952", AbBa, ab_ba::parity_9952, CYCLE),
    kernel("cockroach-3710", "cockroachdb/cockroach#3710", ReadWriteRead, read_write_read::cockroach_3710, OWN_LOCK),
    kernel("cockroach-6181", "cockroachdb/cockroach#6181", ReadWriteRead, read_write_read::cockroach_6181, OWN_LOCK),
    kernel("kubernetes-58107", "kubernetes/kubernetes#58107", ReadWriteRead, read_write_read::kubernetes_58107, HELD_LOCK),
    kernel("kubernetes-62464", "kubernetes/kubernetes#62464", ReadWriteRead, read_write_read::kubernetes_62464, OWN_LOCK),
    kernel("cockroach-2448", "cockroachdb/cockroach#2448", Channel, channel::cockroach_2448, NO_PARTNER),
    kernel("cockroach-18101", "cockroachdb/cockroach#18101", Channel, channel::cockroach_18101, NO_PARTNER),
    kernel("cockroach-24808", "cockroachdb/cockroach#24808", Channel, channel::cockroach_24808, NO_PARTNER),
    kernel("cockroach-25456", "cockroachdb/cockroach#25456", Channel, channel::cockroach_25456, NO_PARTNER),
    kernel("cockroach-35073", "cockroachdb/cockroach#35073", Channel, channel::cockroach_35073, NO_PARTNER),
    kernel("cockroach-35931", "cockroachdb/cockroach#35931", Channel, channel::cockroach_35931, NO_PARTNER),
    kernel("etcd-6857", "etcd-io/etcd#6857", Channel, channel::etcd_6857, NO_PARTNER),
    kernel("grpc-660", "grpc/grpc-go#660", Channel, channel::grpc_660, NO_PARTNER),
    kernel("grpc-1275", "grpc/grpc-go#1275", Channel, channel::grpc_1275, NO_PARTNER),
    kernel("grpc-1424", "grpc/grpc-go#1424", Channel, channel::grpc_1424, NO_PARTNER),
    kernel("istio-17860", "istio/istio#17860", Channel, channel::istio_17860, NO_PARTNER),
    kernel("kubernetes-5316", "kubernetes/kubernetes#5316", Channel, channel::kubernetes_5316, NO_PARTNER),
    kernel("kubernetes-38669", "kubernetes/kubernetes#38669", Channel, channel::kubernetes_38669, NO_PARTNER),
    kernel("kubernetes-70277", "kubernetes/kubernetes#70277", Channel, channel::kubernetes_70277, NO_PARTNER),
    kernel("moby-4395", "moby/moby#4395", Channel, channel::moby_4395, NO_PARTNER),
    kernel("moby-21233", "moby/moby#21233", Channel, channel::moby_21233, NO_PARTNER),
    kernel("moby-33293", "moby/moby#33293", Channel, channel::moby_33293, NO_PARTNER),
    kernel("syncthing-5795", "syncthing/syncthing#5795", Channel, channel::syncthing_5795, NO_PARTNER),
    kernel("cockroach-10790", "cockroachdb/cockroach#10790", Cancellation, cancellation::cockroach_10790, NO_PARTNER),
    kernel("cockroach-13197", "cockroachdb/cockroach#13197", Cancellation, cancellation::cockroach_13197, NO_PARTNER),
    kernel("cockroach-13755", "cockroachdb/cockroach#13755", Cancellation, cancellation::cockroach_13755, NO_PARTNER),
    kernel("grpc-862", "grpc/grpc-go#862", Cancellation, cancellation::grpc_862, NO_PARTNER),
    kernel("istio-18454", "istio/istio#18454", Cancellation, cancellation::istio_18454, NO_PARTNER),
    kernel("kubernetes-25331", "kubernetes/kubernetes#25331", Cancellation, cancellation::kubernetes_25331, NO_PARTNER),
    kernel("moby-33781", "moby/moby#33781", Cancellation, cancellation::moby_33781, NO_PARTNER),
    kernel("kubernetes-11298", "kubernetes/kubernetes#11298", Condition, condition::kubernetes_11298, NO_PARTNER),
    kernel("moby-27782", "moby/moby#27782", Condition, condition::moby_27782, NO_PARTNER),
    kernel("moby-29733", "moby/moby#29733", Condition, condition::moby_29733, STUCK),
    kernel("moby-30408", "moby/moby#30408", Condition, condition::moby_30408, STUCK),
    kernel("rayon-latch", "rayon-rs/rayon@f17d745", Condition, condition::rayon_latch, LOST),
    kernel("etcd-6873", "etcd-io/etcd#6873", ChannelAndLock, channel_and_lock::etcd_6873, HELD_LOCK),
    kernel("etcd-7443", "etcd-io/etcd#7443", ChannelAndLock, channel_and_lock::etcd_7443, HELD_LOCK),
    kernel("etcd-7492", "etcd-io/etcd#7492", ChannelAndLock, channel_and_lock::etcd_7492, HELD_LOCK),
    kernel("etcd-7902", "etcd-io/etcd#7902", ChannelAndLock, channel_and_lock::etcd_7902, HELD_LOCK),
    kernel("grpc-1353", "grpc/grpc-go#1353", ChannelAndLock, channel_and_lock::grpc_1353, HELD_LOCK),
    kernel("grpc-1460", "grpc/grpc-go#1460", ChannelAndLock, channel_and_lock::grpc_1460, HELD_LOCK),
    kernel("istio-16224", "istio/istio#16224", ChannelAndLock, channel_and_lock::istio_16224, HELD_LOCK),
    kernel("kubernetes-1321", "kubernetes/kubernetes#1321", ChannelAndLock, channel_and_lock::kubernetes_1321, HELD_LOCK),
    kernel("kubernetes-6632", "kubernetes/kubernetes#6632", ChannelAndLock, channel_and_lock::kubernetes_6632, HELD_LOCK),
    kernel("kubernetes-10182", "kubernetes/kubernetes#10182", ChannelAndLock, channel_and_lock::kubernetes_10182, HELD_LOCK),
    kernel("kubernetes-26980", "kubernetes/kubernetes#26980", ChannelAndLock, channel_and_lock::kubernetes_26980, HELD_LOCK),
    kernel("moby-28462", "moby/moby#28462", ChannelAndLock, channel_and_lock::moby_28462, HELD_LOCK),
    kernel("serving-2137", "knative/serving#2137", ChannelAndLock, channel_and_lock::serving_2137, HELD_LOCK),
    kernel("cockroach-1055", "cockroachdb/cockroach#1055", WaitGroup, wait_group::cockroach_1055, BOTH),
    kernel("cockroach-1462", "cockroachdb/cockroach#1462", WaitGroup, wait_group::cockroach_1462, BOTH),
    kernel("moby-25384", "moby/moby#25384", WaitGroup, wait_group::moby_25384, NOT_DONE),
    kernel("etcd-4876", "etcd-io/etcd#4876", DataRace, data_race::etcd_4876, RACE),
    kernel("etcd-8194", "etcd-io/etcd#8194", DataRace, data_race::etcd_8194, RACE),
    kernel("etcd-9446", "etcd-io/etcd#9446", DataRace, data_race::etcd_9446, RACE),
    kernel("grpc-1748", "grpc/grpc-go#1748", DataRace, data_race::grpc_1748, RACE),
    kernel("grpc-3090", "grpc/grpc-go#3090", DataRace, data_race::grpc_3090, RACE),
    kernel("istio-8144", "istio/istio#8144", DataRace, data_race::istio_8144, RACE),
    kernel("istio-8214", "istio/istio#8214", DataRace, data_race::istio_8214, RACE),
    kernel("istio-16742", "istio/istio#16742", DataRace, data_race::istio_16742, RACE),
    kernel("kubernetes-49404", "kubernetes/kubernetes#49404", DataRace, data_race::kubernetes_49404, RACE),
    kernel("kubernetes-77796", "kubernetes/kubernetes#77796", DataRace, data_race::kubernetes_77796, RACE),
    kernel("kubernetes-79631", "kubernetes/kubernetes#79631", DataRace, data_race::kubernetes_79631, RACE),
    kernel("kubernetes-80284", "kubernetes/kubernetes#80284", DataRace, data_race::kubernetes_80284, RACE),
    kernel("kubernetes-81091", "kubernetes/kubernetes#81091", DataRace, data_race::kubernetes_81091, RACE),
    kernel("kubernetes-81148", "kubernetes/kubernetes#81148", DataRace, data_race::kubernetes_81148, RACE),
    kernel("kubernetes-82239", "kubernetes/kubernetes#82239", DataRace, data_race::kubernetes_82239, RACE),
    kernel("kubernetes-82550", "kubernetes/kubernetes#82550", DataRace, data_race::kubernetes_82550, RACE),
    kernel("kubernetes-88331", "kubernetes/kubernetes#88331", DataRace, data_race::kubernetes_88331, RACE),
    kernel("kubernetes-89164", "kubernetes/kubernetes#89164", DataRace, data_race::kubernetes_89164, RACE),
    kernel("serving-3148", "knative/serving#3148", DataRace, data_race::serving_3148, RACE),
    kernel("serving-6472", "knative/serving#6472", DataRace, data_race::serving_6472, RACE),
    kernel("cockroach-35501", "cockroachdb/cockroach#35501", Captured, captured::cockroach_35501, RACE),
    kernel("kubernetes-70892", "kubernetes/kubernetes#70892", Captured, captured::kubernetes_70892, RACE),
    kernel("moby-22941", "moby/moby#22941", Captured, captured::moby_22941, RACE),
    kernel("moby-27037", "moby/moby#27037", Captured, captured::moby_27037, RACE),
    kernel("cockroach-4407", "cockroachdb/cockroach#4407", Misuse, misuse::cockroach_4407, &["wait-group-add-after-wait"]),
    kernel("etcd-3077", "etcd-io/etcd#3077", Misuse, misuse::etcd_3077, RACE),
    kernel("grpc-1687", "grpc/grpc-go#1687", Misuse, misuse::grpc_1687, REFUSED),
    kernel("grpc-2371", "grpc/grpc-go#2371", Misuse, misuse::grpc_2371, PANIC),
    kernel("istio-8967", "istio/istio#8967", Misuse, misuse::istio_8967, RACE),
    kernel("kubernetes-13058", "kubernetes/kubernetes#13058", Misuse, misuse::kubernetes_13058, &["wait-group-misuse"]),
    kernel("moby-18412", "moby/moby#18412", Misuse, misuse::moby_18412, RACE),
    kernel("serving-3068", "knative/serving#3068", Misuse, misuse::serving_3068, REFUSED),
    kernel("serving-4908", "knative/serving#4908", Misuse, misuse::serving_4908, RACE),
    kernel("serving-5865", "knative/serving#5865", Misuse, misuse::serving_5865, REFUSED),
    kernel("serving-6171", "knative/serving#6171", Misuse, misuse::serving_6171, PANIC),
];
