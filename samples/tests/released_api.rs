//! Guards the released API against breaking changes, by using all of it. This file stops compiling if a public path or
//! a method of a non-generic type disappears, or if a struct or enum that users can build or match exhaustively gains a
//! member.
//!
//! Add to the lists, but never change an entry. `.ci/api/check` compares the full signatures.
#![allow(unused_imports, deprecated)]

/// A module with its items, the fields of its structs, the variants of its enums and the methods of its types.
macro_rules! released {
    ($($module:ident)::+: $($item:ident)*;
        $(struct [$($record:ident($($field:ident)*))*])?
        $(enum [$($choice:ident($($variant:ident)*))*])?
        $(fn [$($owner:ident($($method:ident)*))*])?
    ) => {
        const _: fn() = || {
            use $($module)::+ as module;
            $({ use module::$item; })*
            $($(let _ = |module::$record { $($field: _),* }| ();)*)?
            $($(let _ = |value: module::$choice| match value { $(module::$choice::$variant { .. } => ()),* };)*)?
            $($($(let _ = module::$owner::$method;)*)*)?
        };
    };
}

released! { peerscope: Builder Called Current DEFAULT_SIZE_LIMIT Entered FILTER_VARIABLE ForeignEvents Hosted InPeer
InScope LIMIT_VARIABLE LayerBuilder LogEntry Observed Peer PeerBuilder PeerId PeerscopeLayer RING_VARIABLE
RUN_VARIABLE SimulatedNetwork TRACE_VARIABLE Test Watchdog allow apply arg clock commit crossbeam dprintf event
fault init invariant is_recording layer layer_up_to log_append log_truncate meta persist phase reply_used restored
role rpc rpc_recv rpc_reply rpc_return rpc_send sync term thread tokio trace_path vote watchdog; struct
[SimulatedNetwork(target host name_and_address from_and_to content sent received lost held crash_and_restart)] fn
[Builder(size_limit ring readable_by_all filter start) Current(called_from) LayerBuilder(up_to peer_field network)
Observed(new peer role commit) Peer(enter_as_host stop enter called_from id incarnation) PeerBuilder(name start)
PeerscopeLayer(builder) Test(begin id end) Watchdog(reports)] }
released! { peerscope::arg: Arg Args EntryList Formatted FormattedArg Layout LogEntry MAX_TEXT Named RpcId Shown TextId
Typed TypedArg Values in_pieces; enum [Layout(U64 I64 Bool F64 Text Formatted Any TextRef) RpcId(Number Text)] fn
[Formatted(new) Layout(encoding)] }
released! { peerscope::clock: simulated; }
released! { peerscope::crossbeam: channel sync thread; }
released! { peerscope::crossbeam::channel: IntoIter Iter ReadyTimeoutError Receiver RecvError RecvTimeoutError Select
SelectTimeoutError SelectedOperation SendError SendTimeoutError Sender TryIter TryReadyError TryRecvError
TrySelectError TrySendError after at bounded named_bounded named_unbounded never select select_biased tick
unbounded; fn [Select(new new_biased remove try_select select select_timeout select_deadline try_ready ready
ready_timeout ready_deadline) SelectedOperation(index)] }
released! { peerscope::crossbeam::sync: WaitGroup; fn [WaitGroup(new wait)] }
released! { peerscope::crossbeam::thread: Scope ScopedJoinHandle ScopedThreadBuilder scope; fn [Scope(builder)
ScopedThreadBuilder(name stack_size)] }
released! { peerscope::rpc: Call Handling Id arrived call call_unmarked call_with delayed dropped handle handle_unmarked
lost send; fn [Id(new)] }
released! { peerscope::sync: Arc Barrier BarrierWaitResult Condvar LazyLock LockResult Mutex MutexGuard Once OnceLock
OnceState PoisonError RwLock RwLockReadGuard RwLockWriteGuard Shared TryLockError TryLockResult WaitGroup
WaitTimeoutResult Weak atomic mpsc; fn [Barrier(new named wait) Condvar(new named notify_one notify_all) Once(new
named is_completed wait wait_force) WaitGroup(new named add done wait)] }
released! { peerscope::sync::atomic: AtomicBool AtomicI16 AtomicI32 AtomicI64 AtomicI8 AtomicIsize AtomicPtr AtomicU16
AtomicU32 AtomicU64 AtomicU8 AtomicUsize Ordering compiler_fence fence spin_loop_hint; fn [AtomicBool(new named
get_mut into_inner load store swap compare_exchange compare_exchange_weak fetch_and fetch_nand fetch_or fetch_xor
fetch_not) AtomicI16(new named get_mut into_inner load store swap compare_exchange compare_exchange_weak fetch_add
fetch_sub fetch_and fetch_nand fetch_or fetch_xor fetch_max fetch_min) AtomicI32(new named get_mut into_inner load
store swap compare_exchange compare_exchange_weak fetch_add fetch_sub fetch_and fetch_nand fetch_or fetch_xor
fetch_max fetch_min) AtomicI64(new named get_mut into_inner load store swap compare_exchange compare_exchange_weak
fetch_add fetch_sub fetch_and fetch_nand fetch_or fetch_xor fetch_max fetch_min) AtomicI8(new named get_mut
into_inner load store swap compare_exchange compare_exchange_weak fetch_add fetch_sub fetch_and fetch_nand fetch_or
fetch_xor fetch_max fetch_min) AtomicIsize(new named get_mut into_inner load store swap compare_exchange
compare_exchange_weak fetch_add fetch_sub fetch_and fetch_nand fetch_or fetch_xor fetch_max fetch_min) AtomicU16(new
named get_mut into_inner load store swap compare_exchange compare_exchange_weak fetch_add fetch_sub fetch_and
fetch_nand fetch_or fetch_xor fetch_max fetch_min) AtomicU32(new named get_mut into_inner load store swap
compare_exchange compare_exchange_weak fetch_add fetch_sub fetch_and fetch_nand fetch_or fetch_xor fetch_max
fetch_min) AtomicU64(new named get_mut into_inner load store swap compare_exchange compare_exchange_weak fetch_add
fetch_sub fetch_and fetch_nand fetch_or fetch_xor fetch_max fetch_min) AtomicU8(new named get_mut into_inner load
store swap compare_exchange compare_exchange_weak fetch_add fetch_sub fetch_and fetch_nand fetch_or fetch_xor
fetch_max fetch_min) AtomicUsize(new named get_mut into_inner load store swap compare_exchange compare_exchange_weak
fetch_add fetch_sub fetch_and fetch_nand fetch_or fetch_xor fetch_max fetch_min)] }
released! { peerscope::sync::mpsc: IntoIter Iter Receiver RecvError RecvTimeoutError SendError Sender SyncSender TryIter
TryRecvError TrySendError channel named_channel named_sync_channel sync_channel; }
released! { peerscope::thread: AccessError Builder JoinHandle LocalKey Result Scope ScopedJoinHandle Thread ThreadId
available_parallelism current panicking park park_timeout park_timeout_ms scope sleep sleep_ms spawn yield_now; fn
[Builder(new name stack_size) Thread(unpark)] }
released! { peerscope::tokio: runtime spawn sync task time; }
released! { peerscope::tokio::runtime: Builder Handle LocalRuntime Runtime; fn [Builder(new_current_thread
new_multi_thread enable_all enable_io enable_time worker_threads max_blocking_threads thread_stack_size
thread_keep_alive global_queue_interval event_interval max_io_events_per_tick start_paused build build_local)
Handle(current try_current) LocalRuntime(handle shutdown_timeout shutdown_background new) Runtime(handle
shutdown_timeout shutdown_background new)] }
released! { peerscope::tokio::sync: Barrier MappedMutexGuard Mutex MutexGuard Notify OnceCell OwnedMappedMutexGuard
OwnedMutexGuard OwnedRwLockMappedWriteGuard OwnedRwLockReadGuard OwnedRwLockWriteGuard OwnedSemaphorePermit RwLock
RwLockMappedWriteGuard RwLockReadGuard RwLockWriteGuard Semaphore SemaphorePermit SetOnce broadcast futures mpsc
oneshot watch; fn [Barrier(new named wait) Notify(new const_new named notified notified_owned notify_one notify_last
notify_waiters) OwnedSemaphorePermit(forget merge split semaphore num_permits) Semaphore(new const_new named
available_permits add_permits forget_permits acquire acquire_many acquire_owned acquire_many_owned try_acquire
try_acquire_many try_acquire_owned try_acquire_many_owned blocking_acquire blocking_acquire_many
blocking_acquire_owned blocking_acquire_many_owned close is_closed) SemaphorePermit(forget merge split semaphore
num_permits)] }
released! { peerscope::tokio::sync::broadcast: Receiver Sender WeakSender channel error named_channel; }
released! { peerscope::tokio::sync::futures: Notified OwnedNotified; fn [Notified(enable) OwnedNotified(enable)] }
released! { peerscope::tokio::sync::mpsc: OwnedPermit Permit PermitIterator Receiver Sender UnboundedReceiver
UnboundedSender WeakSender WeakUnboundedSender channel error named_channel named_unbounded_channel
unbounded_channel; }
released! { peerscope::tokio::sync::oneshot: Receiver Sender channel error named_channel; }
released! { peerscope::tokio::sync::watch: Receiver Ref Sender channel error named_channel; }
released! { peerscope::tokio::task: JoinHandle JoinSet LocalSet Tracked spawn spawn_blocking spawn_local tracked; fn
[LocalSet(new id enter)] }
released! { peerscope::tokio::time: Interval Sleep Timeout interval interval_at sleep sleep_until timeout timeout_at; fn
[Interval(tick poll_tick reset reset_immediately reset_after reset_at missed_tick_behavior set_missed_tick_behavior
period) Sleep(deadline is_elapsed reset)] }
released! { peerscope_format: filter header json shape value varint vocabulary wire; }
released! { peerscope_format::filter: FILTER_KEY Filter Level PANIC_TOPIC Wanted is_always_recorded; enum [Level(Off
Error Warn Info Debug Trace) Wanted(Never Always ByPeer)] fn [Filter(parse is_all wanted wants wanted_kind
names_peers) Level(name from_name of)] }
released! { peerscope_format::header: MONOTONIC_START RUN TASKS_KEY TraceHeader; struct [TraceHeader(start host boot pid
clock one_writer meta)] fn [TraceHeader(monotonic_start elapsed_ns shows_all_tasks meta)] }
released! { peerscope_format::json: LineWriter MAX_LINE read; }
released! { peerscope_format::shape: Encoding Field Record ResolvedShape Shape Slot fits; struct [Field(name encoding)
Shape(kind fields)] enum [Encoding(Const U64 I64 Bool F64 Text TextRef Any Map) Slot(Own Common Extra)] fn
[Encoding(constant decode) Record(new kind kind_name fields body) ResolvedShape(new skip)] }
released! { peerscope_format::value: Entries Entry FieldType FromValue Id IdSets Ids ListRef LogIndex MAX_DEPTH MapRef
Term Value ValueRef put_text; struct [Entry(term digest)] enum [FieldType(Id Text Flag Count Signed Term Index Nanos
Any Ids IdSets Entries Map) Id(Number Negative Text) Value(Null Bool U64 I64 F64 Text List Map) ValueRef(Null Bool
U64 I64 F64 Text List Map)] fn [Entries(len is_empty iter) Id(parse) IdSets(iter) Ids(iter) ListRef(len is_empty
iter) MapRef(iter get) Value(depth to_bytes) ValueRef(decode to_value)] }
released! { peerscope_format::varint: Cursor MAX_LEN Sink put_u64 unzigzag zigzag; fn [Cursor(new position is_at_end
take byte u64 text)] }
released! { peerscope_format::vocabulary: Allow Apply Body ChanClose ChanNew ChanReceived ChanRecv ChanSend ChanSent
Commit Common CondNew CondNotify CondWait CondWake Config Fault FieldInfo GroupAdd GroupDone GroupNew GroupPass
GroupWait Invariant Kind LockAcquire LockDowngrade LockNew LockRelease LockUpgrade LockWait Log LogAppend
LogTruncate Lost MsgDrop MsgRecv MsgSend OnceBegin OnceEnd OncePass OpCall OpReturn PeerStart PeerStop Persist
ProcessEnd Progress ReplyUsed Role RpcRecv RpcReply RpcReturn RpcSend SemAcquire SemNew SemRelease SemWait Sleep
SleepEnd Snapshot SpanEnter SpanExit TaskBegin TaskEnd TaskJoin TaskJoined TaskPend TaskPoll TaskSpawn TaskWake
TermChange TestBegin TestEnd TestPhase TimerFire TimerSet TimerStop Typed VarRead VarWrite Vote Waiting; struct
[Allow(detector why lifetime) Apply(index entry_term digest client op lifetime) ChanClose(chan lifetime)
ChanNew(chan name capacity flavor lifetime) ChanReceived(chan seq item select outcome lifetime) ChanRecv(chan select
thread alone limit lifetime) ChanSend(chan item select thread alone limit lifetime) ChanSent(chan seq item select
outcome lifetime) Commit(index lifetime) CondNew(cond name lifetime) CondNotify(cond all waiters seq lifetime)
CondWait(cond lock thread alone limit lifetime) CondWake(cond lock seq outcome lifetime) Config(index voters joint
learners lifetime) Fault(what peers detail lifetime) FieldInfo(name ty) GroupAdd(group n now seq lifetime)
GroupDone(group n now seq lifetime) GroupNew(group name n lifetime) GroupPass(group now seq outcome lifetime)
GroupWait(group now thread alone lifetime) Invariant(name holds values lock lifetime) LockAcquire(lock mode seq
outcome limit lifetime) LockDowngrade(lock mode seq lifetime) LockNew(lock name rw policy awaited data lifetime)
LockRelease(lock mode seq lifetime) LockUpgrade(lock mode seq outcome lifetime) LockWait(lock mode thread alone
limit lifetime) Log(msg args lifetime) LogAppend(first entries lifetime) LogTruncate(from lifetime) Lost(events
bytes why lifetime) MsgDrop(msg method from to why msg_term lifetime) MsgRecv(msg method from to why msg_term
granted success index prev_index prev_term count leader_commit last_index last_term lifetime) MsgSend(msg method to
from why msg_term granted success index prev_index prev_term count leader_commit last_index last_term lifetime)
OnceBegin(once lifetime) OnceEnd(once outcome lifetime) OncePass(once lifetime) OpCall(client model op key args
lifetime) OpReturn(client outcome result server lifetime) PeerStart(name members how lifetime) PeerStop(name how
lifetime) Persist(durable_term vote last_index lifetime) ProcessEnd(how lifetime) Progress(of next matched lifetime)
ReplyUsed(rpc msg purpose lifetime) Role(role lifetime) RpcRecv(rpc method from to msg_term prev_index prev_term
count leader_commit last_index last_term lifetime) RpcReply(rpc method to from outcome msg_term granted success
index lifetime) RpcReturn(rpc method from to outcome msg_term granted success index lifetime) RpcSend(rpc method to
from msg_term prev_index prev_term count leader_commit last_index last_term lifetime) SemAcquire(sem n permits
outcome lifetime) SemNew(sem name permits lifetime) SemRelease(sem n permits lifetime) SemWait(sem n alone limit
lifetime) Sleep(duration thread lifetime) SleepEnd(outcome lifetime) Snapshot(last_index last_term how lifetime)
SpanEnter(span name fields lifetime) SpanExit(span name fields lifetime) TaskBegin(name daemon lifetime) TaskEnd(how
cpu lifetime) TaskJoin(child thread lifetime) TaskJoined(child lifetime) TaskPend(by seq wakers lifetime)
TaskPoll(by seq lifetime) TaskSpawn(child name daemon thread lifetime) TaskWake(by seq lifetime)
TermChange(lifetime) TestBegin(name lifetime) TestEnd(name verdict why lifetime) TestPhase(name lifetime)
TimerFire(timer name why select lifetime) TimerSet(timer name after why select lifetime) TimerStop(timer name why
select lifetime) VarRead(var name value version atomic lifetime) VarWrite(var name value version atomic lifetime)
Vote(candidate lifetime)] enum [Body(Log TestBegin TestEnd TestPhase Fault PeerStart PeerStop Role TermChange Vote
LogAppend LogTruncate Commit Apply Progress Persist Snapshot Config TimerSet TimerStop TimerFire RpcSend RpcRecv
RpcReply RpcReturn MsgSend MsgRecv MsgDrop ReplyUsed TaskSpawn TaskBegin TaskEnd TaskJoin TaskJoined TaskPoll
TaskPend TaskWake LockNew LockWait LockAcquire LockRelease LockUpgrade LockDowngrade SemNew SemWait SemAcquire
SemRelease CondNew CondWait CondWake CondNotify ChanNew ChanSend ChanSent ChanRecv ChanReceived ChanClose GroupNew
GroupAdd GroupDone GroupWait GroupPass OnceBegin OnceEnd OncePass Sleep SleepEnd VarRead VarWrite Invariant Allow
OpCall OpReturn SpanEnter SpanExit ProcessEnd Lost Unknown) Common(Sim Restored Src Level Topic) Kind(Log TestBegin
TestEnd TestPhase Fault PeerStart PeerStop Role TermChange Vote LogAppend LogTruncate Commit Apply Progress Persist
Snapshot Config TimerSet TimerStop TimerFire RpcSend RpcRecv RpcReply RpcReturn MsgSend MsgRecv MsgDrop ReplyUsed
TaskSpawn TaskBegin TaskEnd TaskJoin TaskJoined TaskPoll TaskPend TaskWake LockNew LockWait LockAcquire LockRelease
LockUpgrade LockDowngrade SemNew SemWait SemAcquire SemRelease CondNew CondWait CondWake CondNotify ChanNew ChanSend
ChanSent ChanRecv ChanReceived ChanClose GroupNew GroupAdd GroupDone GroupWait GroupPass OnceBegin OnceEnd OncePass
Sleep SleepEnd VarRead VarWrite Invariant Allow OpCall OpReturn SpanEnter SpanExit ProcessEnd Lost) Waiting(Begins
Keeps Talks Ends)] fn [Common(from_name) Kind(name target doc fields from_name topic waiting introduces has_field)]
}
released! { peerscope_format::wire: CHUNKS_OFFSET CHUNK_HEAD CONTEXT ChunkHead ChunkRole Clock Context Corrupt
Definition EventChunk EventHead FILE_HEAD FIRST_SHAPE FileHead HEAD_CRC_OFFSET Image ImageBuilder LOST_EVENTS_OFFSET
NEWEST_OFFSET OVERWRITTEN_OFFSET Overwritten Problem ProblemKind RawRecord ReadError Records SIMULATED Sparse
Strings TASK TERM Tables Tick chunk_offset put_context put_head put_simulated put_task put_term slot; struct
[ChunkHead(role number generation base_ticks base_ns previous committed sealed) Context(test cluster peer
incarnation task) EventChunk(offset base_ticks payload) EventHead(ts context term) FileHead(chunk_size tick header
lost_events lost_bytes chunks newest is_chained overwritten) Image(header tick tables chunks lost_events lost_bytes)
Overwritten(events bytes until) Problem(kind offset detail) RawRecord(ticks context task term simulated shape
values)] enum [ChunkRole(Events Definitions Tasks) Definition(Text Shape Context Meta Clock Record)
ProblemKind(Truncated Corrupt Lost Unexpected CutOff) ReadError(Io Corrupt) Tick(Nanosecond Counter)] fn
[ChunkHead(encode decode) Clock(from_pairs ns) Definition(encode decode) FileHead(encode is_begin decode)
Image(records clock) ImageBuilder(new text shape context simulated push event finish) ProblemKind(name) Records(new
position is_at_end) Strings(get len is_empty) Tables(define whose definitions)] }
released! { peerscope_format::wire::chunk_offset: COMMITTED NUMBER PAYLOAD_CRC SEALED; }
released! { peerscope_format::wire::slot: HOLDS LONG_PIN OWN_TASK PIN_HEAD SHORT_PIN SLOT WAITS own_task pin_state pins
slot_offset; }
released! { peerscope_format::wire::slot::slot_offset: BEGIN HOLDS MORE TASK WAITS; }
released! { peerscope_analyzer: detect facts linearizability model order read report settings testing value vocabulary;
}
released! { peerscope_analyzer::detect: Verdict detectors finding linker registry run run_unless; struct
[Verdict(findings gaps clean idle told_elsewhere suppressed)] }
released! { peerscope_analyzer::detect::detectors: answer_before_persist apply_divergence apply_gap apply_repeated
atomicity_violation blocking_poll busy_wait channel_misuse channel_without_partner commit_beyond_log
commit_of_older_term_by_counting commit_regression commit_without_quorum committed_entry_lost confirmed_entry_lost
data_race deadlock_cycle deposed_leader_serves distributed_deadlock double_vote election_livelock
invariant_broken_at_unlock invariant_violated leader_misses_committed_entry leader_rewrote_own_log
leader_without_majority leaked_task lock_held_across_await lock_held_across_channel lock_held_across_rpc
lock_held_across_sleep lock_held_across_wait lock_never_released lock_order_inversion log_divergence long_lock_hold
lost_update lost_waker lost_wakeup not_linearizable notify_one_strands_waiters notify_without_lock
persisted_state_lost polling_sleep recursive_read_lock self_deadlock shared_loop_index snapshot_regression
stale_index_from_reply stale_reply_acted_on starved_peer stuck_task task_never_polled_again task_outlives_kill
task_panicked term_regression timer_reset_without_cause two_leaders_in_term unanswered_rpc uncommitted_entry_applied
vote_for_stale_log wait_group_add_after_wait wait_group_misuse wait_group_never_done wait_without_recheck
writer_starvation; }
released! { peerscope_analyzer::detect::finding: Class Finding Gap Nature Object Outcome Severity Witness; struct
[Finding(class nature title peers term witnesses fix acts suffers deed count schedule) Gap(why peers advice)
Outcome(findings gaps told_elsewhere) Witness(event text)] enum [Class(Happened Predicted Suspected)
Nature(Violation Habit) Object(Hold Task Rpc Section Term Ballot Election History Progress Panic Variable Answer)
Severity(Error Warning Info)] fn [Class(name) Finding(severity order_witnesses) Gap(advise) Object(lasts)
Outcome(new) Severity(of name)] }
released! { peerscope_analyzer::detect::linker: Linked Raised link; struct [Linked(id detector finding count caused_by)
Raised(detector finding)] }
released! { peerscope_analyzer::detect::registry: DETECTORS Detector Explain Need Threshold Thresholds find threshold
unknown; struct [Detector(name summary explain needs judges_by thresholds idle run) Explain(what_it_is
why_it_matters example how_to_fix trace) Threshold(name what default reason)] enum [Need(Holds Rpcs Waits Order Logs
Advances Ballots Configs Roles WaitGraph)] fn [Thresholds(predicting set value)] }
released! { peerscope_analyzer::facts: Accounts Advance Advanced Ballot Ballots Blocker Certainty Claim Config Configs
Coverage Cycle Digest Entry Facts Guesses Hold Holds LEADER_ID List Log Logs Mark Mode PeerCoverage Policy Rewrite
Role Roles Root Rpc Rpcs Slot Step Store Stuck WAITING_KINDS Wait WaitGraph WaitOn Waits; struct [Advance(peer step
to from committed) Ballot(voter term candidate event restored) Claim(peer term event) Cycle(steps) Entry(peer index
term digest event) Hold(lock task line wait acquire release lost mode) Mark(index event) Rewrite(peer event from
left) Role(peer incarnation role term begin end) Rpc(id method caller callee send recvs replies return_ outcome used
msg_term ambiguous) Step(wait blocker) Stuck(wait blockers root needs_any via) Wait(task begin end lost on)] enum
[Advanced(Commit Apply Install Compact) Blocker(Holder Child Poller Handler) Certainty(Doubtful Likely Certain)
Mode(Exclusive Shared Upgradable) Policy(WriterFirst ReaderFirst Fair) Root(Cycle HolderEnded Standstill Forsaken
Running Sleeping NotHandled Unknown) Slot(Entry Absent Unknown) WaitOn(Lock Join Rpc Sleep Condition Channel Group
Semaphore Timer Poll)] fn [Accounts(since may_lack_end) Ballots(unreadable by_term of cast_for) Blocker(task)
Config(sets is_alone) Configs(at only get) Coverage(new peer is_polled writes writes_without_task is_whole)
Entry(differs) Facts(new compute_for_view trace problems order holds waits certainty wait_graph roles rpcs coverage
accounts configs ballots logs advances precedes has_many_leaders) Guesses(new send_of len is_empty) Hold(covers
is_open) Holds(all waited after of_lock next of_lock_after of_lock_until of_task holders_at still_held
held_by_task_at held_by_line_at released_by_others policy began_at mode_at owner has_namesake) Log(slot is_compacted
reaches end is_ordered) Logs(is_empty at lengths before same_entries copies is_settled previous rewrites silent
written_since) Mode(of goes_with) PeerCoverage(writes writes_without_task) Role(covers) Roles(new stated_at
leading_at all of_peer claims unknown_words) Rpcs(new len is_empty all ambiguous nameless has_timed_out get)
Slot(entry) Wait(is_open covers) WaitGraph(at_end at stuck of chain end is_in_circle cycles is_in_cycle) Waits(all
begun_by unfinished began_at certainty is_certain)] }
released! { peerscope_analyzer::linearizability: Budget Call Model Role Verdict Violation check explain models; struct
[Budget(steps bytes)] enum [Role(Changes Replaces Extends Shows) Verdict(Linearizable Impossible Unknown)] }
released! { peerscope_analyzer::linearizability::models: KeyValue KeyValueOperation Lock LockOperation Queue
QueueOperation Register RegisterOperation Text; struct [KeyValue(keys)] enum [KeyValueOperation(Get Put Append
Transaction) LockOperation(Lock Unlock)] fn [Text(new append len is_empty begins)] }
released! { peerscope_analyzer::model: Accuracy ChannelId ClientId ClusterId ConditionId Correction Dense Event EventId
EventList Events EventsOf GroupId Grouped LineId LockId MessageId OnceId PeerId PeerScope RpcId Scope SemaphoreId
Source SourceId Table Tables Task TaskId TestId TimerId Trace VariableId packed; struct [PeerScope(test cluster)
Scope(source test cluster peer incarnation says_incarnation task term line) Tables(tests clusters peers tasks locks
semaphores conditions channels groups onces timers variables rpcs messages clients) Task(line first last peer parent
spawn begin end daemon)] enum [Accuracy(Reference Within Unknown Unsteady)] fn [Correction(offset_ns drift_ppb
accuracy is_none) Event(id trace ts own_ts scope source test cluster peer incarnation term task line kind kind_name
record body src level topic sim restored) EventList(len is_empty get first last iter before after) Source(run_ns)
Trace(len is_empty event events times events_of events_saying count_of can_say assume sources source tables tests
clusters peers tasks locks task task_events line_count line_events next_in_line previous_in_line peer_of task_of
lock_of follows_from learned_from told_to has_terms terms is_simulated)] }
released! { peerscope_analyzer::model::packed: BLOCK Packed Packer; }
released! { peerscope_analyzer::order: Order Past Steps; fn [Order(new before concurrent) Past(new of contains last_of
lasts) Steps(new of)] }
released! { peerscope_analyzer::read: Error Follow Grown Growth Outline Problem ProblemKind Progress Reading Stage
Writers files from_images image is_being_written is_same_file open open_outlined open_watched read slots; struct
[Error(path detail) Grown(bytes goes_on) Outline(reading events density) Problem(source kind offset detail)
Reading(trace problems notes)] enum [ProblemKind(Truncated Corrupt Lost Unexpected CutOff Contradictory Unreadable
Unrelated) Stage(Reading Connecting Ordering) Writers(NotYet Running Ended)] fn [Follow(next writers has_missed
files) Growth(new look) ProblemKind(name) Progress(new stage share stop is_stopped) Stage(name)] }
released! { peerscope_analyzer::report: ClockNote FORMATS FindingNote Format GapNote Options ProblemNote Report Style
TraceNote WARNING WitnessNote check check_facts check_facts_watched escape explain info log moment source_line
source_place stuck template write_json; struct [ClockNote(offset_ns drift_ppb within_ns) FindingNote(id detector
class severity title count test cluster peers term phase ts sim witnesses caused_by fix schedule) Format(name write)
GapNote(detector why advice peers traces) Options(only skip deny thresholds predict simulated source_root)
ProblemNote(what detail) Report(traces findings gaps clean idle unseen told_elsewhere skipped suppressed simulated)
TraceNote(path events peers tasks clock problems)] enum [Style(Plain Coloured)] fn [Options(selects) Report(worst
fails first_failure write_story write_finding not_checked is_complete append write_text write_json)] }
released! { peerscope_analyzer::report::escape: Escaped clip escape is_unsafe; }
released! { peerscope_analyzer::report::explain: example list one thresholds; }
released! { peerscope_analyzer::report::info: Info; fn [Info(new write_text write_json)] }
released! { peerscope_analyzer::report::log: Options Page by_column describe follow_json misses write write_json; struct
[Options(columns peers tasks around term topics simulated width)] fn [Page(write)] }
released! { peerscope_analyzer::report::moment: Moment; enum [Moment(Event Time)] fn [Moment(event)] }
released! { peerscope_analyzer::report::stuck: Evidence Stalls StuckReport WIDTH; enum [Evidence(Events Slots)] fn
[Stalls(new are_new_in) StuckReport(new live any_waits circles waits_of write_text write_json)] }
released! { peerscope_analyzer::report::template: render; }
released! { peerscope_analyzer::settings: Error FILE Settings; fn [Settings(nearest read under notes complete)] }
released! { peerscope_analyzer::testing: Checked Checks checked synthetic trace_and_problems trace_from_jsonl
vector_clocks verdict; fn [Checks(new deny threshold skip only predict time_limit patience begin)] }
released! { peerscope_analyzer::testing::synthetic: lab owners raft recorded tasks write; }
released! { peerscope_analyzer::testing::vector_clocks: VectorClocks; fn [VectorClocks(new before bytes)] }
released! { peerscope_analyzer::testing::verdict: check check_with; }
released! { peerscope_analyzer::value: Entries Entry FieldType Id IdSets Ids ListRef LogIndex MapRef Record Slot Term
Value ValueRef; }

// Rustdoc omits the auto traits of a type that is itself `#[doc(hidden)]`, so `.ci/api/check` cannot compare them.
const _: fn() = || {
    use peerscope_analyzer::detect::{self, finding, registry};
    use peerscope_analyzer::{model, read};
    use peerscope_format::{filter, shape, vocabulary};

    fn auto_traits<T: Send + Sync + Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe>() {}
    auto_traits::<(detect::Verdict, registry::Need)>();
    auto_traits::<(finding::Finding, finding::Gap, finding::Object, finding::Outcome, finding::Witness)>();
    auto_traits::<(model::Accuracy, model::Correction, model::Grouped<u32>, model::Scope, model::Task)>();
    auto_traits::<(read::Follow, read::Grown, read::Growth, read::Outline, read::Progress, read::Stage)>();
    auto_traits::<(read::Writers, filter::Filter, filter::Level, filter::Wanted, vocabulary::Waiting)>();
    auto_traits::<(shape::Encoding, shape::Field, shape::ResolvedShape, shape::Shape)>();
};
