//! A `tracing` layer that records the events and spans of other crates (*foreign* events) in the Peerscope trace, in
//! order with Peerscope's own events.
//!
//! Peerscope's macros write to the trace directly, and this layer ignores their `tracing` copies. A user's `tracing`
//! filter can therefore remove foreign events, but never a Peerscope event such as a vote. Only the `PEERSCOPE` filter
//! can do that.

mod hidden;
mod levels;
mod network;
mod numbers;
mod peers;
mod printed;
mod spans;
mod values;

use std::any::type_name;
use std::cell::{Cell, RefCell};
use std::sync::atomic::Ordering;

use peerscope_format::filter::{self, Wanted};
use peerscope_format::shape::{Encoding, Field as ShapeField, Shape};
use peerscope_format::varint::{Sink, put_u64};
use peerscope_format::vocabulary::Kind;
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::filter::Filtered;
use tracing_subscriber::layer::{Context, Filter, Layer};
use tracing_subscriber::registry::{LookupSpan, Registry, SpanRef};

use self::levels::Levels;
use self::network::Network;
pub use self::network::SimulatedNetwork;
use self::numbers::Numbers;
use self::peers::{SpanPeer, peer_of};
use self::printed::Printed;
use self::spans::OwnFields;
use self::values::{Described, MAX_VALUES, Named, Values, with_values};
#[cfg(feature = "log")]
use crate::interop::bridge::has_log_bridge;
use crate::interop::mirror::PEER_FIELD;
use crate::recording::arg::{Arg, constant, source_line};
use crate::recording::context::hosted::{self, Hosted};
use crate::recording::context::scope::{self, Scope};
use crate::recording::globals::{FIND_SPAN_FIELDS, LAYER_AT_END, LAYER_AT_START, LAYER_EXISTS, has_seen_spans};
use crate::recording::printer::{self, may_print, printer};
use crate::recording::recorder::{Form, Recorder, append, append_if, recorder, started};
use crate::recording::site::Pinning;
use crate::recording::span_fields::{BareLine, SpanFields};

/// Returns a layer that records `tracing` events and attributes them to the current task's peer. It records the
/// program's own events at every level, and spans and the events of dependencies up to `DEBUG`. See
/// [`PeerscopeLayer::builder`] for options.
///
/// ```
/// use tracing_subscriber::layer::SubscriberExt as _;
/// let subscriber = tracing_subscriber::registry().with(peerscope::layer());
/// # drop(subscriber);
/// ```
///
/// # Panics
/// Adding it to a subscriber without per-layer filters, such as `fmt().finish()`, panics. Use [`boxed_layer`] there.
pub fn layer<S>() -> Filtered<PeerscopeLayer, ForeignEvents, S>
where
    S: Subscriber + for<'l> LookupSpan<'l>,
{
    PeerscopeLayer::builder().build()
}

/// As [`layer`], for any subscriber.
pub fn boxed_layer<S>() -> Box<dyn Layer<S> + Send + Sync>
where
    S: Subscriber + for<'l> LookupSpan<'l>,
{
    PeerscopeLayer::builder().boxed()
}

/// A subscriber with no other layer, which can therefore disable levels globally.
pub(crate) fn subscriber() -> impl Subscriber + Send + Sync {
    let (layer, filter) = PeerscopeLayer::builder().parts();
    layer.with_filter(ForeignEvents { is_only_layer: true, ..filter }).with_subscriber(tracing_subscriber::registry())
}

/// Configures which events a layer records, and which peer they belong to.
#[derive(Clone, Debug)]
pub struct LayerBuilder {
    levels: Levels,
    peer_field: Option<&'static str>,
    network: Option<SimulatedNetwork>,
}

impl LayerBuilder {
    /// Records `tracing` events and spans up to `level`. The default is `TRACE` for the program's own events, and
    /// `DEBUG` for the rest.
    pub fn up_to(self, level: LevelFilter) -> Self {
        LayerBuilder { levels: Levels { own: level, other: level }, ..self }
    }

