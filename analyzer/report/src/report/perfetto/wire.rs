//! Encodes the few messages of Perfetto's `trace.proto` that the export needs.

use std::io::{self, Write};

use crate::report::escape::{clip, escape};

const MAX_TEXT: usize = 2000;

/// The id of a track. It is also the pid of a process and the tid of a thread.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Track(u64);

/// An encoded protobuf message.
#[derive(Default)]
struct Message(Vec<u8>);

impl Message {
    fn varint(mut self, mut value: u64) -> Self {
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.raw(&[value as u8])
    }

    fn raw(mut self, bytes: &[u8]) -> Self {
        self.0.extend_from_slice(bytes);
        self
    }

    fn uint(self, field: u64, value: u64) -> Self {
        self.varint(field << 3).varint(value)
    }

    fn fixed64(self, field: u64, value: u64) -> Self {
        self.varint((field << 3) | 1).raw(&value.to_le_bytes())
    }

    fn bytes(self, field: u64, bytes: &[u8]) -> Self {
        self.varint((field << 3) | 2).varint(bytes.len() as u64).raw(bytes)
    }

    fn text(self, field: u64, text: &str) -> Self {
        self.bytes(field, escape(&clip(text, MAX_TEXT)).as_bytes())
    }
}

/// A `TrackEvent` without its type and track.
#[derive(Default)]
pub(super) struct Slice(Message);

impl Slice {
    pub(super) fn new(category: &str, name: &str) -> Self {
        const CATEGORIES: u64 = 22;
        const NAME: u64 = 23;
        Slice(Message::default().text(CATEGORIES, category).text(NAME, name))
    }

    pub(super) fn text(self, name: &str, value: Option<&str>) -> Self {
        const STRING_VALUE: u64 = 6;
        self.annotation(name, value.map(|value| Message::default().text(STRING_VALUE, value)))
    }

    pub(super) fn number(self, name: &str, value: Option<u64>) -> Self {
        const UINT_VALUE: u64 = 3;
        self.annotation(name, value.map(|value| Message::default().uint(UINT_VALUE, value)))
    }

    fn annotation(self, name: &str, value: Option<Message>) -> Self {
        const DEBUG_ANNOTATIONS: u64 = 4;
        const NAME: u64 = 10;
        let Some(value) = value else { return self };
        Slice(self.0.bytes(DEBUG_ANNOTATIONS, &value.text(NAME, name).0))
    }

    pub(super) fn begin_flow(self, id: u64) -> Self {
        const FLOW_IDS: u64 = 47;
        Slice(self.0.fixed64(FLOW_IDS, id))
    }

    pub(super) fn end_flow(self, id: u64) -> Self {
        const TERMINATING_FLOW_IDS: u64 = 48;
        Slice(self.0.fixed64(TERMINATING_FLOW_IDS, id))
    }
}

/// Streams `TracePacket`s. Perfetto sorts them by time when it loads the file.
pub(super) struct Writer<'o> {
    out: &'o mut dyn Write,
    next_track: u64,
}

impl<'o> Writer<'o> {
    pub(super) fn new(out: &'o mut dyn Write) -> Self {
        // Perfetto treats the pids 0 and 2 as the kernel's.
        Writer { out, next_track: 10 }
    }

    pub(super) fn process(&mut self, name: &str) -> io::Result<Track> {
        const PROCESS: u64 = 3;
        const PID: u64 = 1;
        const NAME: u64 = 6;
        let process = Message::default().uint(PID, self.next_track).text(NAME, name);
        self.descriptor(Message::default().bytes(PROCESS, &process.0))
    }

    pub(super) fn thread(&mut self, process: Track, name: &str) -> io::Result<Track> {
        const THREAD: u64 = 4;
        const PID: u64 = 1;
        const TID: u64 = 2;
        const NAME: u64 = 5;
        let thread = Message::default().uint(PID, process.0).uint(TID, self.next_track).text(NAME, name);
        self.descriptor(Message::default().bytes(THREAD, &thread.0))
    }

    pub(super) fn track(&mut self, parent: Option<Track>, name: &str) -> io::Result<Track> {
        const NAME: u64 = 2;
        const PARENT_UUID: u64 = 5;
        let track = parent.map_or_else(Message::default, |parent| Message::default().uint(PARENT_UUID, parent.0));
        self.descriptor(track.text(NAME, name))
    }

    fn descriptor(&mut self, descriptor: Message) -> io::Result<Track> {
        const TRACK_DESCRIPTOR: u64 = 60;
        const UUID: u64 = 1;
        let track = Track(self.next_track);
        self.next_track += 1;
        self.packet(Message::default().bytes(TRACK_DESCRIPTOR, &descriptor.uint(UUID, track.0).0))?;
        Ok(track)
    }

    pub(super) fn span(&mut self, track: Track, begin: u64, end: u64, slice: Slice) -> io::Result<()> {
        const SLICE_BEGIN: u64 = 1;
        const SLICE_END: u64 = 2;
        self.event(track, begin, SLICE_BEGIN, slice)?;
        self.event(track, end, SLICE_END, Slice::default())
    }

    pub(super) fn instant(&mut self, track: Track, ts: u64, slice: Slice) -> io::Result<()> {
        const INSTANT: u64 = 3;
        self.event(track, ts, INSTANT, slice)
    }

    fn event(&mut self, track: Track, ts: u64, kind: u64, slice: Slice) -> io::Result<()> {
        const TIMESTAMP: u64 = 8;
        const TRACK_EVENT: u64 = 11;
        const TYPE: u64 = 9;
        const TRACK_UUID: u64 = 11;
        let event = slice.0.uint(TYPE, kind).uint(TRACK_UUID, track.0);
        self.packet(Message::default().uint(TIMESTAMP, ts).bytes(TRACK_EVENT, &event.0))
    }

    fn packet(&mut self, packet: Message) -> io::Result<()> {
        const PACKET: u64 = 1;
        const SEQUENCE_ID: u64 = 10;
        self.out.write_all(&Message::default().bytes(PACKET, &packet.uint(SEQUENCE_ID, 1).0).0)
    }
}
