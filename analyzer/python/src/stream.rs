//! Passes the analyzer's tables to Python as Arrow C streams. A background thread scans one run at a time. It stays at
//! most two batches ahead of the consumer, which bounds the memory used.

use std::sync::Arc;
use std::sync::mpsc::{self, SyncSender};
use std::{io, iter, thread};

use arrow_array::builder::{BooleanBuilder, Int64Builder, StringBuilder};
use arrow_array::ffi::FFI_ArrowSchema;
use arrow_array::ffi_stream::FFI_ArrowArrayStream;
use arrow_array::{ArrayRef, RecordBatch, RecordBatchIterator};
use arrow_schema::{ArrowError, DataType, Field, Schema, SchemaRef};
use peerscope_analyzer::tables::{self, Cell, Input, Projection, Sink, Type};
use peerscope_report::report::escape::Escaped;
use pyo3::prelude::*;
use pyo3::types::PyCapsule;

use crate::error;
use crate::run::Run;

const RUN: &str = "run";
const BATCH_ROWS: usize = 1 << 15;
const BATCH_TEXT_BYTES: usize = 16 << 20;

/// Each table's name, with the names and descriptions of its columns.
#[pyfunction]
pub(crate) fn catalog() -> Vec<(&'static str, Vec<(&'static str, &'static str)>)> {
    let columns = |table: &tables::Table| table.columns.iter().map(|column| (column.name, column.doc)).collect();
    tables::all().iter().map(|table| (table.name, columns(table))).collect()
}

/// Some columns of a table, over some runs.
#[pyclass(frozen, module = "peerscope._native")]
pub(crate) struct Scan(Arc<Plan>);

struct Plan {
    runs: Vec<Run>,
    projection: Projection,
    schema: SchemaRef,
    /// The position of `run` in the schema. The projection does not have that column.
    run_column: Option<usize>,
    python_thread: thread::ThreadId,
}

#[pymethods]
impl Scan {
    #[new]
    fn new(runs: Vec<Run>, table: &str, mut columns: Vec<String>) -> PyResult<Self> {
        let run_column = columns.iter().position(|name| name == RUN);
        columns.retain(|name| name != RUN);
        let projection = tables::find(table).and_then(|table| table.select(&columns)).map_err(error)?;
        let mut fields: Vec<_> = projection.columns().map(|column| field(column.name, column.ty)).collect();
        if let Some(position) = run_column {
            fields.insert(position, field(RUN, Type::Text));
        }
        let (schema, python_thread) = (Arc::new(Schema::new(fields)), thread::current().id());
        Ok(Scan(Arc::new(Plan { runs, projection, schema, run_column, python_thread })))
    }

    fn schema<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyCapsule>> {
        PyCapsule::new_with_value(py, FFI_ArrowSchema::try_from(&*self.0.schema).map_err(error)?, c"arrow_schema")
    }

    fn stream<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyCapsule>> {
        // Consumers also open streams just for the schema, so the scan starts with the first request for a batch.
        let reader = RecordBatchIterator::new(iter::once(self.0.clone()).flat_map(start), self.0.schema.clone());
        PyCapsule::new_with_value(py, FFI_ArrowArrayStream::new(Box::new(reader)), c"arrow_array_stream")
    }
}

fn field(name: &str, ty: Type) -> Field {
    let data_type = match ty {
        Type::Bool => DataType::Boolean,
        Type::Int | Type::Nanos | Type::Event => DataType::Int64,
        _ => DataType::Utf8,
    };
    Field::new(name, data_type, true)
}

