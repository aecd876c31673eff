//! How a build or a run reports what it is doing.

use std::io::Write;

pub trait Observer: Sync {
    /// Receives something that the user should know, as one line.
    fn note(&self, text: &str);

    /// Must call `work`, which can take long. `name` says what it does, such as "compiling".
    fn enclose(&self, name: &str, work: &mut dyn FnMut());

    /// The same, for work whose `status` changes.
    fn follow(&self, status: &(dyn Fn() -> String + Sync), work: &mut dyn FnMut()) {
        self.enclose(&status(), work);
    }

    /// The same, if the `status` already says how long the work has taken.
    fn show(&self, status: &(dyn Fn() -> String + Sync), work: &mut dyn FnMut()) {
        self.follow(status, work);
    }

    /// Is called when a task of a single run may be hung, but the tests can still continue.
    fn possible_hang(&self);

    /// Where to copy the output of a run that asks for that.
    fn echo(&self) -> Box<dyn Write>;
}

impl dyn Observer {
    /// Does `work` as a phase whose `status` changes.
    pub fn following<R>(&self, status: impl Fn() -> String + Sync, work: impl FnOnce() -> R) -> R {
        let mut work = Some(work);
        let mut result = None;
        self.follow(&status, &mut || result = work.take().map(|work| work()));
        result.expect("an observer calls the work that it follows")
    }

    /// The same, if the `status` already says how long the work has taken.
    pub fn showing<R>(&self, status: impl Fn() -> String + Sync, work: impl FnOnce() -> R) -> R {
        let mut work = Some(work);
        let mut result = None;
        self.show(&status, &mut || result = work.take().map(|work| work()));
        result.expect("an observer calls the work that it shows")
    }

    /// Does `work` as a phase with this name.
    pub fn phase<R>(&self, name: &str, work: impl FnOnce() -> R) -> R {
        let mut work = Some(work);
        let mut result = None;
        self.enclose(name, &mut || result = work.take().map(|work| work()));
        result.expect("an observer calls the work that it encloses")
    }
}

/// Shows nothing, for tests.
pub struct Silent;

impl Observer for Silent {
    fn note(&self, _: &str) {}

    fn enclose(&self, _: &str, work: &mut dyn FnMut()) {
        work();
    }

    fn possible_hang(&self) {}

    fn echo(&self) -> Box<dyn Write> {
        Box::new(std::io::sink())
    }
}