    /// Takes an event's peer id from this field of the innermost span that has it, wherever that span was entered.
    ///
    /// Use it for crates that put the node's id only in an outer span, such as `id` in openraft. Events outside such
    /// spans belong to the current task's peer. The span's level must be enabled by [`LayerBuilder::up_to`], but the
    /// `PEERSCOPE` filter may omit it.
    ///
    /// ```
    /// use tracing_subscriber::layer::SubscriberExt as _;
    /// let layer = peerscope::PeerscopeLayer::builder().peer_field("id").boxed();
    /// let subscriber = tracing_subscriber::registry().with(layer);
    /// # drop(subscriber);
    /// ```
    pub fn peer_field(self, name: &'static str) -> Self {
        LayerBuilder { peer_field: Some(name), ..self }
    }

    /// Converts the `tracing` events of a simulated network into message events: sender, receiver, content and
    /// delivery. All events inside a host's span, including Peerscope's own, belong to the peer of that name, as with
    /// [`Peer::enter_as_host`](crate::Peer::enter_as_host).
    pub fn network(self, network: SimulatedNetwork) -> Self {
        LayerBuilder { network: Some(network), ..self }
    }

    /// Builds the layer, for any subscriber.
    pub fn boxed<S>(self) -> Box<dyn Layer<S> + Send + Sync>
    where
        S: Subscriber + for<'l> LookupSpan<'l>,
    {
        let (layer, filter) = self.parts_beside_others();
        // Only layers on a bare `Registry` support per-layer filters. Other subscribers panic, and cannot be queried
        // first.
        if type_name::<S>().trim_end_matches('>').ends_with(type_name::<Registry>()) {
            Box::new(layer.with_filter(filter))
        } else {
            Box::new(PeerscopeLayer { filter: Some(filter), ..layer })
        }
    }

    /// Builds the layer with a per-layer filter. Adding it to a subscriber that does not support those, such as
    /// `fmt().finish()`, panics; prefer [`LayerBuilder::boxed`].
    pub fn build<S>(self) -> Filtered<PeerscopeLayer, ForeignEvents, S>
    where
        S: Subscriber + for<'l> LookupSpan<'l>,
    {
        let (layer, filter) = self.parts_beside_others();
        layer.with_filter(filter)
    }

    /// For a subscriber whose other layers may filter events.
    fn parts_beside_others(self) -> (PeerscopeLayer, ForeignEvents) {
        let parts = self.parts();
        LAYER_AT_START.get_or_init(|| hidden::watch)();
        parts
    }

    fn parts(self) -> (PeerscopeLayer, ForeignEvents) {
        // Start recording and printing now if they are enabled. The filter must not, because it runs with `tracing`'s locks held.
        crate::is_recording();
        printer();
        LAYER_EXISTS.store(true, Ordering::SeqCst);
        LAYER_AT_END.get_or_init(|| || levels::note_unseen(LevelFilter::TRACE));
        let LayerBuilder { levels, peer_field, network } = self;
        let layer = PeerscopeLayer { levels, peer_field, network: network.map(Network::new), filter: None };
        (layer, ForeignEvents { levels, peer_field, network, is_only_layer: false })
    }
}

/// The layer's filter: it accepts other crates' events up to a level. It is a per-layer filter, so other layers are
/// unaffected.
#[derive(Clone, Debug)]
pub struct ForeignEvents {
    levels: Levels,
    peer_field: Option<&'static str>,
    network: Option<SimulatedNetwork>,
    is_only_layer: bool,
}

impl ForeignEvents {
    fn wants(&self, metadata: &Metadata<'_>) -> bool {
        let is_of_network = self.network.is_some_and(|network| network.wants(metadata));
        let is_mirrored = metadata.target().starts_with("peerscope::") || metadata.fields().field(PEER_FIELD).is_some();
        // Whatever the topic of a span, its fields are on the lines inside it.
        let is_printed = printer::started()
            .is_some_and(|printer| metadata.is_span() || printer.may_want(metadata.target(), level(metadata.level())));
        // A recorder or printer that starts later rebuilds the interest cache, so this is evaluated again.
        (self.levels.include(metadata) || is_of_network)
            && !is_mirrored
            && is_on()
            && (self.names_peer(metadata) || is_of_network || is_printed || is_recorded(metadata))
    }