/// The batches of `plan`, followed by an error if the scan did not finish. Dropping the iterator stops the scan.
fn start(plan: Arc<Plan>) -> impl Iterator<Item = Result<RecordBatch, ArrowError>> {
    // Consumers rarely check for Ctrl-C. Their worker threads must not take the GIL, which their caller may be holding.
    let python_thread = plan.python_thread;
    let check_signals = move |batch| {
        if thread::current().id() == python_thread {
            Python::attach(|py| py.check_signals().map_err(|cause| io::Error::other(cause.to_string())))?;
        }
        Ok(batch)
    };
    let (sender, receiver) = mpsc::sync_channel(1);
    let scanner = thread::Builder::new().spawn(move || plan.runs.iter().try_for_each(|run| plan.scan(run, &sender)));
    let outcome = iter::once_with(|| scanner?.join().map_err(|_| io::Error::other("the table scan panicked"))?);
    // Escaping also removes NUL, which the C interface cannot carry.
    let convert = |cause: io::Error| ArrowError::ExternalError(Escaped(cause).to_string().into());
    let batches = receiver.into_iter().map(check_signals).chain(outcome.filter_map(Result::err).map(Err));
    batches.map(move |batch| batch.map_err(convert))
}

impl Plan {
    fn scan(&self, run: &Run, sender: &SyncSender<RecordBatch>) -> io::Result<()> {
        let loaded = run.read().map_err(io::Error::other)?;
        run.warn(&loaded);
        let columns = self.schema.fields().iter().map(|field| Builder::new(field.data_type())).collect();
        let mut batch = Batch { plan: self, run: &run.name, sender, columns, rows: 0, text_bytes: 0 };
        loaded.with_dependent(|_, facts| {
            self.projection.scan(&Input::new(facts).with_settings(&run.settings), &mut batch)
        })?;
        // Sent even if empty: a failed send is how the scan learns that its consumer is gone.
        batch.send()
    }
}

/// The rows that have not been sent yet.
struct Batch<'a> {
    plan: &'a Plan,
    run: &'a str,
    sender: &'a SyncSender<RecordBatch>,
    columns: Vec<Builder>,
    rows: usize,
    text_bytes: usize,
}

impl Batch<'_> {
    fn send(&mut self) -> io::Result<()> {
        (self.rows, self.text_bytes) = (0, 0);
        let arrays = self.columns.iter_mut().map(Builder::finish).collect();
        let batch = RecordBatch::try_new(self.plan.schema.clone(), arrays).map_err(io::Error::other)?;
        self.sender.send(batch).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl Sink for Batch<'_> {
    fn cell(&mut self, position: usize, cell: Cell<'_>) {
        if let Cell::Text(text) = cell {
            self.text_bytes += text.len();
        }
        let follows_run = self.plan.run_column.is_some_and(|run| run <= position);
        self.columns[position + usize::from(follows_run)].push(cell);
    }

    fn end_row(&mut self) -> io::Result<()> {
        if let Some(position) = self.plan.run_column {
            self.columns[position].push(Cell::Text(self.run));
        }
        self.rows += 1;
        if self.rows == BATCH_ROWS || self.text_bytes >= BATCH_TEXT_BYTES { self.send() } else { Ok(()) }
    }
}

enum Builder {
    Bool(BooleanBuilder),
    Int(Int64Builder),
    Text(StringBuilder),
}

impl Builder {
    fn new(data_type: &DataType) -> Self {
        match data_type {
            DataType::Boolean => Builder::Bool(BooleanBuilder::new()),
            DataType::Int64 => Builder::Int(Int64Builder::new()),
            _ => Builder::Text(StringBuilder::new()),
        }
    }

    fn push(&mut self, cell: Cell<'_>) {
        match (self, cell) {
            (Builder::Bool(column), Cell::Bool(value)) => column.append_value(value),
            (Builder::Int(column), Cell::Int(value)) => column.append_value(value),
            (Builder::Text(column), Cell::Text(value)) => column.append_value(value),
            (Builder::Bool(column), Cell::Null) => column.append_null(),
            (Builder::Int(column), Cell::Null) => column.append_null(),
            (Builder::Text(column), Cell::Null) => column.append_null(),
            _ => unreachable!("a cell has the type of its column"),
        }
    }

    fn finish(&mut self) -> ArrayRef {
        match self {
            Builder::Bool(column) => Arc::new(column.finish()),
            Builder::Int(column) => Arc::new(column.finish()),
            Builder::Text(column) => Arc::new(column.finish()),
        }
    }
}
