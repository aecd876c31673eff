//! The files of a suite that runs in parts. Each part has a directory of its own until it is checked.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::Part;
use crate::captured::OUTPUT;
use crate::outcome::Outcome;
use crate::place::Place;
use crate::supervisor::End;
use crate::{Error, Observer, os, private};

pub(in crate::launcher) struct Folders<'p> {
    run: &'p Path,
    /// Empty unless they are Go's, whose output needs one result for each package.
    parts: &'p [Part<'p>],
    echo: Option<&'static dyn Observer>,
    output: Mutex<Output>,
}

/// The output of the run, which grows in the order of the parts.
struct Output {
    file: File,
    ends: Vec<Option<End>>,
    /// The number of parts that are in the file.
    written: usize,
    /// Whether a part of the current package has failed.
    has_failed: bool,
}

impl<'p> Folders<'p> {
    pub(super) fn new(
        place: &'p Place,
        parts: &'p [Part<'p>],
        echo: Option<&'static dyn Observer>,
    ) -> Result<Folders<'p>, Error> {
        let mut folders = Folders::appending(place, parts.len(), echo)?;
        folders.parts = parts;
        Ok(folders)
    }

    /// For `count` parts whose output is appended as it is.
    pub(in crate::launcher) fn appending(
        place: &'p Place,
        count: usize,
        echo: Option<&'static dyn Observer>,
    ) -> Result<Folders<'p>, Error> {
        let path = place.path().join(OUTPUT);
        let mut file = private::file_options().open(&path).map_err(Error::at(&path))?;
        file.seek(SeekFrom::End(0)).map_err(Error::at(&path))?;
        // The lock protects a running test from the cleanup of old runs.
        let _ = os::try_lock(&file);
        let output = Output { file, ends: vec![None; count], written: 0, has_failed: false };
        Ok(Folders { run: place.path(), parts: &[], echo, output: Mutex::new(output) })
    }

    fn root(&self) -> PathBuf {
        self.run.join("parts")
    }

    fn path(&self, index: usize) -> PathBuf {
        self.root().join((index + 1).to_string())
    }

    /// The index after that of the last part is for a run of the whole command.
    pub(in crate::launcher) fn create(&self, index: usize) -> Result<Place, Error> {
        Place::new(Some(&self.path(index)), "".as_ref()).map_err(Error::Other)
    }

    /// Notes that a part has ended, and appends the output of those that no longer wait for an earlier one.
    pub(in crate::launcher) fn add_output(&self, index: usize, end: End) -> Result<(), Error> {
        let mut output = self.output.lock().unwrap_or_else(PoisonError::into_inner);
        output.ends[index] = Some(end);
        while let Some(Some(end)) = output.ends.get(output.written).copied() {
            self.append(&mut output, end).map_err(Error::at(&self.run.join(OUTPUT)))?;
            output.written += 1;
        }
        Ok(())
    }

    /// Appends the next part's output. A package gets one result, after its last test.
    fn append(&self, output: &mut Output, end: End) -> io::Result<()> {
        let (index, start) = (output.written, output.file.stream_position()?);
        let (part, folder) = (self.parts.get(index).filter(|part| part.test.is_some()), self.path(index));
        let mut own = File::open(folder.join(OUTPUT))?;
        let length = part.map_or(Ok(u64::MAX), |part| part.binary.start_of_result(&mut own))?;
        own.rewind()?;
        io::copy(&mut own.take(length), &mut output.file)?;
        if let Some(part) = part {
            output.has_failed |= end != End::Status(0);
            if self.parts.get(index + 1).is_none_or(|next| !next.shares_binary(part)) {
                output.file.write_all(part.binary.result(std::mem::take(&mut output.has_failed)).as_bytes())?;
            }
        }
        if let Some(observer) = self.echo {
            let mut added = File::open(self.run.join(OUTPUT))?;
            added.seek(SeekFrom::Start(start))?;
            // A closed stderr does not stop the tests.
            let _ = io::copy(&mut added, &mut observer.echo());
        }
        fs::remove_file(folder.join(OUTPUT))
    }

    /// Moves the files of a part to the run's directory, where a trace is named after its test.
    pub(in crate::launcher) fn adopt(&self, index: usize, outcome: &mut Outcome) -> Result<(), Error> {
        let (folder, test) = (self.path(index), self.parts.get(index).and_then(|part| part.test.as_ref()));
        let target = |file: &Path| {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            match name.rsplit_once(".test.").zip(test) {
                Some(((package, rest), test)) => {
                    // File names have at most 255 bytes.
                    self.run.join(format!("{package}.{}.{rest}", &test[..test.floor_char_boundary(100)]))
                }
                None => self.run.join(&*name),
            }
        };
        for entry in fs::read_dir(&folder).map_err(Error::at(&folder))? {
            let file = entry.map_err(Error::at(&folder))?.path();
            fs::rename(&file, target(&file)).map_err(Error::at(&file))?;
        }
        outcome.files.iter_mut().chain(&mut outcome.races).for_each(|file| *file = target(file));
        for trace in outcome.reports.iter_mut().flat_map(|report| &mut report.traces) {
            trace.path = target(trace.path.as_ref()).display().to_string();
        }
        Ok(())
    }

    /// Keeps the files of the whole command, including its output, instead of those of the parts.
    pub(super) fn adopt_whole(&self, outcome: &mut Outcome) -> Result<(), Error> {
        self.adopt(self.parts.len(), outcome)?;
        if let Some(observer) = self.echo {
            let _ =
                File::open(self.run.join(OUTPUT)).and_then(|mut output| io::copy(&mut output, &mut observer.echo()));
        }
        Ok(())
    }
}

impl Drop for Folders<'_> {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(self.root());
    }
}
