//! Follows values through encoders and decoders, whose code is not recorded.
//!
//! A buffer and the encoder or decoder around it share one stream of values. Its bytes are an ordinary slice, so they are
//! followed through a `Persister` or a message like any other.

use rustc_hash::FxHashMap;

use super::flows::Machine;
use super::memory::{Id, NOTHING, Node};
use super::types::Shape;
use crate::values::log::Number;
use crate::values::program::Flow;

#[derive(Default)]
struct Stream {
    values: Vec<Id>,
    decoded: usize,
}

#[derive(Default)]
pub(super) struct Streams {
    all: Vec<Stream>,
    /// By the address of a buffer, encoder or decoder.
    by_address: FxHashMap<u64, usize>,
}

impl Streams {
    fn add(&mut self, values: Vec<Id>) -> usize {
        self.all.push(Stream { values, decoded: 0 });
        self.all.len() - 1
    }
}

impl<'r> Machine<'r> {
    /// The stream of the buffer, encoder or decoder that `flow` names or points to.
    fn stream(&mut self, step: Number, flow: Option<&Flow>) -> Option<usize> {
        let flow = flow?;
        let (_, record) = self.log.value(step, flow.operand)?;
        let is_pointer = !flow.address && self.memory.shape(record.shown_type()) == Shape::Pointer;
        let address = if is_pointer { record.summary() } else { record.address() };
        if let Some(known) = self.streams.by_address.get(&address) {
            return Some(*known);
        }
        let new = self.streams.add(Vec::new());
        self.streams.by_address.insert(address, new);
        Some(new)
    }

    /// The values in a slice of encoded bytes.
    fn contents(&mut self, step: Number, bytes: Option<&'r Flow>) -> Vec<Id> {
        let slice = bytes.map_or(NOTHING, |bytes| self.evaluate(step, bytes));
        match self.memory.elements(slice).1.first().map(|(index, item)| (index, &self.memory.nodes[*item])) {
            Some((0, Node::Encoded(values))) => values.clone(),
            _ => Vec::new(),
        }
    }

    /// Notes that `call` has returned a pointer to `address`, which may be a buffer, an encoder or a decoder.
    pub(super) fn open_stream(&mut self, step: Number, call: &'r Flow, address: u64) {
        let stream = match &*call.name {
            "NewEncoder" | "NewDecoder" => self.stream(step, call.parts.get(1)),
            "NewBuffer" | "NewReader" => {
                let values = self.contents(step, call.parts.get(1));
                Some(self.streams.add(values))
            }
            _ => None,
        };
        self.streams.by_address.extend(stream.map(|stream| (address, stream)));
    }

    /// The result of a call of unrecorded code, if it is encoded bytes.
    pub(super) fn encoded_result(&mut self, step: Number, call: &'r Flow) -> Option<Id> {
        let values = match &*call.name {
            "Bytes" => {
                let stream = self.stream(step, call.parts.first())?;
                self.streams.all[stream].values.clone()
            }
            "Marshal" | "MarshalIndent" if call.index == 0 => {
                let value = self.evaluate(step, call.parts.get(1)?);
                vec![self.memory.encoded(value)]
            }
            _ => return None,
        };
        self.memory.spend(values.len());
        let first = self.memory.add(Node::Encoded(values));
        Some(self.memory.add(Node::List { length: None, items: vec![(0, first)] }))
    }

    /// Executes a call of unrecorded code that may write to a stream. Returns what it encodes.
    pub(super) fn encode(&mut self, step: Number, call: &'r Flow) -> Option<Id> {
        match &*call.name {
            "Marshal" | "MarshalIndent" => Some(self.evaluate(step, call.parts.get(1)?)),
            "Encode" => {
                let stream = self.stream(step, call.parts.first())?;
                let value = self.evaluate(step, call.parts.get(1)?);
                let encoded = self.memory.encoded(value);
                self.streams.all[stream].values.push(encoded);
                Some(encoded)
            }
            "Reset" => {
                let stream = self.stream(step, call.parts.first())?;
                self.streams.all[stream] = Stream::default();
                None
            }
            _ => None,
        }
    }

    /// What a call of `Decode` or `Unmarshal` stores, if that is known.
    pub(super) fn decode(&mut self, step: Number, call: &'r Flow) -> Option<Id> {
        let value = if call.name == "Unmarshal" {
            *self.contents(step, call.parts.get(1)).first()?
        } else {
            let stream = self.stream(step, call.parts.first())?;
            let stream = &mut self.streams.all[stream];
            stream.decoded += 1;
            *stream.values.get(stream.decoded - 1)?
        };
        // The same bytes can be decoded again, into other objects.
        Some(self.memory.encoded(value))
    }
}
