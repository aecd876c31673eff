//! The fuzz target. It runs one input through what Peerscope does with a trace: reading it, converting it to JSON
//! Lines, and analyzing it.

use std::io::{self, Cursor};

use peerscope_format::json::{self, LineWriter};
use peerscope_format::shape::Record;
use peerscope_format::wire::Image;
use peerscope_report::report::info::Info;
use peerscope_report::report::log;
use peerscope_report::report::stuck::{self, StuckReport};
use peerscope_report::report::{self, Options, Style};
use peerscope_trace::model::EventId;
use peerscope_trace::read;

/// The outcome of reading a trace without a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Survived {
    /// The reader rejected the whole trace.
    Refused,
    /// This many events were read and analyzed.
    Judged(usize),
}

/// Reads a native file in full and for its slots alone, converts it to JSON Lines, and analyzes it.
pub(crate) fn file(bytes: &[u8]) -> Survived {
    if let Ok((slots, _)) = Image::read_slots(&mut Cursor::new(bytes)) {
        judge(slots);
    }
    match Image::read(&mut Cursor::new(bytes)) {
        Ok((image, _)) => {
            to_json(&image);
            judge(image)
        }
        Err(_) => Survived::Refused,
    }
}

/// Reads and analyzes a JSON Lines file.
pub(crate) fn text(bytes: &[u8]) -> Survived {
    json::read(&mut &bytes[..]).map_or(Survived::Refused, |(image, _)| judge(image))
}

/// Converts the trace to JSON Lines, and decodes each record in every supported way.
pub(crate) fn to_json(image: &Image) -> Vec<u8> {
    let mut writer = LineWriter::new(Vec::new());
    writer.header(&image.header).expect("memory takes all");
    let clock = image.clock();
    for chunk in &image.chunks {
        for raw in image.records(chunk).map_while(Result::ok) {
            let shape = image.tables.shapes.get(raw.shape.into()).expect("a record's shape is in its table");
            let context = image.tables.whose(raw.context, raw.task);
            let record = Record::new(shape, &chunk.payload[raw.values.clone()], &image.tables.strings);
            std::hint::black_box(record.body());
            writer.event(clock.ns(raw.ticks), raw.simulated, &context, raw.term, &record).expect("memory takes all");
        }
    }
    writer.into_inner()
}

/// Loads the image as a run, analyzes it, and renders the reports.
fn judge(image: Image) -> Survived {
    let (trace, problems) = read::from_images([("damaged".to_owned(), image)]);
    let mut out = Vec::new();
    let say = |written: io::Result<()>| written.expect("memory takes all");
    let report = report::check(&trace, &problems, &Options::default());
    say(report.write_text(&mut out, Style::Plain));
    say(report.write_json(&mut out));
    for at in [None, trace.len().checked_sub(1).map(|last| EventId(last as u32 / 2))] {
        let stuck = StuckReport::new(&trace, &problems, at);
        say(stuck.write_text(&mut out, Style::Plain, stuck::WIDTH));
        say(stuck.write_json(&mut out));
    }
    let info = Info::new(&trace, &problems, Vec::new());
    say(info.write_text(&mut out, Style::Plain));
    say(info.write_json(&mut out));
    for columns in [false, true] {
        let options = log::Options { columns, width: 160, ..log::Options::default() };
        say(log::write(&trace, &options, &mut out, Style::Plain));
    }
    Survived::Judged(trace.len())
}