    /// Whether it is a span that names the peer of its events. The layer needs such a span even if it is not recorded.
    fn names_peer(&self, metadata: &Metadata<'_>) -> bool {
        let field = peer_field(self.peer_field, self.network.as_ref(), metadata);
        metadata.is_span() && field.is_some_and(|name| metadata.fields().field(name).is_some())
    }
}

impl<S> Filter<S> for ForeignEvents {
    fn enabled(&self, metadata: &Metadata<'_>, _: &Context<'_, S>) -> bool {
        self.wants(metadata)
    }

    fn callsite_enabled(&self, metadata: &'static Metadata<'static>) -> Interest {
        if self.wants(metadata) { Interest::always() } else { Interest::never() }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        let level = if self.network.is_some() { LevelFilter::TRACE } else { self.levels.own };
        // `and_then` applies one layer's hint to the other too.
        self.is_only_layer.then_some(if is_on() { level } else { LevelFilter::OFF })
    }
}

/// Whether the events of this call site are recorded for any peer.
fn is_recorded(metadata: &Metadata<'_>) -> bool {
    started()
        .is_some_and(|recorder| recorder.filter().wanted(metadata.target(), level(metadata.level())) != Wanted::Never)
}

/// Whether events are recorded or printed.
fn is_on() -> bool {
    started().is_some() || printer::started().is_some()
}

/// Returns the name of the field in which a span of this call site may name its peer.
fn peer_field(
    named: Option<&'static str>,
    network: Option<&SimulatedNetwork>,
    metadata: &Metadata<'_>,
) -> Option<&'static str> {
    network.filter(|network| network.owns(metadata)).map(|network| network.host).or(named)
}

/// Whether the event is a `log` record that `tracing-log` has converted.
fn is_from_log(metadata: &Metadata<'_>) -> bool {
    metadata.target() == "log" && metadata.fields().field("log.target").is_some()
}

/// Without the `log` feature, there is no bridge.
#[cfg(not(feature = "log"))]
fn has_log_bridge() -> bool {
    false
}

/// See [`layer`].
#[derive(Debug)]
pub struct PeerscopeLayer {
    levels: Levels,
    peer_field: Option<&'static str>,
    network: Option<Network>,
    /// The filter, if the subscriber cannot apply it.
    filter: Option<ForeignEvents>,
}

impl PeerscopeLayer {
    /// Returns a builder for a layer with more options than [`layer`] has.
    pub fn builder() -> LayerBuilder {
        LayerBuilder { levels: Levels::DEFAULT, peer_field: None, network: None }
    }

