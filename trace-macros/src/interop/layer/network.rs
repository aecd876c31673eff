//! Converts the `tracing` events of a simulated network, such as turmoil's, into Peerscope's message and fault events.
//!
//! The network's events carry no message ids. This module matches each receive to a send by sender, receiver and
//! content, and assigns the id itself.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};

use peerscope_format::filter::Level;
use peerscope_format::shape::{Encoding, Field as ShapeField, Shape};
use peerscope_format::varint::Sink;
use peerscope_format::vocabulary::Kind;
use tracing::field::{Field, Visit};
use tracing::{Event, Metadata};

use crate::recording::arg::{Arg, constant, source_line};
use crate::recording::context::named::scope_of;
use crate::recording::context::peer::{Peer, PeerId};
use crate::recording::context::scope::Scope;
use crate::recording::recorder::{Form, Recorder, append};
use crate::recording::site::Pinning;
use crate::rpc;

/// The names of the `tracing` events and fields that a simulated network emits.
///
/// [`LayerBuilder::network`](super::LayerBuilder::network) uses them to record when each message is sent, received,
/// delayed or lost, and the viewer draws it as an arrow. The messages do not need to carry an id.
#[derive(Clone, Copy, Debug)]
pub struct SimulatedNetwork {
    /// The `tracing` target of the network's events and spans. Its submodules match too.
    pub target: &'static str,
    /// The span field that names the running host.
    pub host: &'static str,
    /// The fields that give a new host's name and address.
    pub name_and_address: (&'static str, &'static str),
    /// The fields that give the addresses of the sender and the receiver.
    pub from_and_to: (&'static str, &'static str),
    /// The field that describes a message: its protocol, then its content in square brackets.
    pub content: &'static str,
    /// The text of the event for a sent message.
    pub sent: &'static str,
    /// The text of the event for a received message.
    pub received: &'static str,
    /// The prefix of the event for a lost message. Any remaining text is the reason.
    pub lost: &'static str,
    /// The text of the event for a delayed message.
    pub held: &'static str,
    /// The texts of the events for the crash and the restart of the host with the event's address.
    pub crash_and_restart: (&'static str, &'static str),
}

impl SimulatedNetwork {
    /// The names that [turmoil](https://docs.rs/turmoil) uses. Its clock cannot be read during a send, so sends and
    /// losses carry no simulated time.
    ///
    /// ```
    /// use peerscope::{PeerscopeLayer, SimulatedNetwork};
    /// use tracing_subscriber::layer::SubscriberExt as _;
    /// let layer = PeerscopeLayer::builder().network(SimulatedNetwork::TURMOIL).boxed();
    /// let subscriber = tracing_subscriber::registry().with(layer);
    /// # drop(subscriber);
    /// ```
    pub const TURMOIL: SimulatedNetwork = SimulatedNetwork {
        target: "turmoil",
        host: "name",
        name_and_address: ("nodename", "addr"),
        from_and_to: ("src", "dst"),
        content: "protocol",
        sent: "Send",
        received: "Recv",
        lost: "Drop",
        held: "Hold",
        crash_and_restart: ("Crash", "Bounce"),
    };

    /// Whether this is an event or a span of the network itself.
    pub(super) fn owns(&self, metadata: &Metadata<'_>) -> bool {
        let rest = metadata.target().strip_prefix(self.target);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
    }

    /// Whether events of this call site may describe messages or hosts.
    pub(super) fn wants(&self, metadata: &Metadata<'_>) -> bool {
        let has = |name| metadata.fields().field(name).is_some();
        self.owns(metadata) && metadata.is_event() && (has(self.from_and_to.0) || has(self.name_and_address.1))
    }
}

/// The layer's state for a simulated network.
#[derive(Debug)]
pub(super) struct Network {
    pub(super) schema: SimulatedNetwork,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// Host names, by address without the port.
    names: BTreeMap<String, String>,
    /// The scopes of hosts for which the program has created no `Peer`.
    hosts: BTreeMap<String, Arc<Scope>>,
    /// The messages in flight, oldest first, by sender, receiver and content. It does not matter which of several equal
    /// messages arrives: when n have arrived, at least n have been sent.
    in_flight: HashMap<[String; 3], VecDeque<rpc::Id>>,
}

impl Network {
    pub(super) fn new(schema: SimulatedNetwork) -> Self {
        Network { schema, known: Mutex::default() }
    }

    /// Keeps a host's scope alive as long as the network. Otherwise it could be dropped between two of the host's
    /// spans.
    pub(super) fn keep(&self, host: &Arc<Scope>) {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(name) = PeerId::of(host) {
            known.hosts.entry(name.to_string()).or_insert_with(|| host.clone());
        }
    }

    /// Records the message or fault that `event` describes, and returns whether it describes one. `here` is the host in
    /// whose span it occurred.
    pub(super) fn record(&self, recorder: &Recorder, event: &Event<'_>, here: Option<&Scope>) -> bool {
        let mut parsed = EventFields::default();
        event.record(&mut Reading { schema: &self.schema, parsed: &mut parsed });
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if !parsed.name.is_empty() && !parsed.address.is_empty() {
            known.names.insert(without_port(&parsed.address), parsed.name);
            return false;
        }
        let Some((scope, translated)) = known.translate(&self.schema, &parsed, here) else { return false };
        drop(known);
        translated.record(recorder, event, &scope);
        true
    }
}

