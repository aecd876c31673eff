//! Writes the native format. Readable data keeps its encoding, and unreadable data becomes `lost` events.

use std::io::Write;
use std::path::PathBuf;

use peerscope_trace::read;

use super::{Exporter, Failure, damage};
use crate::cli::input;

pub(super) const EXPORTER: Exporter = Exporter { extension: "pscope", write };

fn write(from: &[PathBuf], mut out: &mut dyn Write) -> Result<(), Failure> {
    let from = &super::single(from)?;
    let (mut image, problems, notes) =
        read::image_with(from, input::project_settings().rules()).map_err(|error| Failure::Input(error.to_string()))?;
    input::say(read::others_of_its_run(from).as_slice());
    let damage = damage::of_image(&image, &problems);
    damage::append(&mut image, &damage).map_err(|error| Failure::Input(error.to_string()))?;
    image.write_to(&mut out)?;
    for note in notes.into_iter().chain(problems.iter().map(ToString::to_string)) {
        input::say(&[format!("{}: {note}", from.display())]);
    }
    Ok(())
}