    fn ignores<'m>(&self, metadata: impl FnOnce() -> Option<&'m Metadata<'m>>) -> bool {
        self.filter.as_ref().is_some_and(|filter| !metadata().is_some_and(|metadata| filter.wants(metadata)))
    }

    /// Prints `event`, if the printer wants it, and leaves its formatted values in `texts`. Returns `false` if it got
    /// here for the printer alone.
    #[cold]
    #[inline(never)]
    fn print<S>(&self, event: &Event<'_>, context: &Context<'_, S>, texts: &mut Vec<String>) -> bool
    where
        S: Subscriber + for<'l> LookupSpan<'l>,
    {
        let Some(printer) = printer() else { return true };
        let metadata = event.metadata();
        let is_bridged = has_log_bridge() && is_from_log(metadata);
        let is_of_network = self.network.as_ref().is_some_and(|network| network.schema.wants(metadata));
        if !is_bridged && !is_of_network && !self.ignores(|| Some(metadata)) {
            let span = context.event_span(event);
            let printed = Printed::of(event, span.as_ref().and_then(spans::fields_of).as_ref());
            let peer = span.and_then(|span| span.extensions().get::<SpanPeer>().cloned());
            with_peer_scope(peer.as_ref(), |scope| printed.print(printer, scope, event));
            *texts = printed.texts;
        }
        recorder().is_some() && (is_of_network || is_from_log(metadata) || is_recorded(metadata))
    }

    /// Whether a network event that is not a message or a fault should be recorded as a log line.
    fn is_line(&self, recorder: &Recorder, metadata: &Metadata<'_>) -> bool {
        let wanted = recorder.filter().wanted(metadata.target(), level(metadata.level()));
        *metadata.level() <= self.levels.other && wanted != Wanted::Never
    }

    /// Whether it is a span of the simulated network. Those are entered on every step of a host, and are too noisy to
    /// record.
    fn is_of_network<S>(&self, id: &Id, context: &Context<'_, S>) -> bool
    where
        S: Subscriber + for<'l> LookupSpan<'l>,
    {
        let network = self.network.as_ref();
        network.is_some_and(|network| context.metadata(id).is_some_and(|metadata| network.schema.owns(metadata)))
    }

    fn peer_field(&self, metadata: &Metadata<'_>) -> Option<&'static str> {
        peer_field(self.peer_field, self.network.as_ref().map(|network| &network.schema), metadata)
    }
}

impl<S> Layer<S> for PeerscopeLayer
where
    S: Subscriber + for<'l> LookupSpan<'l>,
{
    fn enabled(&self, _: &Metadata<'_>, _: Context<'_, S>) -> bool {
        !hidden::is_ending_question()
    }

    fn register_callsite(&self, _: &'static Metadata<'static>) -> Interest {
        Interest::always()
    }

    fn on_event(&self, event: &Event<'_>, context: Context<'_, S>) {
        let mut texts = Vec::new();
        if may_print() && !self.print(event, &context, &mut texts) {
            return;
        }
        let Some(recorder) = recorder() else { return };
        levels::note_unseen(self.levels.own);
        // Check this here and not in the filter, which `tracing-log` calls with the record's own target.
        if has_log_bridge() && is_from_log(event.metadata()) || self.ignores(|| Some(event.metadata())) {
            return;
        }
        let names_peers = self.peer_field.is_some() || self.network.is_some();
        let span = if names_peers { context.event_span(event) } else { None };
        let peer = span.and_then(|span| span.extensions().get::<SpanPeer>().cloned());
        if let Some(network) = self.network.as_ref().filter(|network| network.schema.wants(event.metadata())) {
            let here = peer.as_ref().map(|peer| &*peer.0);
            if network.record(recorder, event, here) || !self.is_line(recorder, event.metadata()) {
                return;
            }
        }
        if has_seen_spans() && record_in_spans(recorder, peer.as_ref(), event, &texts, &context) {
            return;
        }
        if let Some(numbers) = Numbers::usual_at(event.metadata()) {
            let mut done = false;
            with_peer_scope(peer.as_ref(), |scope| done = record_numbers(recorder, scope, event, numbers));
            if done {
                return;
            }
        }
        with_values(|values| {
            values.collect(event, &texts);
            with_peer_scope(peer.as_ref(), |scope| record_event(recorder, scope, event, values));
        });
    }

    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        let Some(span) = span_if_on(id, &context) else { return };
        if !attributes.fields().is_empty() && !self.is_of_network(id, &context) {
            FIND_SPAN_FIELDS.get_or_init(|| spans::current_fields);
            with_values(|values| {
                attributes.record(&mut Named(values));
                span.extensions_mut().replace(OwnFields(values.encoded.clone(), values.count));
            });
        }
        if self.peer_field.is_none() && self.network.is_none() {
            return;
        }
        let own =
            self.peer_field(attributes.metadata()).and_then(|name| peer_of(name, |visit| attributes.record(visit)));
        let outer = || span.parent().and_then(|parent| parent.extensions().get::<SpanPeer>().cloned());
        if let (Some(SpanPeer(host)), Some(network)) = (&own, &self.network) {
            network.keep(host);
        }
        if let Some(peer) = own.or_else(outer) {
            span.extensions_mut().replace(peer);
        }
    }

    fn on_record(&self, id: &Id, record: &Record<'_>, context: Context<'_, S>) {
        let Some(span) = span_if_on(id, &context) else { return };
        with_values(|values| {
            record.record(&mut Named(values));
            if let Some(fields) = span.extensions_mut().get_mut::<OwnFields>() {
                if fields.0.len() + values.encoded.len() > MAX_VALUES {
                    // If the values do not all fit, keep the latest ones.
                    fields.0.clear();
                    fields.1 = 0;
                }
                fields.0.extend_from_slice(&values.encoded);
                fields.1 += values.count;
            }
        });
        let field = self.peer_field(span.metadata());
        if let Some(peer) = field.and_then(|name| peer_of(name, |visit| record.record(visit))) {
            span.extensions_mut().replace(peer);
        }
    }

    fn on_enter(&self, id: &Id, context: Context<'_, S>) {
        if self.ignores(|| context.metadata(id)) {
            return;
        }
        if !self.is_of_network(id, &context) {
            return record_span(Kind::SpanEnter, id, &context);
        }
        if let Some(SpanPeer(host)) = peer_of_span(id, &context) {
            let hosted = hosted::enter(host, None);
            HOSTS.with_borrow_mut(|hosts| hosts.push(hosted));
        }
    }

    fn on_exit(&self, id: &Id, context: Context<'_, S>) {
        if self.ignores(|| context.metadata(id)) {
            return;
        }
        if !self.is_of_network(id, &context) {
            return record_span(Kind::SpanExit, id, &context);
        }
        if peer_of_span(id, &context).is_some() {
            drop(HOSTS.with_borrow_mut(Vec::pop));
        }
    }
}