impl Known {
    /// Translates a network event into a trace event and the scope that it belongs to.
    fn translate(
        &mut self,
        schema: &SimulatedNetwork,
        parsed: &EventFields,
        here: Option<&Scope>,
    ) -> Option<(Arc<Scope>, TraceEvent)> {
        let (crash, restart) = schema.crash_and_restart;
        if parsed.message == crash || parsed.message == restart {
            let host = self.host(&parsed.address, here);
            let what = if parsed.message == crash { "crash" } else { "restart" };
            return Some((
                self.scope(&host),
                TraceEvent::new(Kind::Fault).with("what", what).with("peers", [host.as_str()]),
            ));
        }
        if parsed.from.is_empty() || parsed.to.is_empty() {
            return None;
        }
        let (from, to) = (self.host(&parsed.from, here), self.host(&parsed.to, here));
        let method = parsed.content.split(" [").next().unwrap_or_default();
        let key = [from.clone(), to.clone(), parsed.content.clone()];
        let of = |scope, kind, id: Option<rpc::Id>| {
            let id = id.map(u64::from);
            Some((scope, TraceEvent::new(kind).with("msg", id).with("method", method)))
        };
        if parsed.message == schema.sent {
            let id = rpc::Id::new();
            self.in_flight.entry(key).or_default().push_back(id);
            let (scope, translated) = of(self.scope(&from), Kind::MsgSend, Some(id))?;
            return Some((scope, translated.with("to", to.as_str())));
        }
        let mut waiting = self.in_flight.remove(&key).unwrap_or_default();
        let found = if parsed.message == schema.received {
            let (scope, translated) = of(self.scope(&to), Kind::MsgRecv, waiting.pop_front())?;
            Some((scope, translated.with("from", from.as_str())))
        } else if parsed.message == schema.held {
            let detail = waiting.back().map(ToString::to_string);
            let translated =
                TraceEvent::new(Kind::Fault).with("what", "delay").with("peers", [from.as_str(), to.as_str()]);
            Some((self.scope(&from), translated.with("detail", detail)))
        } else if let Some(why) = parsed.message.strip_prefix(schema.lost) {
            // A message that is dropped without a reason is dropped as it is sent, so it is the newest.
            let id = if why.is_empty() { waiting.pop_back() } else { waiting.pop_front() };
            let why = why.split_once('(').map(|(_, why)| why.trim_end_matches(')'));
            let (scope, translated) = of(self.scope(&from), Kind::MsgDrop, id)?;
            Some((scope, translated.with("from", from.as_str()).with("to", to.as_str()).with("why", why)))
        } else {
            None
        };
        if !waiting.is_empty() {
            self.in_flight.insert(key, waiting);
        }
        found
    }

    /// Returns the name of the host at this address. An unspecified address, such as `0.0.0.0`, means the host `here`.
    fn host(&self, address: &str, here: Option<&Scope>) -> String {
        let address = without_port(address);
        let is_any = address.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified());
        match here.and_then(PeerId::of).filter(|_| is_any) {
            Some(here) => here.to_string(),
            None => self.names.get(&address).cloned().unwrap_or(address),
        }
    }

    /// The scope of the peer that runs under the host's name, or one for the host.
    fn scope(&mut self, host: &str) -> Arc<Scope> {
        if let Some(peer) = Peer::running(host) {
            return peer.scope();
        }
        self.hosts.entry(host.to_owned()).or_insert_with(|| scope_of(host.into())).clone()
    }
}

/// `192.168.0.1:9999` -> `192.168.0.1`
fn without_port(address: &str) -> String {
    address.parse::<SocketAddr>().map_or_else(|_| address.to_owned(), |address| address.ip().to_string())
}

/// An event of the trace: its kind, its fields, and their values as they are written.
struct TraceEvent {
    kind: Kind,
    fields: Vec<ShapeField>,
    values: Vec<u8>,
}

impl TraceEvent {
    fn new(kind: Kind) -> Self {
        TraceEvent { kind, fields: Vec::new(), values: Vec::new() }
    }

    fn with(mut self, name: &str, value: impl Arg) -> Self {
        self.fields.push(ShapeField { name: name.into(), encoding: Encoding::Any });
        value.put_any(&mut self.values);
        self
    }

    /// Records it instead of the network's own event.
    fn record(self, recorder: &Recorder, event: &Event<'_>, scope: &Scope) {
        let TraceEvent { kind, mut fields, values } = self;
        if !recorder.filter().wants(kind.topic(), Level::Debug, scope.peer.as_ref()) {
            return;
        }
        let metadata = event.metadata();
        let make = || {
            if let (Some(file), Some(line)) = (metadata.file(), metadata.line()) {
                fields.push(constant("src", &source_line(file, line)));
            }
            fields.push(constant("level", Level::Debug.name()));
            Shape { kind: kind.name().into(), fields: std::mem::take(&mut fields).into() }
        };
        // Set the low bit, because the plain address is the key for the call site's log lines.
        let key = std::ptr::from_ref(metadata) as usize | 1;
        let Some(shape) = recorder.foreign_shape(key, kind as u64, make) else { return recorder.lose() };
        append(recorder, scope, Form { shape, pinning: Pinning::of(kind, &[]) }, values.len(), |out| {
            out.put_slice(&values)
        });
    }
}

/// The fields of a network event.
#[derive(Default)]
struct EventFields {
    message: String,
    name: String,
    address: String,
    from: String,
    to: String,
    content: String,
}

struct Reading<'t> {
    schema: &'t SimulatedNetwork,
    parsed: &'t mut EventFields,
}

impl Visit for Reading<'_> {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let (schema, parsed) = (self.schema, &mut *self.parsed);
        let places = [
            ("message", &mut parsed.message),
            (schema.name_and_address.0, &mut parsed.name),
            (schema.name_and_address.1, &mut parsed.address),
            (schema.from_and_to.0, &mut parsed.from),
            (schema.from_and_to.1, &mut parsed.to),
            (schema.content, &mut parsed.content),
        ];
        for (_, place) in places.into_iter().filter(|(name, _)| *name == field.name()) {
            *place = format!("{value:?}");
        }
    }
}
