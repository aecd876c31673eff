//! The messages and the services. The course generates such structs from `.proto` files.

pub mod raftpb {
    pub use self::raft::{add_service as add_raft_service, Client as RaftClient, Service as RaftService};

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct LogEntry {
        pub term: u64,
        pub data: Vec<u8>,
    }
    labcodec::message!(LogEntry: term, data);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct RequestVoteArgs {
        pub term: u64,
        pub candidate_id: u64,
        pub last_log_index: u64,
        pub last_log_term: u64,
    }
    labcodec::message!(RequestVoteArgs: term, candidate_id, last_log_index, last_log_term);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct RequestVoteReply {
        pub term: u64,
        pub vote_granted: bool,
    }
    labcodec::message!(RequestVoteReply: term, vote_granted);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct AppendEntriesArgs {
        pub term: u64,
        pub leader_id: u64,
        pub prev_log_index: u64,
        pub prev_log_term: u64,
        pub entries: Vec<LogEntry>,
        pub leader_commit: u64,
    }
    labcodec::message!(AppendEntriesArgs: term, leader_id, prev_log_index, prev_log_term, entries, leader_commit);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct AppendEntriesReply {
        pub term: u64,
        pub success: bool,
        pub conflict_index: u64,
    }
    labcodec::message!(AppendEntriesReply: term, success, conflict_index);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct InstallSnapshotArgs {
        pub term: u64,
        pub leader_id: u64,
        pub last_included_index: u64,
        pub last_included_term: u64,
        pub data: Vec<u8>,
    }
    labcodec::message!(InstallSnapshotArgs: term, leader_id, last_included_index, last_included_term, data);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct InstallSnapshotReply {
        pub term: u64,
    }
    labcodec::message!(InstallSnapshotReply: term);

    labrpc::service! {
        service raft {
            rpc request_vote(RequestVoteArgs) returns (RequestVoteReply);
            rpc append_entries(AppendEntriesArgs) returns (AppendEntriesReply);
            rpc install_snapshot(InstallSnapshotArgs) returns (InstallSnapshotReply);
        }
    }
}

pub mod kvraftpb {
    pub use self::kv::{add_service as add_kv_service, Client as KvClient, Service as KvService};

    #[derive(Clone, Copy, Debug, PartialEq)]
    pub enum Op {
        Put = 1,
        Append = 2,
        Get = 3,
    }

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct PutAppendRequest {
        pub key: String,
        pub value: String,
        pub op: i32,
        pub client_id: String,
        pub seq: u64,
    }
    labcodec::message!(PutAppendRequest: key, value, op, client_id, seq);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct PutAppendReply {
        pub wrong_leader: bool,
    }
    labcodec::message!(PutAppendReply: wrong_leader);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct GetRequest {
        pub key: String,
        pub client_id: String,
        pub seq: u64,
    }
    labcodec::message!(GetRequest: key, client_id, seq);

    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct GetReply {
        pub wrong_leader: bool,
        pub value: String,
    }
    labcodec::message!(GetReply: wrong_leader, value);

    labrpc::service! {
        service kv {
            rpc get(GetRequest) returns (GetReply);
            rpc put_append(PutAppendRequest) returns (PutAppendReply);
        }
    }
}