/// Returns the span, if events are recorded or printed.
fn span_if_on<'a, S>(id: &Id, context: &'a Context<'_, S>) -> Option<SpanRef<'a, S>>
where
    S: Subscriber + for<'l> LookupSpan<'l>,
{
    // Unlike `is_on`, this lets a forked child start its recorder.
    if recorder().is_some() || printer().is_some() { context.span(id) } else { None }
}

fn peer_of_span<S>(id: &Id, context: &Context<'_, S>) -> Option<SpanPeer>
where
    S: Subscriber + for<'l> LookupSpan<'l>,
{
    context.span(id)?.extensions().get::<SpanPeer>().cloned()
}

thread_local! {
    /// The guards of the simulated hosts whose spans this thread is in.
    static HOSTS: RefCell<Vec<Hosted>> = const { RefCell::new(Vec::new()) };
}

/// Runs `run` with the scope of a span's peer, else with the current one.
fn with_peer_scope(peer: Option<&SpanPeer>, run: impl FnOnce(&Scope)) {
    match peer {
        Some(SpanPeer(scope)) => run(scope),
        None => scope::with_current(run),
    }
}

/// Records an event with the fields of its spans. Returns `false`, and does nothing, if there are none.
#[inline(never)]
fn record_in_spans<S>(
    recorder: &Recorder,
    peer: Option<&SpanPeer>,
    event: &Event<'_>,
    texts: &[String],
    context: &Context<'_, S>,
) -> bool
where
    S: Subscriber + for<'l> LookupSpan<'l>,
{
    let spans: Option<SpanFields> = context.event_span(event).as_ref().and_then(spans::fields_of);
    let Some(spans) = spans else { return false };
    with_values(|values| {
        values.collect(event, texts);
        let mut line = BareLine {
            key: std::ptr::from_ref(event.metadata()) as usize,
            signature: values.signature,
            values: Vec::with_capacity(values.max_len()),
            shape: &|| event_shape(event),
            is_own: &|name| event.metadata().fields().field(name).is_some(),
        };
        values.put(&mut line.values);
        with_peer_scope(peer, |scope| {
            if is_wanted(recorder, scope, event.metadata()) {
                spans.record(recorder, scope, line);
            }
        });
    });
    true
}

fn record_event(recorder: &Recorder, scope: &Scope, event: &Event<'_>, values: &Values) {
    if !is_wanted(recorder, scope, event.metadata()) {
        return;
    }
    let Some(shape) = shape_id(recorder, event, values.signature) else { return recorder.lose() };
    append(recorder, scope, Form { shape, pinning: Pinning::Talks }, values.max_len(), |out| values.put(out));
    if values.are_numbers() {
        Numbers::are_usual_at(event.metadata(), values, shape);
    }
}

/// Records an event that is expected to have only numeric fields, without buffering them. Returns `false` if it has
/// others.
#[inline]
fn record_numbers(recorder: &Recorder, scope: &Scope, event: &Event<'_>, numbers: Numbers) -> bool {
    if !is_wanted(recorder, scope, event.metadata()) {
        return true;
    }
    let form = Form { shape: numbers.shape, pinning: Pinning::Talks };
    append_if(recorder, scope, form, numbers.max_len(), |out| numbers.put(event, out))
}

/// The size of a thread's cache of shape ids. A collision costs a lookup under the lock.
const SHAPES: usize = 64;

thread_local! {
    // Cached shape ids, keyed by the metadata's address and the signature of the values. It has no destructor.
    static SHAPE_IDS: [Cell<(usize, u64, u32)>; SHAPES] = const { [const { Cell::new((0, 0, 0)) }; SHAPES] };
}

/// The id of the shape of a call site's events with values of this signature.
#[inline]
fn shape_id(recorder: &Recorder, event: &Event<'_>, signature: u64) -> Option<u32> {
    let key = std::ptr::from_ref(event.metadata()) as usize;
    let place = (key >> 4 ^ signature as usize) % SHAPES;
    let (known_key, known_signature, id) = SHAPE_IDS.with(|ids| ids[place].get());
    if (known_key, known_signature) == (key, signature) {
        return Some(id);
    }
    let id = recorder.foreign_shape(key, signature, || event_shape(event))?;
    SHAPE_IDS.with(|ids| ids[place].set((key, signature, id)));
    Some(id)
}

fn put_map(out: &mut impl Sink, count: u64, entries: &[u8]) {
    out.put(9);
    put_u64(out, count);
    out.put_slice(entries);
}

/// Builds the shape for this call site and these value types. It has the field names and the call site's constants.
#[cold]
fn event_shape(event: &Event<'_>) -> Shape {
    let metadata = event.metadata();
    let mut described = Described(Vec::new());
    event.record(&mut described);
    let mut fields = vec![
        ShapeField { name: "msg".into(), encoding: Encoding::Text },
        ShapeField { name: "args".into(), encoding: Encoding::Map(described.0.into()) },
    ];
    if let (Some(file), Some(line)) = (metadata.file(), metadata.line()) {
        fields.push(constant("src", &source_line(file, line)));
    }
    fields.push(constant("level", level(metadata.level()).name()));
    fields.push(constant("topic", metadata.target()));
    Shape { kind: Kind::Log.name().into(), fields: fields.into() }
}

fn record_span<S>(kind: Kind, id: &Id, context: &Context<'_, S>)
where
    S: Subscriber + for<'l> LookupSpan<'l>,
{
    let (Some(recorder), Some(span)) = (recorder(), context.span(id)) else { return };
    let metadata = span.metadata();
    let key = std::ptr::from_ref(metadata) as usize;
    let variant = if kind == Kind::SpanEnter { 2 } else { 3 };
    let make = || {
        let mut fields = vec![
            ShapeField { name: "span".into(), encoding: Encoding::U64 },
            ShapeField { name: "fields".into(), encoding: Encoding::Any },
            constant("name", metadata.name()),
        ];
        if let (Some(file), Some(line)) = (metadata.file(), metadata.line()) {
            fields.push(constant("src", &source_line(file, line)));
        }
        Shape { kind: kind.name().into(), fields: fields.into() }
    };
    let extensions = span.extensions();
    let (entries, count) = extensions.get::<OwnFields>().map_or((&[][..], 0), |fields| (&fields.0[..], fields.1));
    with_peer_scope(extensions.get::<SpanPeer>(), |scope| {
        if !recorder.filter().wants(metadata.target(), level(metadata.level()), scope.peer.as_ref()) {
            return;
        }
        let Some(shape) = recorder.foreign_shape(key, variant, make) else { return recorder.lose() };
        // An instrumented future leaves its span after each poll, and still waits.
        append(recorder, scope, Form { shape, pinning: Pinning::Keeps }, 32 + entries.len(), |out| {
            id.into_u64().put(out);
            put_map(out, count, entries);
        });
    });
}

/// Whether the filter accepts this in `scope`. [`ForeignEvents`] has already checked that it does for some peer.
#[inline]
fn is_wanted(recorder: &Recorder, scope: &Scope, metadata: &Metadata<'_>) -> bool {
    let filter = recorder.filter();
    !filter.names_peers() || filter.wants(metadata.target(), level(metadata.level()), scope.peer.as_ref())
}

fn level(level: &Level) -> filter::Level {
    match *level {
        Level::ERROR => filter::Level::Error,
        Level::WARN => filter::Level::Warn,
        Level::INFO => filter::Level::Info,
        Level::DEBUG => filter::Level::Debug,
        Level::TRACE => filter::Level::Trace,
    }
}
