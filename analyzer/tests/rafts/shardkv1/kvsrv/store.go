// Package kvsrv is the single server that stores the configuration.
package kvsrv

import (
	"sync"

	"golab/labrpc"
	"golab/shardkv1/shardcfg"
	tester "golab/tester1"
)

type KVServer struct {
	mu     sync.Mutex
	config shardcfg.ShardConfig
}

func StartKVServer(ends []*labrpc.ClientEnd, gid tester.Tgid, srv int, persister *tester.Persister) []tester.IService {
	return []tester.IService{&KVServer{}}
}

func (kv *KVServer) Kill() {}

// Exchange keeps the newer of two configurations, and returns it.
func (kv *KVServer) Exchange(args, reply *shardcfg.ShardConfig) {
	kv.mu.Lock()
	defer kv.mu.Unlock()
	if args.Num > kv.config.Num {
		kv.config = *args
	}
	*reply = kv.config
}
