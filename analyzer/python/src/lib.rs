//! `peerscope._native`: the analyzer's runs, tables, reports and command line, for the Python package.

mod report;
mod run;
mod stream;

use std::ffi::OsString;
use std::fmt::Display;
use std::io::{self, Write};
use std::panic;

use peerscope_report::report::escape::Escaped;
use pyo3::exceptions::PyException;
use pyo3::prelude::*;

pyo3::create_exception!(peerscope, Error, PyException, "A trace, a setting, a name or an invariant is invalid.");

fn error(cause: impl Display) -> PyErr {
    Error::new_err(Escaped(cause).to_string())
}

/// Runs the command line `args`, which starts with the program's name, and returns its exit status.
#[pyfunction]
fn run_command(py: Python<'_>, args: Vec<OsString>) -> u8 {
    // As in a Rust binary. An exception would exit with 1, which means "errors found".
    const PANICKED: u8 = 101;
    let status = py.detach(|| panic::catch_unwind(|| peerscope_analyzer::run_command(&args)));
    // Python does not flush Rust's buffer at exit.
    let _ = io::stdout().flush();
    status.unwrap_or(PANICKED)
}

#[pymodule]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add("VERSION", env!("CARGO_PKG_VERSION"))?;
    module.add("Error", module.py().get_type::<Error>())?;
    module.add_class::<report::Checker>()?;
    module.add_class::<report::Invariant>()?;
    module.add_class::<run::Run>()?;
    module.add_class::<stream::Scan>()?;
    module.add_function(wrap_pyfunction!(run::find_runs, module)?)?;
    module.add_function(wrap_pyfunction!(stream::catalog, module)?)?;
    module.add_function(wrap_pyfunction!(run_command, module)?)
}
