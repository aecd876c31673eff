//! Lets only one of the program's threads run at a time. As in a relay race, the running thread holds a *baton*, which
//! it passes on at a switch. The baton is also the only way to access the [`Simulation`], so that needs no lock.

use alloc::boxed::Box;
use core::ops::{Deref, DerefMut};
use core::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use core::sync::atomic::{AtomicPtr, AtomicU32, AtomicUsize, compiler_fence};

use crate::arch::thread_pointer;
use crate::kernel::{self, FUTEX, FUTEX_PRIVATE, FUTEX_WAIT, FUTEX_WAKE, input};
use crate::simulation::Simulation;

static STATE: AtomicPtr<Simulation> = AtomicPtr::new(core::ptr::null_mut());
/// The [`thread_pointer`] of the running thread while it is in the program's code, and otherwise 0. A signal handler that
/// interrupts the scheduler therefore does not get the baton.
static OWNER: AtomicUsize = AtomicUsize::new(0);
/// The address of a word that the kernel clears when the thread that ended last is gone; or 0.
static ENDING: AtomicUsize = AtomicUsize::new(0);

/// Where a thread waits for its turn. It is never freed, because its thread can end while another still wakes it.
pub(crate) struct Turn(AtomicU32);

impl Turn {
    pub(crate) fn new() -> &'static Turn {
        Box::leak(Box::new(Turn(AtomicU32::new(0))))
    }

    fn give(&self) {
        self.0.store(1, Release);
        // SAFETY: the word is valid.
        unsafe { kernel::call(FUTEX, [input(&self.0), FUTEX_WAKE | FUTEX_PRIVATE, 1]) };
    }

    fn wait(&self) {
        while self.0.swap(0, Acquire) == 0 {
            // SAFETY: the word is valid.
            unsafe { kernel::call(FUTEX, [input(&self.0), FUTEX_WAIT | FUTEX_PRIVATE, 0]) };
        }
        // The C library reuses the stack of a thread once it is gone. That must not depend on the kernel's speed.
        let ending = ENDING.swap(0, Relaxed);
        // SAFETY: the word is in the ending thread's descriptor, which only the running thread could free.
        while let Some(id @ 1..) = unsafe { (ending as *const AtomicU32).as_ref() }.map(|word| word.load(Acquire)) {
            // SAFETY: as above.
            unsafe { kernel::call(FUTEX, [ending, FUTEX_WAIT, id as usize]) };
        }
    }
}

/// Exists only on the running thread, and only once. Dropping it returns to the program.
pub(crate) struct Baton(*mut Simulation);

impl Baton {
    /// Makes the calling thread the running one. Call it once.
    pub(crate) fn start(simulation: Simulation) -> Baton {
        STATE.store(Box::into_raw(Box::new(simulation)), Relaxed);
        Baton(STATE.load(Relaxed))
    }

    /// Returns `None` if the process or the calling thread is not simulated, or if the scheduler was interrupted.
    #[inline]
    pub(crate) fn take() -> Option<Baton> {
        if OWNER.load(Relaxed) != thread_pointer() {
            return None;
        }
        OWNER.store(0, Relaxed);
        compiler_fence(Acquire);
        Some(Baton(STATE.load(Relaxed)))
    }

    /// Returns to the program, whose operations are no steps until [`Baton::pick_up`].
    pub(crate) fn put_aside(self) {
        core::mem::forget(self);
    }

    /// # Safety
    /// The calling thread must have put the baton aside.
    pub(crate) unsafe fn pick_up() -> Baton {
        Baton(STATE.load(Relaxed))
    }

    /// Waits for the first turn of a new thread.
    pub(crate) fn receive(own: &Turn) -> Baton {
        own.wait();
        Baton(STATE.load(Relaxed))
    }

    /// Lets another thread run until the calling one gets its turn again.
    pub(crate) fn pass(&mut self, own: &Turn, next: &Turn) {
        next.give();
        own.wait();
    }

    /// Ends the calling thread. The next one continues once the kernel has cleared the word at `id_address`.
    pub(crate) fn retire(self, next: &Turn, id_address: usize) -> ! {
        core::mem::forget(self);
        ENDING.store(id_address, Relaxed);
        next.give();
        loop {
            // SAFETY: no pointers.
            unsafe { kernel::call(kernel::EXIT, [0]) };
        }
    }
}

impl Drop for Baton {
    fn drop(&mut self) {
        OWNER.store(thread_pointer(), Release);
    }
}

impl Deref for Baton {
    type Target = Simulation;

    fn deref(&self) -> &Simulation {
        // SAFETY: as in `deref_mut`.
        unsafe { &*self.0 }
    }
}

impl DerefMut for Baton {
    fn deref_mut(&mut self) -> &mut Simulation {
        // SAFETY: the state is never freed. All other batons are borrowed by `pass`, so they have no references to it.
        unsafe { &mut *self.0 }
    }
}
