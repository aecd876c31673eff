//! Tests of the detectors and the diagnosis that need a whole report.

mod allowed;
mod diagnosis;
mod hangs;
mod scenario;
mod silent_peer;
mod stacks;
mod stalls;
